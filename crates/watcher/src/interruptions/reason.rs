//! Words the reason of an interruption for all readers of a workspace, and for notification receivers.

use engine::repositories::{Error, Remote};
use text::url;
use vcs_types::Credentials;

/// Shorter environment values are not masked, because they would match ordinary words.
const MIN_SECRET: usize = 8;

/// The details are for owners, because they name other directories of the repository.
pub(crate) const UNDISCOVERED: &str = "root modules cannot be discovered in the newest commit; an owner can see why with `signalbox config discovery`";

/// Describes the error of an attempt without credentials. Git's helpers and the server can quote what they were given.
pub(super) fn of_error(error: &Error, remote: &Remote) -> String {
    if let Error::Store(_) = error {
        return "the daemon cannot use its storage; see its log".to_owned();
    }
    let token = remote.link.as_ref().and_then(|link| match &link.connection.credentials {
        Credentials::Token(token) => Some(token.expose()),
        Credentials::App(_) => None,
    });
    let login =
        url::login(&remote.url).map(|login| login.split_once(':').map_or(login, |(_, password)| password));
    let others = remote.environment.values().map(String::as_str).chain(login);
    masked(&error.to_string(), others.filter(|value| value.len() >= MIN_SECRET).chain(token).collect())
}

fn masked(text: &str, mut secrets: Vec<&str>) -> String {
    // Logins go first, because masking a part of a URL could hide that it is one.
    let logins = text.split(' ').filter_map(url::login);
    let text = logins.fold(text.to_owned(), |text, login| text.replace(&format!("://{login}@"), "://"));
    // One secret may contain another.
    secrets.sort_by_key(|secret| std::cmp::Reverse(secret.len()));
    let text = secrets.iter().fold(text, |text, secret| text.replace(secret, "***"));
    let words =
        text.split(' ').map(|word| if word.contains("://") { url::redacted(word) } else { word.to_owned() });
    words.collect::<Vec<_>>().join(" ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn credentials_are_removed() {
        let remote = Remote {
            url: "https://token-as-user@git.example/infra.git".to_owned(),
            link: None,
            environment: [("KEY", "key-of-the-helper"), ("DEBUG", "to")]
                .map(|(name, value)| (name.to_owned(), value.to_owned()))
                .into(),
        };
        let error = "unable to access 'https://a:b@proxy.example/x': token-as-user, key-of-the-helper";
        assert_eq!(
            of_error(&Error::Other(error.to_owned()), &remote),
            "unable to access 'https://proxy.example/x': ***, ***"
        );
        let error = "why? https://a:b/c@proxy.example/x?token=d failed";
        assert_eq!(
            of_error(&Error::Other(error.to_owned()), &remote),
            "why? https://***@proxy.example/x failed"
        );
    }
}
