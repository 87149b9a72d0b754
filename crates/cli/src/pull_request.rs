//! Resolves a pull request's number or URL to one of its changes.

use url::Url;
use wire::{PullRequestChanges, PullRequestState};

use crate::context::Context;
use crate::failure::Failure;
use crate::terminal::line;

/// From this length on, digits are the prefix of a commit.
pub(crate) const SHORT_COMMIT: usize = 7;

/// A pull request, as a user names it.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Named {
    number: u64,
    /// Its page, without a tab such as `/files`.
    url: Option<String>,
}

/// The change that stands for a pull request.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Chosen {
    /// A change ID, or a list of run IDs.
    pub(crate) id: String,
    /// Whether these are the runs after the merge.
    pub(crate) is_rollout: bool,
    /// Says which change it is.
    note: String,
}

impl Named {
    /// Reads `42`, `#42`, or the URL of a pull request's page.
    pub(crate) fn parse(text: &str) -> Option<Self> {
        let digits = text.strip_prefix('#').or((text.len() < SHORT_COMMIT).then_some(text));
        if let Some(digits) = digits {
            return Some(Self { number: number(digits)?, url: None });
        }
        let url = Url::parse(text).ok()?;
        let segments = Vec::from_iter(url.path_segments()?);
        // The owner, the repository and the kind of page come first.
        let (place, number) = segments.windows(2).enumerate().skip(2).find_map(|(place, pair)| {
            (pair[0].starts_with("pull") || pair[0] == "merge_requests")
                .then_some((place + 1, number(pair[1])?))
        })?;
        let page = format!("{}/{}", url.origin().ascii_serialization(), segments[..=place].join("/"));
        Some(Self { number, url: Some(page) })
    }

    /// Finds its change, and tells the user which one that is.
    pub(crate) async fn resolve(&self, context: &Context) -> Result<Chosen, Failure> {
        let chosen = change_of(self.among(context.client.pull_requests(self.number).await?)?)?;
        context.output.note(&line(&chosen.note));
        Ok(chosen)
    }

    fn among(&self, mut found: Vec<PullRequestChanges>) -> Result<PullRequestChanges, Failure> {
        found.retain(|one| {
            self.url.as_ref().is_none_or(|url| url.eq_ignore_ascii_case(&one.pull_request.url))
        });
        if found.len() > 1 {
            let urls = Vec::from_iter(found.iter().map(|one| line(&one.pull_request.url)));
            return Err(Failure::usage(
                format!("{} repositories have a pull request #{}", found.len(), self.number),
                format!("name one by its URL: {}", urls.join(", ")),
            ));
        }
        found.pop().ok_or_else(|| {
            let name = self.url.as_deref().map_or_else(|| format!("#{}", self.number), line);
            Failure::refused(
                format!("no workspace that you may read has the pull request {name}"),
                "`signalbox vcs sync` finds a new one; for one that was closed over 30 days ago, use an ID from `signalbox change list`",
            )
        })
    }
}

/// Unlike `str::parse`, this takes no sign.
fn number(digits: &str) -> Option<u64> {
    digits.parse().ok().filter(|_| digits.bytes().all(|byte| byte.is_ascii_digit()))
}

/// The rollout after the merge if there is one, and otherwise the plans of the last head.
fn change_of(found: PullRequestChanges) -> Result<Chosen, Failure> {
    let PullRequestChanges { pull_request, state, head, plans, rollout, omitted_runs } = found;
    let name = format!("pull request #{}", pull_request.number);
    if let Some(id) = rollout {
        let mut note = format!("{name} is merged, so this is its rollout");
        if omitted_runs > 0 {
            note += &format!(", without {} in other changes", text::count(omitted_runs, "run"));
        }
        note.extend(plans.map(|plans| format!("; its plans before the merge are in {plans}")));
        return Ok(Chosen { id, is_rollout: true, note });
    }
    let standing = match state {
        PullRequestState::Open => "is open",
        PullRequestState::Merged => "is merged, but has no rollout that you may read",
        PullRequestState::Closed => "was closed without a merge",
    };
    let id = plans.ok_or_else(|| {
        Failure::refused(
            line(&format!("{name} {standing}, and its head {head:.10} has no plan that you may read")),
            "`signalbox vcs explain WORKSPACE` says why a workspace has not run",
        )
    })?;
    Ok(Chosen {
        id,
        is_rollout: false,
        note: format!("{name} {standing}; these are the plans of its head {head:.10}"),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn found(repository: &str) -> PullRequestChanges {
        let url = format!("https://git.example/acme/{repository}/pull/42");
        PullRequestChanges {
            pull_request: wire::PullRequest { number: 42, title: String::new(), author: String::new(), url },
            state: PullRequestState::Open,
            head: "0123456789abcdef".to_owned(),
            plans: Some("chg-plans".to_owned()),
            rollout: None,
            omitted_runs: 0,
        }
    }

    #[test]
    fn numbers_and_pages_are_pull_requests() {
        for (text, number) in [("42", 42), ("#42", 42), ("#1234567", 1_234_567)] {
            assert_eq!(Named::parse(text), Some(Named { number, url: None }));
        }
        for (page, rest) in [
            ("https://github.com/acme/infra/pull/42", "/files?w=1#diff-7"),
            ("https://github.com/pull/7/pull/42", "/"),
            ("http://127.0.0.1:3000/git/acme/infra/pulls/42", "#issuecomment-9"),
            ("https://gitlab.com/acme/2024/infra/-/merge_requests/42", "/diffs"),
        ] {
            let expected = Named { number: 42, url: Some(page.to_owned()) };
            assert_eq!(Named::parse(&format!("{page}{rest}")), Some(expected));
        }
        for other in
            ["", "#", "+42", "#-1", "42a", "1234567", "latest", "https://github.com/acme/infra/issues/42"]
        {
            assert_eq!(Named::parse(other), None, "{other}");
        }
    }

    #[test]
    fn number_of_several_repositories_needs_a_url() {
        let among = |text| Named::parse(text).unwrap().among(vec![found("apps"), found("net")]);
        let Err(Failure::Usage { help, .. }) = among("42") else { panic!("it is ambiguous") };
        assert!(
            help.ends_with("https://git.example/acme/apps/pull/42, https://git.example/acme/net/pull/42")
        );
        assert_eq!(among("https://git.example/Acme/net/pull/42").unwrap(), found("net"));
        assert!(matches!(among("https://git.example/acme/db/pull/42"), Err(Failure::Refused { .. })));
    }

    #[test]
    fn rollout_comes_before_the_plans() {
        let merged = PullRequestChanges { state: PullRequestState::Merged, ..found("net") };
        let chosen = change_of(merged.clone()).unwrap();
        assert!(chosen.id == "chg-plans" && !chosen.is_rollout && chosen.note.contains("has no rollout"));
        let wide = PullRequestChanges { rollout: Some("chg-push".to_owned()), omitted_runs: 2, ..merged };
        let chosen = change_of(wide).unwrap();
        assert!(chosen.id == "chg-push" && chosen.is_rollout && chosen.note.contains("without 2 runs"));
        assert!(change_of(PullRequestChanges { plans: None, ..found("net") }).is_err());
    }
}
