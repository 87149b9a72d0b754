//! The errors of failed plans, at their places in the working tree.

use std::path::Path;

use futures::{StreamExt as _, TryStreamExt as _};
use serde::Serialize;
use wire::{ChangeReview, ChangeRun, PlanError, QueuedPlans};

use crate::context::Context;
use crate::failure::Failure;
use crate::terminal::line;

const READ_AT_ONCE: usize = 8;

/// An error, with all workspaces that have it.
#[derive(Debug, Serialize)]
pub(super) struct Located {
    /// Relative to the repository. `None` if the working tree lacks the file, as for a downloaded module.
    file: Option<String>,
    line: Option<u32>,
    summary: String,
    detail: Option<String>,
    workspaces: Vec<String>,
}

impl Located {
    /// As compilers print an error, so that editors can jump to it. `None` if it has no place.
    pub(super) fn text(&self) -> Option<String> {
        let detail = self.detail.as_ref().map(|detail| format!(": {detail}")).unwrap_or_default();
        Some(line(&format!("{}:{}: {}{detail}", self.file.as_ref()?, self.line?, self.summary)))
    }
}

/// Each distinct error once. `root` is the top of the working tree.
pub(super) async fn of(
    change: &ChangeReview,
    queued: &QueuedPlans,
    root: &Path,
    context: &Context,
) -> Result<Vec<Located>, Failure> {
    let failed = change.runs.iter().filter(|run| run.has_failed());
    let read = futures::stream::iter(failed)
        .map(async |run| errors_of(run, context).await.map(|errors| (run, errors)));
    let mut all: Vec<Located> = Vec::new();
    for (run, errors) in read.buffered(READ_AT_ONCE).try_collect::<Vec<_>>().await? {
        let directory =
            queued.plans.iter().find(|plan| plan.workspace == run.workspace).map(|plan| &plan.directory);
        for PlanError { summary, detail, location } in errors {
            let place = directory.zip(location).and_then(|(directory, location)| place(directory, &location));
            let (file, line) = place.filter(|(file, _)| root.join(file).is_file()).unzip();
            let is_same = |one: &&mut Located| {
                (&one.file, one.line, &one.summary, &one.detail) == (&file, line, &summary, &detail)
            };
            match all.iter_mut().find(is_same) {
                Some(known) if known.workspaces.contains(&run.workspace) => {}
                Some(known) => known.workspaces.push(run.workspace.clone()),
                None => {
                    all.push(Located { file, line, summary, detail, workspaces: vec![run.workspace.clone()] })
                }
            }
        }
    }
    Ok(all)
}

/// Terraform's errors, or else the run's own, as that of a hook or a policy.
async fn errors_of(run: &ChangeRun, context: &Context) -> Result<Vec<PlanError>, Failure> {
    let mut errors = context.client.plan_errors(&run.id).await?;
    if errors.is_empty() {
        let summary = run.error.as_ref().or(run.policies.as_ref()).unwrap_or(&run.standing.label).clone();
        errors.push(PlanError { summary, detail: None, location: None });
    }
    Ok(errors)
}

/// The file and line in a location such as `with a.b, on ../m/main.tf line 3, in resource "a" "b"`, for a root in `directory`.
fn place(directory: &str, location: &str) -> Option<(String, u32)> {
    let place = location.strip_prefix("on ").or_else(|| Some(location.split_once(", on ")?.1))?;
    let (file, rest) = place.split_once(" line ").filter(|(file, _)| !file.starts_with('/'))?;
    let mut names = Vec::new();
    for name in directory.split('/').chain(file.split('/')) {
        match name {
            "" | "." => {}
            ".." => drop(names.pop()?),
            name => names.push(name),
        }
    }
    Some((names.join("/"), rest.split([',', ' ', ':']).next()?.parse().ok()?))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn place_is_relative_to_the_repository() {
        let in_dev = |location| place("envs/dev", location);
        assert_eq!(in_dev("on main.tf line 1"), Some(("envs/dev/main.tf".to_owned(), 1)));
        assert_eq!(in_dev("with a.b, on ../../m/a b.tf line 3, in locals"), Some(("m/a b.tf".to_owned(), 3)));
        for location in ["with a.b", "on ../../../a.tf line 3", "on /etc/a.tf line 3"] {
            assert_eq!(in_dev(location), None, "{location}");
        }
    }
}
