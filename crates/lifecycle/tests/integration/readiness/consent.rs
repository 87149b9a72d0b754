//! Which plans each kind of consent covers.

use lifecycle::confirmation::Reason;
use lifecycle::consent::{AutoApplySettings, Decision, Requester};
use lifecycle::readiness::{self, PlanSnapshot, Review, Upload};
use lifecycle::{Consent, Refresh, RunCause, State};

use super::{stop, unblocked};

fn flags<const N: usize>() -> impl Iterator<Item = [bool; N]> {
    (0..1 << N).map(|bits: u32| std::array::from_fn(|index| bits >> index & 1 == 1))
}

#[test]
fn consent_rules_hold_for_all_combinations() {
    let user = |auto_apply| Requester::User { auto_apply };
    let undecided = |uploader_may_apply| Some(Upload::Undecided { uploader_may_apply });
    let uploads = [None, Some(Upload::Accepted), undecided(true), undecided(false), Some(Upload::Rejected)];
    // For each requester: the uploads that may be auto-applied, the required setting, and whether it may destroy.
    type Rule<'a> = (Requester, &'a [Option<Upload>], fn(AutoApplySettings) -> bool, bool);
    let rules: [Rule<'_>; 4] = [
        (user(Some(true)), &uploads, |_| true, true),
        (user(Some(false)), &[], |_| true, false),
        (user(None), &uploads[..3], |settings| settings.user_runs, false),
        (Requester::System, &uploads[..2], |settings| settings.triggered_runs, false),
    ];
    let mut applied = 0;
    for (requester, allowed, is_on, may_destroy) in rules {
        for upload in uploads {
            for [a, b, c, d, creator_may_apply, destroys_all, is_paused] in flags() {
                let queued = AutoApplySettings { user_runs: a, triggered_runs: b };
                let settings = AutoApplySettings { user_runs: c, triggered_runs: d };
                let cause = if requester == Requester::System { RunCause::Trigger } else { RunCause::User };
                let (mut workspace, mut run) = unblocked(cause, State::PolicyChecked);
                workspace.settings.auto_apply = settings;
                workspace.pause.extend(is_paused.then(|| stop(1)));
                run.facts.consent = Consent::of(requester, queued);
                run.plan = Some(PlanSnapshot {
                    creator_may_apply,
                    facts: lifecycle::PlanFacts { destroys_all, ..Default::default() },
                    upload,
                    ..PlanSnapshot::default()
                });
                let expected = creator_may_apply
                    && !is_paused
                    && allowed.contains(&upload)
                    && is_on(queued)
                    && is_on(settings)
                    && (may_destroy || !destroys_all);
                let reasons = readiness::of(&workspace, &run).confirmations;
                assert_eq!(
                    run.facts.consent.decide(&reasons) == Decision::Allowed,
                    expected,
                    "{workspace:?} {run:?}"
                );
                assert_eq!(reasons.is_empty(), expected);
                applied += u32::from(expected);
            }
        }
    }
    assert_eq!(applied, 5 * 32 + 3 * 4 + 2 * 4);
}

#[test]
fn matching_review_replaces_only_auto_apply_setting() {
    let check = |user_runs, matches, destroys_all, is_paused: bool| {
        let (mut workspace, mut run) = unblocked(RunCause::Push, State::PolicyChecked);
        (workspace.settings.auto_apply.user_runs, workspace.settings.requires_review) = (user_runs, true);
        workspace.pause.extend(is_paused.then(|| stop(1)));
        let plan = run.plan.as_mut().unwrap();
        (plan.review, plan.facts.destroys_all) =
            (Some(Review { number: 7, matches, refresh: Refresh::Full }), destroys_all);
        readiness::of(&workspace, &run).confirmations
    };
    assert_eq!(check(false, true, false, false), []);
    assert_eq!(
        check(true, false, false, false),
        [Reason::NotReviewed, Reason::DiffersFromReview { number: 7, refresh: Refresh::Full }]
    );
    assert_eq!(check(false, true, true, false), [Reason::Destroys]);
    assert_eq!(check(false, true, true, true), [Reason::Destroys, Reason::paused(&stop(1))]);
}

#[test]
fn first_plan_is_confirmed_once() {
    let (mut workspace, run) = unblocked(RunCause::Push, State::PolicyChecked);
    workspace.settings.confirms_first_plan = Some(true);
    assert_eq!(readiness::of(&workspace, &run).confirmations, [Reason::FirstPlan]);
    workspace.baseline.accept(None);
    assert_eq!(readiness::of(&workspace, &run).confirmations, []);
}

#[test]
fn only_a_user_or_the_setting_lets_a_first_plan_be_auto_applied() {
    for (cause, setting, waits) in [
        (RunCause::Push, None, true),
        (RunCause::Trigger, None, true),
        (RunCause::Schedule, None, true),
        (RunCause::User, None, false),
        (RunCause::Push, Some(false), false),
    ] {
        let (mut workspace, run) = unblocked(cause, State::PolicyChecked);
        workspace.settings.confirms_first_plan = setting;
        assert_eq!(readiness::of(&workspace, &run).confirmations == [Reason::FirstPlan], waits, "{cause:?}");
    }
}

#[test]
fn matching_review_counts_as_seen_unless_the_setting_asks_for_every_first_plan() {
    for (matches, setting, expected) in [
        (true, None, &[][..]),
        (true, Some(true), &["first-plan"]),
        (false, None, &["first-plan", "unreviewed-destruction", "differs-from-review"]),
    ] {
        let (mut workspace, mut run) = unblocked(RunCause::Push, State::PolicyChecked);
        workspace.settings.confirms_first_plan = setting;
        let plan = run.plan.as_mut().unwrap();
        plan.review = Some(Review { number: 7, matches, refresh: Refresh::Full });
        plan.facts.counts.destructions = 1;
        let reasons = readiness::of(&workspace, &run).confirmations;
        assert_eq!(Vec::from_iter(reasons.iter().map(|reason| reason.kind().description().code)), expected);
    }
}

#[test]
fn first_plan_of_a_discovered_workspace_is_a_warning_without_auto_apply_too() {
    for is_discovered in [false, true] {
        let (mut workspace, mut run) = unblocked(RunCause::Push, State::NeedsConfirmation);
        workspace.settings.confirms_first_plan = None;
        run.facts.consent = Consent::None;
        run.plan.as_mut().unwrap().basis =
            Some(lifecycle::baseline::Basis { is_discovered, ..Default::default() });
        assert_eq!(readiness::of(&workspace, &run).warnings().eq([&Reason::FirstPlan]), is_discovered);
    }
}
