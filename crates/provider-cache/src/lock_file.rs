//! The dependency lock file. It is edited by insertion only, so the engine still validates everything the user wrote.

use std::collections::BTreeMap;
use std::path::PathBuf;

use hcl_reader::{Block, Kind};
use versions::{LOCK_FILE, Version};

use crate::address::Address;
use crate::error::Bypass;

pub(crate) struct LockFile {
    text: String,
    entries: BTreeMap<String, Locked>,
}

/// A `provider` block.
pub(crate) struct Locked {
    pub(crate) version: Version,
    pub(crate) constraints: Option<String>,
    pub(crate) hashes: Vec<String>,
    insertion: Insertion,
}

/// The byte offsets at which a hash can be added.
enum Insertion {
    /// The start of each hash, and the end of the last.
    Element {
        starts: Vec<usize>,
        end: usize,
    },
    Attribute(usize),
}

/// A verified package to record.
pub(crate) struct Selection {
    pub(crate) address: Address,
    pub(crate) version: Version,
    /// The package's `h1:` hash.
    pub(crate) hash: String,
    /// The run's copy of the package, for `show`; `None` if it is used in place, where it could still change.
    pub(crate) package: Option<PathBuf>,
}

impl LockFile {
    pub(crate) fn parse(text: String) -> Result<Self, Bypass> {
        let document = hcl_reader::parse(&text, text.len())
            .map_err(|error| Bypass::new(format!("cannot parse {LOCK_FILE}: {error}")))?;
        let blocks = document.body.blocks.iter().filter(|block| block.kind.as_str() == "provider");
        let entries = blocks.map(|block| decode(block, &text)).collect::<Option<_>>();
        let entries =
            entries.ok_or_else(|| Bypass::new(format!("{LOCK_FILE} has an unsupported provider block")))?;
        Ok(Self { text, entries })
    }

    pub(crate) fn get(&self, address: &Address) -> Option<&Locked> {
        self.entries.get(&address.to_string())
    }

    /// The entries, by address.
    pub(crate) const fn entries(&self) -> &BTreeMap<String, Locked> {
        &self.entries
    }

    /// Returns the lock file's text with `selections` added, or `None` if it already has them. Hashes stay
    /// sorted, because `init` would otherwise rewrite the whole file.
    pub(crate) fn completed(&self, selections: &[Selection]) -> Option<String> {
        let mut edits = Vec::new();
        for Selection { address, version, hash, .. } in selections {
            let attribute = format!("hashes = [\n    \"{hash}\",\n  ]\n");
            match self.get(address) {
                Some(locked) if locked.hashes.contains(hash) => {}
                Some(Locked { insertion: Insertion::Element { starts, end }, hashes, .. }) => {
                    edits.push(match hashes.iter().zip(starts).find(|(next, _)| *next > hash) {
                        Some((_, at)) => (*at, format!("\"{hash}\",\n    ")),
                        None => (*end, format!(",\n    \"{hash}\"")),
                    });
                }
                Some(Locked { insertion: Insertion::Attribute(at), .. }) => {
                    edits.push((*at, format!("{attribute}  ")))
                }
                None => {
                    let block =
                        format!("\nprovider \"{address}\" {{\n  version = \"{version}\"\n  {attribute}}}\n");
                    edits.push((self.text.len(), block));
                }
            }
        }
        edits.sort();
        let mut text = self.text.clone();
        for (at, inserted) in edits.iter().rev() {
            text.insert_str(*at, inserted);
        }
        (!edits.is_empty()).then_some(text)
    }
}

fn decode(block: &Block<'_>, text: &str) -> Option<(String, Locked)> {
    let version = block.body.attribute("version")?;
    let (hashes, insertion) = match block.body.attribute("hashes") {
        Some(hashes) => {
            let Kind::List(elements) = &hashes.value.kind else { return None };
            let starts = elements.iter().map(|element| element.span.start).collect();
            let insertion = Insertion::Element { starts, end: elements.last()?.span.end };
            (serde_json::from_value(hashes.value.to_json().ok()?).ok()?, insertion)
        }
        // A single-line block cannot take a second attribute.
        None if !text.get(block.header().end..version.span().start)?.contains('\n') => return None,
        None => (Vec::new(), Insertion::Attribute(version.span().start)),
    };
    let version = Version::parse(version.value.to_json().ok()?.as_str()?).ok()?;
    let constraints = block.body.attribute("constraints");
    let constraints = constraints.and_then(|text| Some(text.value.to_json().ok()?.as_str()?.to_owned()));
    Some((block.labels.first()?.as_str().to_owned(), Locked { version, constraints, hashes, insertion }))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hashes_stay_sorted() {
        let file = |hashes: &[&str]| {
            let list = format!("hashes = [\n    \"{}\",\n  ]", hashes.join("\",\n    \""));
            format!("\nprovider \"a.example/b/c\" {{\n  version = \"1.0.0\"\n  {list}\n}}\n")
        };
        let all = ["h1:a", "h1:b", "h1:c"];
        for hash in all {
            let before = file(&Vec::from_iter(all.into_iter().filter(|other| *other != hash)));
            let selection = Selection {
                address: Address { host: "a.example".into(), namespace: "b".into(), name: "c".into() },
                version: Version::parse("1.0.0").unwrap(),
                hash: hash.to_owned(),
                package: None,
            };
            let completed = LockFile::parse(before).ok().unwrap().completed(&[selection]);
            assert_eq!(completed, Some(file(&all)));
        }
    }
}
