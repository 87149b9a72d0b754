//! What happens next to a run.

use engine::PullRequestOverride;
use lifecycle::next_step::{Audience, NextStep, Situation};

use crate::document::next_step::situation;
use crate::jsonapi::Result;
use crate::operation::{AuthorizedRequest, OnRun, Plain};

pub(super) async fn show(
    OnRun { reader, run, workspace, .. }: OnRun,
    _: AuthorizedRequest,
) -> Result<Plain<NextStep>> {
    let readiness = reader.readiness(&run, &workspace).await?;
    // The plan of a pull request has ended, but an override still lets it be merged.
    let situation = match reader.api.engine().pull_request_override(&run).await? {
        Some(PullRequestOverride::Possible) => Situation::NeedsOverride,
        _ if run.facts.on_agent => situation(&run, &readiness, &reader.api.engine().deserted_pools().await?),
        _ => situation(&run, &readiness, &[]),
    };
    let user = &reader.user;
    let permitted = |action| user.authorizer.permitted_users(&workspace, action);
    let audience = Audience { name: &user.name, access: user.access(&workspace), permitted: &permitted };
    Ok(Plain(NextStep::of(run.state, situation, &readiness, audience)))
}
