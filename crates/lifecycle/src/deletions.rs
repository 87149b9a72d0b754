//! Which resources a push, trigger or schedule may delete unseen: those that `auto_apply_deletes` lists.

use std::fmt;

const MAX_NAMED: usize = 5;
/// A longer line of patterns is no longer something to paste.
const MAX_SUGGESTED: usize = 10;

/// Whether the pattern matches the address. One for a resource or a module also covers its instances and contents.
pub fn matches_address(pattern: &str, address: &str) -> bool {
    let starts = address.match_indices(['[', '.']).map(|(end, _)| &address[..end]);
    starts.chain([address]).any(|start| text::matches_wildcard(pattern, start))
}

/// The deletions of a plan that no pattern allows. `Display` is phrased to follow "because".
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Unlisted {
    /// Empty for a plan of an earlier release, which recorded none.
    addresses: Vec<String>,
    patterns: Vec<String>,
}

impl Unlisted {
    /// `count` is how many objects the plan deletes or replaces, and `addresses` has one entry for each.
    pub fn among(count: u64, addresses: &[String], patterns: &[String]) -> Option<Self> {
        let is_listed = |address: &&String| patterns.iter().any(|pattern| matches_address(pattern, address));
        let (listed, unlisted): (Vec<_>, Vec<_>) = addresses.iter().partition(is_listed);
        let mut addresses = Vec::from_iter(unlisted.into_iter().cloned());
        addresses.dedup();
        ((listed.len() as u64) < count).then(|| Self { addresses, patterns: patterns.to_vec() })
    }

    /// The setting with the patterns that it has, and those that the plan lacks.
    fn line(&self) -> Option<String> {
        let patterns = self.patterns.iter().chain(&self.addresses);
        let quoted = Vec::from_iter(patterns.map(|pattern| format!("{pattern:?}").replace("${", "$${")));
        (1..=MAX_SUGGESTED)
            .contains(&self.addresses.len())
            .then(|| format!("auto_apply_deletes = [{}]", quoted.join(", ")))
    }
}

impl fmt::Display for Unlisted {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let deleted = match &self.addresses[..] {
            [] => "resources".to_owned(),
            addresses => text::escaped(&text::some_listed(addresses, MAX_NAMED, "and")),
        };
        let setting = text::escaped(self.line().as_deref().unwrap_or("auto_apply_deletes"));
        write!(
            f,
            "the plan deletes or replaces {deleted}, and no one has reviewed that (to always allow it, set {setting})"
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn unlisted(addresses: &[&str], patterns: &[&str]) -> Option<Unlisted> {
        let owned = |all: &[&str]| Vec::from_iter(all.iter().map(|one| (*one).to_owned()));
        Unlisted::among(addresses.len() as u64, &owned(addresses), &owned(patterns))
    }

    #[test]
    fn every_deletion_must_be_listed() {
        let plan = ["aws_ecs_task_definition.app", "module.db[\"a\"].aws_db_instance.main[0]"];
        assert_eq!(unlisted(&plan, &["*"]), None);
        assert_eq!(unlisted(&plan, &["aws_ecs_task_definition.*", "module.db"]), None);
        assert_eq!(unlisted(&[], &[]), None);
        assert_eq!(
            unlisted(&plan, &["aws_ecs_task_definition.ap", "module.db"]).unwrap().addresses,
            plan[..1]
        );
    }

    #[test]
    fn suggested_line_keeps_the_earlier_patterns_and_allows_the_plan() {
        let plan = ["a.b", "c.d[0]", "c.d[1]", "module.e[\"x\"].f.g"];
        let line = unlisted(&plan, &["a.*"]).unwrap().line().unwrap();
        assert_eq!(line, r#"auto_apply_deletes = ["a.*", "c.d[0]", "c.d[1]", "module.e[\"x\"].f.g"]"#);
        assert_eq!(unlisted(&plan, &["a.*", "c.d[0]", "c.d[1]", "module.e[\"x\"].f.g"]), None);
    }

    #[test]
    fn plan_without_addresses_is_never_listed() {
        assert!(Unlisted::among(1, &[], &["*".to_owned()]).is_some());
    }
}
