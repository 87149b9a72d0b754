//! Resolves a source's `ref` against the refs that the server lists for a run.

use std::collections::BTreeMap;

use crate::environment::digest;
use crate::error::Bypass;

const HASH_DIGITS: usize = 40;
const MIN_HASH_DIGITS: usize = 7;

/// The commit of each ref.
#[derive(Debug)]
pub(crate) struct Refs(BTreeMap<String, String>);

/// What the engine would check out.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Revision {
    /// A commit to which a ref points.
    Tip { name: String, commit: String },
    /// A hash that may be abbreviated. The same refs have the same history, so their digest shows that a clone would
    /// still contain the commit.
    Ancestor { commit: String, refs_digest: String },
}

impl Refs {
    /// Parses the output of `git ls-remote`.
    pub(crate) fn parse(listing: &str) -> Self {
        let lines = listing.lines().filter_map(|line| line.split_once('\t'));
        let lines = lines.filter(|(hash, _)| hash.len() == HASH_DIGITS && is_hash(hash));
        // The commit of an annotated tag follows the tag, and replaces it.
        Self(lines.map(|(hash, name)| (name.trim_end_matches("^{}").to_owned(), hash.to_owned())).collect())
    }

    pub(crate) fn resolve(&self, reference: Option<&str>, is_shallow: bool) -> Result<Revision, Bypass> {
        let names = match reference {
            None => vec!["HEAD".to_owned()],
            Some(name) => {
                let qualified = name.strip_prefix("refs/").unwrap_or(name).strip_prefix("tags/");
                let tags = [name].into_iter().chain(qualified.filter(|_| !is_shallow));
                tags.map(|tag| format!("refs/tags/{tag}")).chain([format!("refs/heads/{name}")]).collect()
            }
        };
        let tip =
            |(name, commit): (&String, &String)| Revision::Tip { name: name.clone(), commit: commit.clone() };
        let named = Vec::from_iter(names.iter().filter_map(|name| self.0.get_key_value(name)));
        match (named.as_slice(), reference.filter(|name| is_hash(name) && !is_shallow)) {
            ([], None) => Err(Bypass::unsupported("its ref is not a branch or tag")),
            ([], Some(hash)) => Ok(self.0.iter().find(|(_, commit)| *commit == hash).map_or_else(
                || Revision::Ancestor {
                    commit: hash.to_owned(),
                    refs_digest: digest(self.0.iter().flat_map(|(name, commit)| [name.as_str(), commit])),
                },
                tip,
            )),
            ([found], hash) if hash.is_none_or(|hash| hash.len() < HASH_DIGITS) => Ok(tip(*found)),
            _ => Err(Bypass::unsupported("its ref is ambiguous")),
        }
    }
}

impl Revision {
    pub(crate) fn commit(&self) -> &str {
        let (Self::Tip { commit, .. } | Self::Ancestor { commit, .. }) = self;
        commit
    }

    /// The name of the cache entry.
    pub(crate) fn key(&self, route: &str, url: &str) -> String {
        match self {
            Self::Tip { commit, .. } => digest([route, url, commit]),
            Self::Ancestor { commit, refs_digest } => digest([route, url, commit, refs_digest]),
        }
    }
}

fn is_hash(text: &str) -> bool {
    (MIN_HASH_DIGITS..=HASH_DIGITS).contains(&text.len())
        && text.bytes().all(|byte| matches!(byte, b'0'..=b'9' | b'a'..=b'f'))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn refs_resolve_as_in_a_clone_or_not_at_all() {
        let [a, b, c] = ["a", "b", "c"].map(|digit| digit.repeat(HASH_DIGITS));
        let refs = Refs::parse(&format!(
            "{a}\trefs/heads/both\n{a}\trefs/heads/{b}\n{b}\trefs/tags/both\n{c}\trefs/tags/v1\n{b}\trefs/tags/v1^{{}}\n"
        ));
        for (reference, is_shallow, expected) in [
            ("v1", true, Some(b.as_str())),
            ("tags/v1", false, Some(&b)),
            ("refs/tags/v1", false, Some(&b)),
            ("tags/v1", true, None),
            ("both", false, None),
            ("missing", false, None),
            (&a, false, Some(&a)),
            (&a, true, None),
            (&b, false, None),
            ("1234567", false, Some("1234567")),
        ] {
            let revision = refs.resolve(Some(reference), is_shallow).ok();
            assert_eq!(revision.as_ref().map(Revision::commit), expected, "{reference}");
        }
    }
}
