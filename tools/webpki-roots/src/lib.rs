//! Replaces the `webpki-roots` crate, which only sqlx uses.
//!
//! sqlx adds `sslrootcert` to its built-in roots, and has no feature without them. libpq trusts that file alone. With an empty
//! list here, `store::db::postgres::options` decides every root.

/// No certificate authorities.
pub const TLS_SERVER_ROOTS: &[rustls_pki_types::TrustAnchor<'static>] = &[];
