//! Where the browser is sent after a form or a sign-in.

use axum::http::{HeaderMap, StatusCode, Uri, header};
use axum::response::{IntoResponse as _, Redirect, Response};

/// The query parameter that names the outcome of a form.
const DONE: &str = "done";

/// Returns `next` if it is a web UI path, and otherwise `/app`, to prevent open redirects.
pub(crate) fn safe_redirect(next: &str) -> &str {
    let is_own = next.starts_with("/app")
        && !next.contains(|char: char| char == '\\' || char.is_control())
        && !next.starts_with("/app/sign-");
    if is_own { next } else { "/app" }
}

/// The page that a form was sent from, or else the form's own address.
pub(crate) fn page_of_form(headers: &HeaderMap, form: &Uri) -> String {
    let referrer = headers.get(header::REFERER).and_then(|value| value.to_str().ok()?.parse::<Uri>().ok());
    let address = referrer.as_ref().unwrap_or(form).path_and_query();
    with_outcome(safe_redirect(address.map_or("", |address| address.as_str())), "")
}

/// The address of a page that shows this outcome, in place of any other. With an empty ID, it shows none.
pub(crate) fn with_outcome(address: &str, id: &str) -> String {
    let (path, query) = address.split_once('?').unwrap_or((address, ""));
    let others = url::form_urlencoded::parse(query.as_bytes()).filter(|(name, _)| name != DONE);
    let own = (!id.is_empty()).then_some((DONE, id));
    let query =
        url::form_urlencoded::Serializer::new(String::new()).extend_pairs(others).extend_pairs(own).finish();
    if query.is_empty() { path.to_owned() } else { format!("{path}?{query}") }
}

/// The ID of the outcome that a page's address names.
pub(crate) fn outcome_in(address: &Uri) -> Option<String> {
    let mut pairs = url::form_urlencoded::parse(address.query()?.as_bytes());
    pairs.find_map(|(name, value)| (name == DONE).then(|| value.into_owned()))
}

/// Answers a GET of a form's address with the page above it.
pub(crate) async fn to_page_above(method: axum::http::Method, address: Uri) -> Response {
    let Some((above, _)) = address.path().rsplit_once('/').filter(|_| method.is_safe()) else {
        return StatusCode::METHOD_NOT_ALLOWED.into_response();
    };
    let above = safe_redirect(above);
    Redirect::to(&with_outcome(above, &outcome_in(&address).unwrap_or_default())).into_response()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sign_in_prevents_open_redirects() {
        for next in ["/app", "/app/acme/workspaces?q=a", "/application"] {
            assert_eq!(safe_redirect(next), next);
        }
        for next in
            ["", "//evil.example", "https://evil.example/app", "/app\\evil", "/app/sign-out", "/other"]
        {
            assert_eq!(safe_redirect(next), "/app", "{next}");
        }
    }

    #[test]
    fn outcome_replaces_an_earlier_one() {
        assert_eq!(with_outcome("/app/acme?done=1&q=a+b", "2"), "/app/acme?q=a+b&done=2");
        assert_eq!(outcome_in(&"/app?q=a&done=2".parse().unwrap()).as_deref(), Some("2"));
    }
}
