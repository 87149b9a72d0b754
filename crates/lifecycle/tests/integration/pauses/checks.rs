//! What must not happen. These checks know no rule: only what people did, and what they were shown.

use super::steps::{Code, Kind, Run, Space};

/// What people want of a workspace.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash)]
pub(crate) struct Wishes {
    /// Someone has said no to the release.
    pub is_refused: bool,
    /// Someone here has said to carry on since the last refusal upstream.
    pub has_answered: bool,
    /// The user whose hotfix is in effect.
    pub hotfix: Option<&'static str>,
    /// Someone has edited the state, so the code may not match it.
    pub is_edited: bool,
    /// Something other than a pipeline's own runs has happened.
    pub is_disturbed: bool,
}

impl Wishes {
    /// A person has resumed the workspace, or has confirmed a plan in spite of a warning.
    pub(crate) fn carry_on(&mut self) {
        *self = Self { has_answered: true, is_disturbed: true, ..Self::default() };
    }
}

/// Judges the start of an apply.
pub(crate) fn of_apply(space: &Space, run: &Run) -> Option<&'static str> {
    let wishes = &space.wishes;
    let is_warned = run.seen.as_ref().is_some_and(|seen| !seen.is_empty());
    let releases = run.kind == Kind::Plain && space.code != Code::Old && !space.is_live;
    let is_shown = run.seen.is_some() || run.by != "signalbox" || space.code == Code::Reviewed;
    let faults = [
        (run.has_waited && run.seen.is_none(), "a plan that waited for a person is applied by itself"),
        (releases && !is_shown, "a resource is deleted unseen"),
        (releases && wishes.is_refused && !is_warned, "a refused release is applied"),
        (wishes.hotfix.is_some_and(|user| user != run.by) && !is_warned, "a hotfix is reverted"),
        (wishes.is_edited && run.kind != Kind::Repair && !is_warned, "an edit of the state is overrun"),
    ];
    faults.into_iter().find_map(|(happens, fault)| happens.then_some(fault))
}

/// Judges a plan that is not auto-applied.
pub(crate) fn of_wait(space: &Space, run: &Run) -> Option<&'static str> {
    (run.is_auto && run.by == "ci" && !space.wishes.is_disturbed).then_some("a pipeline needs a person")
}
