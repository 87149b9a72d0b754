//! The steps of a rollout, as the change page shows them side by side.

use std::collections::BTreeMap;

use wire::ChangeRun;

/// The runs of a change that have equally long chains of dependencies.
pub(crate) struct RolloutStep<'c> {
    pub(crate) name: String,
    /// Each status with its CSS class and its number of runs.
    pub(crate) statuses: Vec<(&'c str, &'static str, usize)>,
}

/// A change without dependencies has one step, which has no name.
pub(crate) fn of(runs: &[ChangeRun]) -> Vec<RolloutStep<'_>> {
    let mut levels = BTreeMap::<_, Vec<_>>::new();
    runs.iter().for_each(|run| levels.entry(run.level).or_default().push(run));
    let is_rollout = levels.len() > 1;
    let mut steps = Vec::new();
    for (level, runs) in levels {
        let mut statuses: Vec<(&str, _, usize)> = Vec::new();
        for run in &runs {
            match statuses.iter_mut().find(|(status, ..)| *status == run.standing.label) {
                Some((.., count)) => *count += 1,
                None => statuses.push((&run.standing.label, crate::parts::tone(run.standing.tone), 1)),
            }
        }
        let names = Vec::from_iter(runs.iter().map(|run| run.workspace.as_str()));
        let name = shared_words(&names).unwrap_or_else(|| format!("Step {}", level + 1));
        steps.push(RolloutStep { name: if is_rollout { name } else { String::new() }, statuses });
    }
    steps
}

/// The words that all names have, such as `prod` in `prod-app` and `db-prod`.
fn shared_words(names: &[&str]) -> Option<String> {
    const SEPARATORS: [char; 3] = ['-', '_', '.'];
    let (first, others) = names.split_first()?;
    if others.is_empty() {
        return Some((*first).to_owned());
    }
    let is_shared = |word: &&str| others.iter().all(|name| name.split(SEPARATORS).any(|own| own == *word));
    Some(Vec::from_iter(first.split(SEPARATORS).filter(is_shared)).join("-"))
        .filter(|words| !words.is_empty())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn step_is_named_by_the_words_that_its_workspaces_share() {
        assert_eq!(shared_words(&["prod-app", "db_prod"]).as_deref(), Some("prod"));
        assert_eq!(shared_words(&["eu_network"]).as_deref(), Some("eu_network"));
        assert_eq!(shared_words(&["production", "prod"]), None);
    }
}
