//! The address of a PostgreSQL database, whose credentials can change while it is in use.

use std::sync::{Arc, PoisonError, RwLock};

use url::Url;

/// Clones share their credentials. Holds a password, so it has no `Debug`.
#[derive(Clone)]
pub struct DatabaseUrl(Arc<RwLock<Arc<str>>>);

impl DatabaseUrl {
    /// The text is validated by the first connection.
    pub fn new(text: &str) -> Self {
        Self(Arc::new(RwLock::new(text.into())))
    }

    pub(crate) fn text(&self) -> Arc<str> {
        self.0.read().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// Uses the credentials in `text` for new connections, unless any other part of the URL differs.
    pub fn rotate(&self, text: &str) {
        if without_credentials(text) == without_credentials(&self.text()) {
            *self.0.write().unwrap_or_else(PoisonError::into_inner) = text.into();
        }
    }
}

fn without_credentials(text: &str) -> Option<(String, Vec<(String, String)>)> {
    let url = Url::parse(text).ok()?;
    let parameters = url.query_pairs().into_owned().filter(|(name, _)| name != "user" && name != "password");
    Some((url[url::Position::BeforeHost..url::Position::AfterPath].to_owned(), parameters.collect()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_credentials_rotate() {
        let url = DatabaseUrl::new("postgres://a:1@db/x?sslmode=require");
        let rotated = "postgres://b@db/x?password=2&sslmode=require";
        for text in [rotated, "postgres://a:3@other/x?sslmode=require", "postgres://a:3@db/x", ""] {
            url.clone().rotate(text);
            assert_eq!(&*url.text(), rotated);
        }
    }
}
