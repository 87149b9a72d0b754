//! Run requests and their validation.

use std::collections::HashSet;

use lifecycle::id::{ConfigurationVersionId, RunId, WorkspaceId};
use runner::variables;
use store::{Digest, RunOptions};
use versions::Constraint;

use crate::Refusal;

/// A request to queue a run (docs/reference/api.md, "Creating a run").
#[derive(Debug, Clone, Default)]
pub struct RunRequest {
    /// The message, plan options and run variables.
    pub options: RunOptions,
    /// Where the request came from: `tfe-api`, `terraform+cloud`, `signalbox-cli`, …
    pub source: String,
    /// Create a speculative plan, which cannot be applied.
    pub plan_only: bool,
    /// Save the plan for a later apply.
    pub save_plan: bool,
    /// Plan to destroy everything.
    pub destroy: bool,
    /// Overrides the workspace's auto-apply setting.
    pub auto_apply: Option<bool>,
    /// Whether the client skips confirmation in auto-apply workspaces, as Terraform does with `backend "remote"`.
    pub relies_on_auto_apply: bool,
    /// Allow a plan without changes to be applied.
    pub allow_empty_apply: bool,
    /// An uploaded configuration, or `None` to use the workspace's source or current upload.
    pub configuration_version: Option<ConfigurationVersionId>,
    /// Overrides the workspace's Terraform version. Only for plan-only runs.
    pub terraform_version: Option<Constraint>,
    /// The run that this one repeats. It joins that run's change, unless their options differ.
    pub retries: Option<RunId>,
}

pub(crate) const EXCLUDE: &str = "/data/attributes/exclude-addrs";
const FORCE_UNLOCK: &str = "/data/attributes/force-unlock";

/// The maximum length of a message, comment or lock reason, in bytes. These appear in every listing.
const MAX_TEXT: usize = 4096;

/// Rejects text longer than `MAX_TEXT`.
pub fn check_text(pointer: &'static str, text: &str) -> Result<(), Refusal> {
    match text.len() {
        0..=MAX_TEXT => Ok(()),
        length => {
            let detail = format!("it has {length} bytes, and the limit is {MAX_TEXT}");
            Err(Refusal::Invalid { pointer, detail })
        }
    }
}

/// The ID of the run that follows from `by` in a workspace. Deriving it makes queueing that run idempotent.
pub fn follow_up_id(by: RunId, workspace: WorkspaceId) -> RunId {
    let digest = Digest::of(format!("triggered/{by}/{workspace}").as_bytes());
    RunId::from_entropy(std::array::from_fn(|index| digest.as_bytes()[index]))
}

