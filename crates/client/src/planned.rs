//! Fetches everything that a reviewer reads about one plan.

use review::edits::Edits;
use review::{Filter, Review};

use crate::{Client, ClientError, Run};

/// What a reviewer can read about a run's plan.
#[derive(Debug, Clone, PartialEq)]
pub enum Planned {
    /// The run has no plan.
    Nothing,
    /// The plan's summary and its edits.
    Reviewed(Box<Review>, Edits),
    /// The daemon cannot build a review of the plan. Show the plan's log instead.
    Unreviewable,
}

impl Planned {
    /// The summary and the edits, as far as there are any.
    pub fn into_parts(self) -> (Option<Review>, Option<Edits>) {
        match self {
            Self::Reviewed(review, edits) => (Some(*review), Some(edits)),
            Self::Nothing | Self::Unreviewable => (None, None),
        }
    }
}

impl Client {
    /// Fetches the review of a run's plan, with the edits that `filter` selects.
    pub async fn planned(&self, run: &Run, filter: &Filter) -> Result<Planned, ClientError> {
        // A plan that has ended since the run was read does not belong with it.
        if run.plan_counts().is_none() {
            return Ok(Planned::Nothing);
        }
        let run_id = &run.id;
        let fetch = async {
            let Some(review) = self.review(run_id).await? else { return Ok(Planned::Nothing) };
            let Some(edits) = self.edits(run_id, filter).await? else { return Ok(Planned::Nothing) };
            Ok(Planned::Reviewed(Box::new(review), edits))
        };
        match fetch.await {
            Err(ClientError::Server { status: 500, .. }) => Ok(Planned::Unreviewable),
            fetched => fetched,
        }
    }
}
