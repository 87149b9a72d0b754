//! The results of drift checks.

use lifecycle::id::{AssessmentId, WorkspaceId};
use watcher::Assessment;
use wire::{
    AssessmentAttributes, AssessmentRelationships, Drift, DriftStatus, Identifier, Relationship,
    RunAttributes, WorkspaceAttributes,
};

pub(crate) const fn id(assessment: &Assessment) -> AssessmentId {
    assessment.run.sibling()
}

pub(crate) fn resource(workspace: WorkspaceId, assessment: &Assessment) -> wire::Assessment {
    let findings = assessment.result.as_ref().ok();
    let attributes = AssessmentAttributes {
        succeeded: findings.is_some(),
        error_msg: assessment.result.as_ref().err().cloned(),
        drifted: findings.map(|findings| findings.drifted > 0),
        resources_drifted: findings.map(|findings| findings.drifted),
        all_checks_succeeded: findings.map(|findings| findings.checks_failed == 0),
        checks_failed: findings.map(|findings| findings.checks_failed),
        created_at: assessment.at,
        findings: findings.cloned(),
    };
    let relationships = AssessmentRelationships {
        workspace: Relationship::one::<WorkspaceAttributes>(workspace),
        source: Relationship::optional(assessment.checked_by().map(Identifier::of::<RunAttributes>)),
    };
    let path = format!("/api/v2/assessment-results/{}", id(assessment));
    wire::Assessment::new(id(assessment), attributes)
        .related(relationships)
        .link("json-output", format!("{path}/json-output"))
        .link("self", path)
}

/// Builds the drift status of a workspace with drift detection enabled.
pub(crate) fn drift(assessment: Option<&Assessment>) -> Drift {
    Drift {
        status: DriftStatus::of(assessment.and_then(|assessment| assessment.result.as_ref().ok())),
        checked_at: assessment.map(|assessment| assessment.at),
        run: assessment.and_then(Assessment::checked_by).map(|run| run.to_string()),
    }
}
