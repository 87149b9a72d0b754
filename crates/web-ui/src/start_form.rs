//! The form that starts a run.

use client::{NewRun, PlanOptions, Refresh};

use crate::fields::Submitted;
use crate::form::lines;

/// The field `kind` is `apply`, `auto-apply`, `plan-only`, `destroy`, `refresh-only` or `empty-apply`. The field `refresh` is
/// `minimal`, `skipped` or empty.
pub(crate) fn run(form: &Submitted) -> NewRun {
    let kind = form.text("kind");
    NewRun {
        message: Some(form.text("message").trim().to_owned()).filter(|message| !message.is_empty()),
        is_destroy: kind == "destroy",
        allow_empty_apply: kind == "empty-apply",
        plan_only: (kind == "plan-only").then_some(true),
        // The workspace's auto-apply setting applies only if the user selected it.
        auto_apply: (kind != "auto-apply").then_some(false),
        options: PlanOptions {
            refresh: match &*form.text("refresh") {
                "minimal" => Refresh::Minimal,
                "skipped" => Refresh::Skipped,
                _ => Refresh::Full,
            },
            refresh_only: kind == "refresh-only",
            upgrade: None,
            target_addrs: lines(&form.text("targets")),
            replace_addrs: lines(&form.text("replace")),
        },
        ..NewRun::default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn form_maps_to_run_request() {
        let start = |kind: &str| {
            run(&Submitted::parse(
                format!("message=+why+&kind={kind}&targets=a.b%0A%0A+c.d+%0D%0A").as_bytes(),
            ))
        };
        let run = start("apply");
        assert_eq!((run.message.as_deref(), run.is_destroy, run.plan_only), (Some("why"), false, None));
        assert_eq!(run.options.target_addrs, ["a.b", "c.d"]);
        assert!(start("destroy").is_destroy && start("refresh-only").options.refresh_only);
        assert_eq!(start("plan-only").plan_only, Some(true));
    }
}
