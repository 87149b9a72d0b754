//! A user's request to confirm a plan or to override an obstacle.

use lifecycle::id::RunId;
use lifecycle::obstacle::Obstacle;

use crate::Refusal;
use crate::request::check_text;

/// What a user asks for.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Wanted<'a> {
    /// To confirm the plan.
    Confirmation,
    /// To confirm the plan, if it is unchanged since a review.
    Selection(Selected<'a>),
    /// To lift an obstacle through the route that exists for it alone.
    Lift(Routed),
    /// To lift the obstacles with these codes, if each has one of these tokens, or none are given.
    Codes(&'a [String], Option<&'a [String]>),
}

/// An obstacle that has a route of its own.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Routed {
    Queue,
    Freezes,
    Policies,
}

impl From<Routed> for Obstacle {
    fn from(routed: Routed) -> Self {
        match routed {
            Routed::Queue => Self::Queue,
            Routed::Freezes => Self::Freezes,
            Routed::Policies => Self::Policies,
        }
    }
}

impl Wanted<'_> {
    /// Whether the request holds only if its effect is the one that the user was shown.
    pub(super) const fn names_effect(self) -> bool {
        matches!(self, Self::Selection(Selected { applies: Some(_), .. }) | Self::Codes(_, Some(_)))
    }
}

/// A user's decision about a run.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Request<'a> {
    pub(crate) wanted: Wanted<'a>,
    pub(crate) comment: Option<&'a str>,
    /// The reason for an override, if its route requires one.
    pub(crate) reason: Option<&'a str>,
}

/// A plan to confirm.
#[derive(Debug, Clone, Copy)]
pub struct Selected<'a> {
    /// The run to confirm.
    pub run: RunId,
    /// The [`crate::ReviewStatus::token`] that the user was shown.
    pub token: &'a str,
    /// Whether the user was told that the confirmation starts the apply, if they were told either.
    pub applies: Option<bool>,
    /// Whether the user selected this plan individually, which destructive plans and warnings require.
    pub is_explicit: bool,
}

pub(super) fn check_reason(pointer: &'static str, reason: &str) -> Result<(), Refusal> {
    check_text(pointer, reason)?;
    match reason.trim() {
        "" => Err(Refusal::Invalid { pointer, detail: "an override needs a reason".to_owned() }),
        _ => Ok(()),
    }
}
