//! Module sources, limited to the forms that every supported engine reads in the same way.

/// The engine unpacks a URL with one of these extensions as an archive.
const ARCHIVE_EXTENSIONS: [&str; 7] = ["bz2", "gz", "tbz2", "tgz", "txz", "xz", "zip"];

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Address {
    /// A normalized path that starts with `./` or `../`.
    Local(String),
    Git(GitAddress),
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct GitAddress {
    /// The repository. It is never a local path, and has no credentials.
    pub(crate) url: String,
    pub(crate) reference: Option<String>,
    /// Whether the source has a `depth`, which limits `ref` to the name of a branch or tag.
    pub(crate) is_shallow: bool,
    /// The module's directory in the repository. It may be empty.
    pub(crate) subdirectory: String,
    /// The query as the engine normalizes it, with its `?`. It may be empty.
    query: String,
}

impl Address {
    /// Returns `None` for any source that is left to the engine.
    pub(crate) fn parse(source: &str) -> Option<Self> {
        if !source.starts_with("./") && !source.starts_with("../") {
            return GitAddress::parse(source).map(Self::Git);
        }
        let path = (!source.contains(['\\', '$', '%'])).then(|| clean(source))?;
        Some(Self::Local(if path.starts_with("../") { path } else { format!("./{path}") }))
    }
}

impl GitAddress {
    fn parse(source: &str) -> Option<Self> {
        let (location, query) =
            source.split_once('?').map_or((source, None), |(all, query)| (all, Some(query)));
        let (reference, depth) = query.map_or(Some((None, None)), parse_query)?;
        let mut query = query.map(|query| format!("?{query}")).unwrap_or_default();
        let unforced = location.strip_prefix("git::").unwrap_or(location);
        let start = unforced.find("://").map_or(0, |index| index + "://".len());
        let (repository, subdirectory) = match unforced[start..].find("//") {
            Some(index) => (&unforced[..start + index], &unforced[start + index + "//".len()..]),
            None => (unforced, ""),
        };
        let url = if let Some(path) = repository.strip_prefix("github.com/") {
            // Engines disagree about further slashes in this form.
            if path.split('/').filter(|part| !part.is_empty()).count() != 2
                || path.ends_with('/')
                || query.contains('/')
            {
                return None;
            }
            format!("https://github.com/{}.git", path.strip_suffix(".git").unwrap_or(path))
        } else if let Some(rest) = repository.strip_prefix("git@") {
            let (host, path) = rest.split_once(':')?;
            let depth = depth.map(|depth| format!("depth={depth}"));
            let reference = reference.map(|name| format!("ref={}", name.replace('/', "%2F")));
            let sorted = Vec::from_iter(depth.into_iter().chain(reference)).join("&");
            query = if sorted.is_empty() { sorted } else { format!("?{sorted}") };
            format!("ssh://git@{host}/{}", path.strip_prefix('/').unwrap_or(path))
        } else {
            location.starts_with("git::").then(|| repository.to_owned())?
        };
        let subdirectory = match subdirectory {
            "" => String::new(),
            path => is_plain_path(path).then(|| clean(path))?,
        };
        let reference = reference.map(str::to_owned);
        is_plain_url(&url).then(|| Self { url, reference, is_shallow: depth.is_some(), subdirectory, query })
    }

    /// The address without its subdirectory. The engine downloads each package once.
    pub(crate) fn package(&self) -> String {
        format!("git::{}{}", self.url, self.query)
    }

    /// The source as the engine records it.
    pub(crate) fn normalized(&self) -> String {
        match self.subdirectory.as_str() {
            "" => self.package(),
            subdirectory => format!("git::{}//{subdirectory}{}", self.url, self.query),
        }
    }
}

/// Returns `ref` and `depth`, if there is no other parameter.
fn parse_query(query: &str) -> Option<(Option<&str>, Option<&str>)> {
    let (mut reference, mut depth) = (None, None);
    for parameter in query.split('&') {
        let previous = match parameter.split_once('=')? {
            ("ref", name) if is_word(name, "._-/") => reference.replace(name),
            ("depth", number)
                if is_word(number, "") && number.parse::<u16>().is_ok_and(|depth| depth > 0) =>
            {
                depth.replace(number)
            }
            _ => return None,
        };
        if previous.is_some() {
            return None;
        }
    }
    Some((reference, depth))
}

fn is_plain_url(url: &str) -> bool {
    let Some((scheme, rest)) = url.split_once("://") else { return false };
    let Some((authority, path)) = rest.split_once('/') else { return false };
    // In HTTP, even a user name can be a token.
    let host = match authority.split_once('@') {
        Some((user, host)) if scheme == "ssh" && is_word(user, "._-") => host,
        _ => authority,
    };
    let (host, port) = host.split_once(':').unwrap_or((host, "0"));
    ["https", "http", "ssh", "git"].contains(&scheme)
        && is_word(host, ".-")
        && is_word(port, "")
        && port.parse::<u16>().is_ok()
        && is_plain_path(path)
        && !path.rsplit_once('.').is_some_and(|(_, extension)| ARCHIVE_EXTENSIONS.contains(&extension))
}

/// Whether the path is relative, has no `..`, and needs no escaping.
fn is_plain_path(path: &str) -> bool {
    !path.is_empty()
        && !path.starts_with(['/', '-'])
        && consists_of(path, "._-~/")
        && !path.split('/').any(|part| part == "..")
}

fn is_word(text: &str, punctuation: &str) -> bool {
    text.starts_with(|first: char| first.is_ascii_alphanumeric()) && consists_of(text, punctuation)
}

fn consists_of(text: &str, punctuation: &str) -> bool {
    text.chars().all(|each| each.is_ascii_alphanumeric() || punctuation.contains(each))
}

/// The shortest equivalent of a relative path, regardless of symbolic links.
pub(crate) fn clean(path: &str) -> String {
    let mut parts = Vec::new();
    for part in path.split('/') {
        match part {
            "" | "." => {}
            ".." if parts.last().is_some_and(|last| *last != "..") => drop(parts.pop()),
            part => parts.push(part),
        }
    }
    if parts.is_empty() { ".".to_owned() } else { parts.join("/") }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn local_paths_are_normalized() {
        for (source, expected) in
            [("./a//b/", "./a/b"), ("./a/../../b", "../b"), ("../", "./.."), ("./", "./.")]
        {
            assert_eq!(Address::parse(source), Some(Address::Local(expected.to_owned())));
        }
    }

    #[test]
    fn doubtful_sources_are_left_to_the_engine() {
        for source in [
            "acme/vpc/aws",
            "https://example.com/r.git",
            "git::file:///srv/r.git",
            "git::/srv/r.git",
            "git::ext::sh",
            "git::https://token@example.com/r.git",
            "git::ssh://git:password@example.com/r.git",
            "git::ssh://-option/r.git",
            "git::https://example.com/a/../r.git",
            "git::https://example.com/a/%2e%2e/r.git",
            "git::https://example.com/r.zip",
            "git::https://example.com/r.git//../a",
            "git::https://example.com/r.git//*",
            "git::https://example.com/r.git?",
            "git::https://example.com/r.git?ref=--option",
            "git::https://example.com/r.git?ref=a&ref=b",
            "git::https://example.com/r.git?ref=${var.name}",
            "git::https://example.com/r.git?sshkey=a2V5",
            "github.com/acme/r/directory",
            "github.com/acme/r?ref=a/b",
            "./${var.name}",
        ] {
            assert_eq!(Address::parse(source), None, "{source}");
        }
    }
}
