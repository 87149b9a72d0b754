//! Static assets, embedded in the binary and cached by content hash.

use std::sync::LazyLock;

use axum::http::{HeaderValue, header};
use axum::response::{IntoResponse as _, Response};
use sha2::{Digest as _, Sha256};

const SCRIPT: &str = "text/javascript; charset=utf-8";
const ASSETS: [(&str, &str, &str); 8] = [
    ("style.css", "text/css; charset=utf-8", include_str!("../assets/style.css")),
    ("script.js", SCRIPT, include_str!("../assets/script.js")),
    ("forms.js", SCRIPT, include_str!("../assets/forms.js")),
    ("log.js", SCRIPT, include_str!("../assets/log.js")),
    ("patch.js", SCRIPT, include_str!("../assets/patch.js")),
    ("streams.js", SCRIPT, include_str!("../assets/streams.js")),
    ("times.js", SCRIPT, include_str!("../assets/times.js")),
    ("icon.svg", "image/svg+xml", include_str!("../assets/icon.svg")),
];

/// A hash of all assets, used in their URLs for cache busting.
static VERSION: LazyLock<String> = LazyLock::new(|| {
    let mut hash = Sha256::new();
    for (_, _, content) in ASSETS {
        hash.update(content);
    }
    hex::encode(&hash.finalize()[..6])
});

/// Returns an asset's versioned URL path.
pub(crate) fn address(name: &str) -> String {
    format!("/app/assets/{}/{name}", *VERSION)
}

/// Builds the response for an asset, or returns `None` for an unknown name.
pub(crate) fn response(version: &str, name: &str) -> Option<Response> {
    let (_, media_type, content) = ASSETS.iter().find(|(known, ..)| *known == name)?;
    // A stale page may request an old version: serve the current one uncached.
    let keep = if version == *VERSION { "public, max-age=31536000, immutable" } else { "no-cache" };
    let headers = [
        (header::CONTENT_TYPE, HeaderValue::from_static(media_type)),
        (header::CACHE_CONTROL, HeaderValue::from_static(keep)),
    ];
    Some((headers, *content).into_response())
}
