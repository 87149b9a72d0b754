//! The sentences that say who must approve, and whose review has counted.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;

use lifecycle::reviews::Flaw;

use super::Row;
use crate::markdown::{code, names, plain};
use crate::review_news::{Needed, ReviewNews};

const MAX_BYTES: usize = 3_000;
const OMITTED: &str = "\nThe runs say more about their approvals.\n";
const ONLY_LATER: &str = "A review counts only for the plan that this comment showed when it was given, and not from someone who committed here.\n";

/// Says which workspaces will need approvals, who can give them, and where.
pub(super) fn before_merge(text: &mut String, rows: &[Row<'_>]) {
    let mut groups = BTreeMap::<_, BTreeSet<&str>>::new();
    let mut takes_reviews = false;
    for row in rows.iter().filter(|row| row.entry.has_changes()) {
        for needed in &row.entry.approvals {
            takes_reviews |= needed.is_by_review;
            let names_rule = row.names_people && row.entry.approvals.len() > 1;
            let sentence = need(needed, row.names_people, names_rule);
            groups.entry(sentence).or_default().insert(&row.entry.workspace);
        }
    }
    let sentences = groups.into_iter().map(|(sentence, workspaces)| {
        let verb = if workspaces.len() == 1 { "needs" } else { "each need" };
        format!("{} {verb} {sentence}", names(workspaces))
    });
    write_within_limit(text, sentences, if takes_reviews { ONLY_LATER } else { "" });
}

/// Follows "needs".
fn need(needed: &Needed, names_people: bool, names_rule: bool) -> String {
    let (amount, them, anyone) = match needed.count {
        1 => ("one approval".to_owned(), "it", "An approver"),
        count => (format!("{count} approvals"), "them", "Approvers"),
    };
    let rule = if names_rule { format!(" under the rule {}", code(&needed.rule)) } else { String::new() };
    let Some(people) = &needed.people else {
        return format!("{amount}{rule}, but too few people other than the author may approve.");
    };
    let people = if names_people { plain(people) } else { anyone.to_owned() };
    let how =
        if needed.is_by_review { "by approving this pull request" } else { "in Signalbox after the merge" };
    format!("{amount}{rule}. {people} can give {them} {how}.")
}

/// Says whose reviews count as approvals, and why the others do not.
pub(super) fn after_merge(text: &mut String, rows: &[Row<'_>]) {
    let mut groups = BTreeMap::<_, BTreeSet<&str>>::new();
    for row in rows {
        let sentences = match row.entry.review_news() {
            None => Vec::new(),
            Some(ReviewNews::Unread) => {
                let cause = ", because the forge has not listed the reviews. Signalbox keeps asking.";
                vec![("No review counts yet".to_owned(), cause.to_owned())]
            }
            Some(ReviewNews::Judged(all)) => {
                all.iter().map(|(name, flaw)| verdict(row.names_people.then_some(name), *flaw)).collect()
            }
        };
        for sentence in sentences {
            groups.entry(sentence).or_default().insert(&row.entry.workspace);
        }
    }
    let sentences = groups
        .into_iter()
        .map(|((start, end), workspaces)| format!("{start} for {}{end}", names(workspaces)));
    write_within_limit(text, sentences, "");
}

/// The parts before and after the workspaces.
fn verdict(name: Option<&String>, flaw: Option<Flaw>) -> (String, String) {
    let review = name.map_or_else(|| "A review".to_owned(), |name| format!("The review of {}", plain(name)));
    match flaw {
        None => (format!("{review} counts as an approval"), ".".to_owned()),
        Some(flaw) => (format!("{review} does not count"), format!(", because {flaw}.")),
    }
}

fn write_within_limit(text: &mut String, sentences: impl Iterator<Item = String>, end: &str) {
    let limit = text.len() + MAX_BYTES - OMITTED.len() - end.len();
    let mut omits = false;
    for sentence in sentences {
        if text.len() + sentence.len() + 2 > limit {
            omits = true;
        } else {
            let _ = writeln!(text, "\n{sentence}");
        }
    }
    *text += if omits { OMITTED } else { "" };
    *text += end;
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn need_says_who_approves_and_where() {
        let people = ["bob", "c_y"].map(str::to_owned);
        for (needed, names, expected) in [
            (
                Needed::new("db", 1, &people, &people),
                true,
                "one approval under the rule `db`. bob or c\\_y can give it by approving this pull request.",
            ),
            (
                Needed::new("db", 2, &people, &people[..1]),
                false,
                "2 approvals. Approvers can give them in Signalbox after the merge.",
            ),
            (
                Needed::new("db", 3, &people, &[]),
                false,
                "3 approvals, but too few people other than the author may approve.",
            ),
        ] {
            assert_eq!(need(&needed, names, names), expected);
        }
    }

    #[test]
    fn sentences_stay_within_the_limit() {
        let mut text = String::new();

        write_within_limit(&mut text, std::iter::repeat_n("x".repeat(97), 100), ONLY_LATER);

        assert!(text.len() <= MAX_BYTES && text.ends_with(&format!("x\n{OMITTED}{ONLY_LATER}")));
    }
}
