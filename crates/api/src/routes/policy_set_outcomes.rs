//! The outcome of each policy set for a run (docs/reference/api.md, "Policy evaluations").

use std::collections::BTreeMap;

use lifecycle::id::{self, TaskStageId};
use policy::{PolicyReport, SetReport};
use store::{PolicyKind, PolicySet, Run, Workspace};
use wire::{EvaluatedPolicy, One, PolicyEvaluation, PolicySetOutcomeAttributes};

use super::policy_checks::report;
use crate::document::policy_evaluation::{evaluation, evaluation_id, kind_of, outcome};
use crate::jsonapi::{ApiError, Parameter, Result, paginate};
use crate::operation::{Action, AuthorizedRequest, OnRun, OnRunPart, Operation, Page, get};
use crate::reader::Reader;

const FILTERS: [Parameter; 2] = [
    Parameter::new(
        "filter[0][status]",
        "passed, failed or errored. A policy is listed if it matches all the filters with one index.",
    ),
    Parameter::new("filter[0][enforcement_level]", "advisory, mandatory, soft-mandatory or hard-mandatory."),
];

pub(super) fn operations() -> Vec<Operation> {
    vec![
        get("/api/v2/policy-evaluations/{policy_evaluation}/policy-set-outcomes", Action::Read)
            .summary("Lists the outcome of each policy set of an evaluation.")
            .parameters(&FILTERS)
            .to(list),
        get("/api/v2/policy-set-outcomes/{policy_set_outcome}", Action::Read)
            .summary("Reads the outcome of a policy set.")
            .to(read),
    ]
}

impl Reader {
    /// Returns the report of each policy set. Empty until the check has ended.
    async fn reported(&self, run: &Run) -> Result<Vec<SetReport>> {
        match report::<PolicyReport>(&self.api, run).await? {
            Some(report) => Ok(report.sets),
            // Zero counts would wrongly suggest that no policy failed.
            None if run.policy.is_some() => {
                Err(ApiError::not_found(format_args!("the report of {}", run.id.policy_check().described())))
            }
            None => Ok(Vec::new()),
        }
    }

    /// Returns the distinct kinds of the reported sets or, without a report, of the sets that currently apply.
    async fn kinds(&self, reported: &[SetReport], workspace: &Workspace) -> Result<Vec<PolicyKind>> {
        let mut kinds: Vec<_> = reported.iter().map(|set| kind_of(set.engine)).collect();
        if kinds.is_empty() {
            let authorizer = &self.user.authorizer;
            kinds.extend(authorizer.policy_sets_of(workspace).filter_map(|set| {
                Some(kind_of(policy::detect_engine(set.directory()?, &set.policies_path)))
            }));
            for set in authorizer.policy_sets_of_api(workspace) {
                kinds.push(self.api.store().object::<PolicySet>(set).await?.data.kind);
            }
        }
        kinds.sort_by_key(|kind| kind.as_str());
        kinds.dedup();
        Ok(kinds)
    }

    /// The evaluations of a run that has a policy check.
    pub(super) async fn policy_evaluations(
        &self,
        run: &Run,
        workspace: &Workspace,
        stage: TaskStageId,
    ) -> Result<Vec<PolicyEvaluation>> {
        let reported = self.reported(run).await?;
        let kinds = self.kinds(&reported, workspace).await?;
        Ok(kinds.into_iter().map(|kind| evaluation(run, stage, kind, &reported)).collect())
    }
}

fn matches_filter(policy: &EvaluatedPolicy, filter: &BTreeMap<&str, &str>) -> bool {
    filter.iter().all(|(part, wanted)| match *part {
        "status" => policy.status == *wanted,
        // The spelling differs between go-tfe and the HCP Terraform docs.
        "enforcement_level" | "enforcementLevel" => policy.enforcement_level == *wanted,
        _ => true,
    })
}

async fn list(
    on: OnRunPart<id::PolicyEvaluation>,
    request: AuthorizedRequest,
) -> Result<Page<PolicySetOutcomeAttributes>> {
    let OnRun { reader, run, workspace, .. } = &on.of;
    let reported = reader.reported(run).await?;
    let kind =
        reader.kinds(&reported, workspace).await?.into_iter().find(|kind| evaluation_id(run, *kind) == on.id);
    let kind = kind.ok_or_else(|| on.not_found())?;
    let sets = reported.iter().enumerate().filter(|(_, set)| kind_of(set.engine) == kind);
    let mut outcomes: Vec<_> = sets.map(|(place, set)| outcome(run, place, set)).collect();
    let filters: Vec<_> = request.query.numbered("filter").collect();
    if !filters.is_empty() {
        outcomes.retain_mut(|set| {
            let PolicySetOutcomeAttributes { outcomes, error, .. } = &mut set.attributes;
            outcomes.retain(|policy| filters.iter().any(|filter| matches_filter(policy, filter)));
            // A set that failed to load is never filtered out.
            !outcomes.is_empty() || error.is_some()
        });
    }
    let cut = paginate(request.page, outcomes);
    Ok(request.paged(cut.total, cut.items))
}

async fn read(
    on: OnRunPart<id::PolicySetOutcome>,
    _: AuthorizedRequest,
) -> Result<One<PolicySetOutcomeAttributes>> {
    let reported = on.of.reader.reported(&on.of.run).await?;
    let mut outcomes = reported.iter().enumerate().map(|(place, set)| outcome(&on.of.run, place, set));
    Ok(outcomes.find(|one| one.id == on.id).ok_or_else(|| on.not_found())?.into())
}
