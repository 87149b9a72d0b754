//! The form that starts a run.

use client::{NewRun, PlanOptions};
use serde::Deserialize;

use crate::form::lines;

#[derive(Default, Deserialize)]
#[serde(default)]
pub(crate) struct StartForm {
    pub(crate) message: String,
    /// `apply`, `auto-apply`, `plan-only`, `destroy`, `refresh-only` or `empty-apply`.
    pub(crate) kind: String,
    pub(crate) targets: String,
    pub(crate) replace: String,
    /// Why the run was not queued.
    #[serde(skip)]
    pub(crate) refusal: Option<String>,
}

impl StartForm {
    pub(crate) fn run(&self) -> NewRun {
        NewRun {
            message: Some(self.message.trim().to_owned()).filter(|message| !message.is_empty()),
            is_destroy: self.kind == "destroy",
            allow_empty_apply: self.kind == "empty-apply",
            plan_only: (self.kind == "plan-only").then_some(true),
            // The workspace's auto-apply setting applies only if the user selected it.
            auto_apply: (self.kind != "auto-apply").then_some(false),
            options: PlanOptions {
                refresh_only: self.kind == "refresh-only",
                target_addrs: lines(&self.targets),
                replace_addrs: lines(&self.replace),
                ..PlanOptions::default()
            },
            ..NewRun::default()
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn form_maps_to_run_request() {
        let start = |kind: &str| StartForm {
            refusal: None,
            message: " why ".into(),
            kind: kind.into(),
            targets: "a.b\n\n c.d \r\n".into(),
            replace: String::new(),
        };
        let run = start("apply").run();
        assert_eq!((run.message.as_deref(), run.is_destroy, run.plan_only), (Some("why"), false, None));
        assert_eq!(run.options.target_addrs, ["a.b", "c.d"]);
        assert!(start("destroy").run().is_destroy && start("refresh-only").run().options.refresh_only);
        assert_eq!(start("plan-only").run().plan_only, Some(true));
    }
}
