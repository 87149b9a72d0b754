//! Format 8's words for the warnings that a confirmation of format 6 or 7 has covered.

use super::format_7::Run;

/// A key is a code, and may go on with the ID of what the warning is about.
pub(super) fn words(run: &Run, key: &str) -> String {
    let (code, id) = key.split_once(' ').unwrap_or((key, ""));
    let flags = run.plan.iter().flat_map(|plan| &plan.basis).flat_map(|basis| &basis.flags);
    let mut flagged = flags.filter(|flag| flag.run.as_ref().unwrap_or(&flag.subject) == id);
    let is_flag = flagged.any(|flag| flag.kind == code);
    match code {
        "incomplete-apply" if is_flag => format!("the apply of {id} was incomplete"),
        "partial-change" if is_flag => {
            format!("{id} applied only part of a change of the workspace's source or state")
        }
        "state-replaced" if is_flag => {
            format!("an unknown user rolled the state back or removed resources from it in {id}")
        }
        _ => summary(code).to_owned(),
    }
}

fn summary(code: &str) -> &str {
    match code {
        "rejected-commit" => "a user stopped a change whose run here could not be discarded",
        "restored" => "a backup was restored, or the database was adopted",
        "incomplete-apply" => "the last apply was incomplete",
        "partial-change" => "a change of source or state was only partly applied",
        "state-replaced" => "a user pushed, rolled back or repaired the state",
        "source-changed" => "the source, working directory or variable files changed",
        "location-changed" => "the backend or Terraform workspace changed",
        "empty-state" => "the state is empty, although the workspace had resources",
        "unrelated-state" => "the state has another lineage than the last apply wrote",
        "older-state" => "the state is older than the last apply wrote",
        "first-plan" => "no plan of the workspace was empty or confirmed yet",
        "upstream-not-applied" => "an upstream workspace rejected this code, or failed on it",
        "new-external-state" => "the first plan found no resources in an external backend",
        "not-reviewed" => "the plan matches no merged pull request's plan",
        "destroys-everything" => "the plan destroys every resource",
        "unreviewed-destruction" => {
            "a triggered or scheduled plan destroys resources, and `auto_apply_reviewed` is set"
        }
        "dependents-have-resources" => "workspaces that depend on this one still have resources",
        "rollback-commit" => "the commit is a rollback to older code, or an undo has side effects",
        "unreviewed-commit" => "the pushed code was neither reviewed nor confirmed",
        "unverified-commit" => "the repository could not be checked when the run was queued",
        "superseded-commit" => "a newer commit supersedes the run's commit",
        "upload-not-accepted" => "the upload was rejected, or no user who may apply accepted it",
        "newer-commit" => "a newer commit changes the workspace",
        "variables-changed" => "a variable or a setting has changed since the run was queued",
        "differs-from-review" => "the plan differs from the pull request's plan",
        _ => code,
    }
}