impl RunRequest {
    /// Rejects invalid and conflicting options, so that none is silently ignored.
    ///
    /// # Errors
    /// [`Refusal::Invalid`] with the attribute's pointer.
    pub(crate) fn validate(&self) -> Result<(), Refusal> {
        let invalid = |pointer, detail: &str| Err(Refusal::Invalid { pointer, detail: detail.to_owned() });
        check_text("/data/attributes/message", &self.options.message)?;
        self.options.plan.check(self.destroy)?;
        let excluded = &self.options.exclude_addrs;
        if !excluded.is_empty() && !self.options.plan.target_addrs.is_empty() {
            return invalid(EXCLUDE, "a run cannot both target and exclude resources; use one of the two");
        }
        if excluded.iter().any(|address| address.trim().is_empty() || address.contains(char::is_control)) {
            return invalid(EXCLUDE, "each entry must be a resource or module address");
        }
        if let Some(id) = &self.options.force_unlock {
            if !self.plan_only {
                return invalid(FORCE_UNLOCK, "only a plan-only run releases a backend lock");
            }
            if !(1..=256).contains(&id.len())
                || id.starts_with('-')
                || !id.chars().all(|c| c.is_ascii_graphic())
            {
                return invalid(
                    FORCE_UNLOCK,
                    "not a lock ID; copy the ID from the error \"Error acquiring the state lock\"",
                );
            }
        }
        if self.plan_only && self.auto_apply == Some(true) {
            return invalid("/data/attributes/auto-apply", "a plan-only run is never applied");
        }
        if self.terraform_version.is_some() && !self.plan_only {
            let why = "a run that can be applied uses the workspace's terraform version; only plan-only runs can choose another";
            return invalid("/data/attributes/terraform-version", why);
        }
        if self.options.plan.upgrade.is_some() && !self.plan_only {
            let why =
                "a run that can be applied uses the lock file; only plan-only runs can upgrade providers";
            return invalid("/data/attributes/upgrade", why);
        }
        if self.save_plan && self.plan_only {
            return invalid(
                "/data/attributes/save-plan",
                "a plan-only run is never applied, so its plan can't be saved",
            );
        }
        if self.save_plan && self.auto_apply == Some(true) {
            return invalid("/data/attributes/auto-apply", "a saved plan is applied only after confirmation");
        }
        if self.plan_only && self.allow_empty_apply {
            return invalid("/data/attributes/allow-empty-apply", "a plan-only run is never applied");
        }
        let mut names = HashSet::new();
        for variable in &self.options.variables {
            names.insert(&variable.key);
            let pointer = "/data/attributes/variables";
            if !variables::is_name(&variable.key) {
                let detail = format!("{:?} is not a name of a variable", variable.key);
                return Err(Refusal::Invalid { pointer, detail });
            }
            if let Err(why) = variables::check_expression(&variable.value) {
                let detail = format!("the value of {} {why}", variable.key);
                return Err(Refusal::Invalid { pointer, detail });
            }
        }
        if !self.options.command_line_variables.iter().all(|name| names.contains(name)) {
            return invalid(
                "/data/attributes/command-line-variables",
                "each entry must be a key in `variables`",
            );
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use lifecycle::{PlanOptions, RunVariable};

    use super::*;

    fn refused_at(request: RunRequest) -> Option<&'static str> {
        match request.validate() {
            Err(Refusal::Invalid { pointer, .. }) => Some(pointer),
            _ => None,
        }
    }

    #[test]
    fn invalid_requests_report_attribute_pointer() {
        let plain = RunRequest::default;
        let with = |options| RunRequest { options, ..plain() };
        let message = |text: &str| RunOptions { message: text.into(), ..RunOptions::default() };
        let variable = |key: &str, value: &str| {
            let variables = vec![RunVariable { key: key.into(), value: value.into() }];
            with(RunOptions { variables, ..RunOptions::default() })
        };
        let plan = PlanOptions { refresh_only: true, ..PlanOptions::default() };
        let refresh_only = with(RunOptions { plan, ..RunOptions::default() });
        let upgrading = |plan_only| {
            let mut request = RunRequest { plan_only, ..plain() };
            request.options.plan.upgrade = Some(Box::default());
            request
        };
        let table = [
            (plain(), None),
            (with(message(&"é".repeat(2048))), None),
            (with(message(&"é".repeat(2049))), Some("message")),
            (RunRequest { destroy: true, ..refresh_only.clone() }, Some("refresh-only")),
            (refresh_only, None),
            (RunRequest { plan_only: true, auto_apply: Some(true), ..plain() }, Some("auto-apply")),
            (RunRequest { plan_only: true, auto_apply: Some(false), ..plain() }, None),
            (RunRequest { save_plan: true, auto_apply: Some(false), ..plain() }, None),
            (RunRequest { save_plan: true, auto_apply: Some(true), ..plain() }, Some("auto-apply")),
            (RunRequest { save_plan: true, plan_only: true, ..plain() }, Some("save-plan")),
            (RunRequest { plan_only: true, allow_empty_apply: true, ..plain() }, Some("allow-empty-apply")),
            (RunRequest { terraform_version: "1.12.2".parse().ok(), ..plain() }, Some("terraform-version")),
            (RunRequest { terraform_version: "1.12.2".parse().ok(), plan_only: true, ..plain() }, None),
            (upgrading(false), Some("upgrade")),
            (upgrading(true), None),
            (variable("a", "\"b\""), None),
            (variable("a", "[60 * 60, 12345678901234567890123]"), None),
            (variable("a", "1 + 1)\nb = (2"), Some("variables")),
            (variable("a", &format!("!{}1{}", "(".repeat(200), ")".repeat(200))), Some("variables")),
            (variable("a", "b"), Some("variables")),
            (variable("a=", "1"), Some("variables")),
        ];
        for (request, place) in table {
            let shown = format!("{request:?}");
            assert_eq!(
                refused_at(request),
                place.map(|p| format!("/data/attributes/{p}")).as_deref(),
                "{shown}"
            );
        }
    }
}
