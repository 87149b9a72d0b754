//! Only the manifest of this crate matters. See CONTRIBUTING.md, "One build".
