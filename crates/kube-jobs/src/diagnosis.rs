//! Derives a Job's state from the status of its pods, without I/O.

use k8s_openapi::api::batch::v1::Job;
use k8s_openapi::api::core::v1::{Pod, PodStatus};

/// The name of the agent's container.
pub(crate) const CONTAINER: &str = "agent";
const MAX_MESSAGE_CHARS: usize = 1000;

/// The state of a Job, with a message about its pod.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Diagnosis {
    /// The agent is running.
    Running,
    /// The agent may still start.
    Pending(String),
    /// The pod exited for a reason that a retry would not fix.
    Failed(String),
    /// The cluster removed the pod, so another one may succeed.
    Disrupted(String),
    /// The Job controller has not created the pod.
    NoPod,
}

/// Sanitizes a cluster message and truncates it to one line.
pub(crate) fn one_line(message: &str) -> String {
    let words = message.split(|c: char| c.is_whitespace() || c.is_control()).filter(|word| !word.is_empty());
    let line = words.collect::<Vec<_>>().join(" ");
    let length = line.chars().count();
    if length <= MAX_MESSAGE_CHARS {
        return line;
    }
    // Keep the end too, because a container's log ends with its error.
    let start: String = line.chars().take(MAX_MESSAGE_CHARS / 2).collect();
    let end: String = line.chars().skip(length - MAX_MESSAGE_CHARS / 2).collect();
    format!("{start} … {end}")
}

fn detailed(what: &str, reason: &Option<String>, message: &Option<String>) -> String {
    let details = [reason, message].into_iter().flatten().map(|text| one_line(text));
    details.filter(|text| !text.is_empty()).fold(what.to_owned(), |all, text| format!("{all}: {text}"))
}

/// Diagnoses a Job from its healthiest pod.
pub(crate) fn diagnose(job: &Job, pods: &[Pod]) -> Diagnosis {
    let is_own = |pod: &&Pod| {
        pod.metadata
            .owner_references
            .iter()
            .flatten()
            .any(|owner| Some(&owner.uid) == job.metadata.uid.as_ref())
    };
    pods.iter().filter(is_own).map(of_pod).min().unwrap_or_else(|| {
        let mut conditions = job.status.iter().flat_map(|status| status.conditions.iter().flatten());
        if conditions.any(|one| one.status == "True" && ["Failed", "Complete"].contains(&one.type_.as_str()))
        {
            Diagnosis::Disrupted("the pod was deleted".to_owned())
        } else {
            Diagnosis::NoPod
        }
    })
}

fn of_pod(pod: &Pod) -> Diagnosis {
    let empty = PodStatus::default();
    let status = pod.status.as_ref().unwrap_or(&empty);
    let condition = |kind: &str, value: &str| {
        status.conditions.iter().flatten().find(|one| one.type_ == kind && one.status == value)
    };
    let containers =
        [&status.init_container_statuses, &status.container_statuses].into_iter().flatten().flatten();
    let states: Vec<_> =
        containers.filter_map(|one| Some((one.name.as_str(), one.state.as_ref()?))).collect();
    let is_over = matches!(status.phase.as_deref(), Some("Failed" | "Succeeded"));
    if !is_over && states.iter().any(|(name, state)| *name == CONTAINER && state.running.is_some()) {
        return Diagnosis::Running;
    }
    if let Some(target) = condition("DisruptionTarget", "True") {
        return Diagnosis::Disrupted(detailed("the pod was evicted", &target.reason, &target.message));
    }
    if pod.metadata.deletion_timestamp.is_some() {
        return Diagnosis::Disrupted("the pod was deleted".to_owned());
    }
    if let Some(diagnosis) = ended_by_kubelet(status).filter(|_| is_over) {
        return diagnosis;
    }
    let ended = states.iter().filter_map(|(name, state)| Some((*name, state.terminated.as_ref()?)));
    let ended = ended.filter(|(name, end)| *name == CONTAINER || is_over && end.exit_code != 0);
    if let Some((name, end)) = ended.min_by_key(|(name, _)| *name != CONTAINER) {
        let what = format!("the container {name} exited with status {}", end.exit_code);
        return Diagnosis::Failed(detailed(&what, &end.reason, &end.message));
    }
    if is_over {
        return Diagnosis::Failed(detailed("the pod ended", &status.reason, &status.message));
    }
    let mut waiting = states.iter().filter_map(|(name, state)| Some((name, state.waiting.as_ref()?)));
    Diagnosis::Pending(if let Some(unscheduled) = condition("PodScheduled", "False") {
        detailed("the pod cannot be scheduled", &unscheduled.reason, &unscheduled.message)
    } else if let Some((name, wait)) =
        waiting.find(|(_, wait)| wait.reason.as_deref() != Some("PodInitializing"))
    {
        detailed(&format!("the container {name} is waiting"), &wait.reason, &wait.message)
    } else {
        "the pod is pending".to_owned()
    })
}

/// The kubelet sets no condition when it rejects a pod, or evicts one for exceeding its own storage limit.
fn ended_by_kubelet(status: &PodStatus) -> Option<Diagnosis> {
    let (reason, message) = (status.reason.as_deref()?, &status.message);
    let is_rejected = message.as_ref().is_some_and(|text| text.starts_with("Pod was rejected"));
    if is_rejected || reason.starts_with("OutOf") {
        return Some(Diagnosis::Disrupted(detailed("the node rejected the pod", &status.reason, message)));
    }
    (reason == "Evicted").then(|| Diagnosis::Failed(detailed("the pod was evicted", &None, message)))
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, from_value, json};

    use super::Diagnosis::{Disrupted, Failed, NoPod, Pending, Running};
    use super::*;

    fn job(status: &Value) -> Job {
        from_value(json!({ "metadata": { "uid": "own" }, "status": status })).unwrap()
    }

    fn pod(owner: &str, status: &Value) -> Pod {
        from_value(json!({ "metadata": { "ownerReferences": [{ "uid": owner }] }, "status": status }))
            .unwrap()
    }

    fn agent(phase: &str, state: &Value) -> Value {
        json!({ "phase": phase, "containerStatuses": [{ "name": "agent", "state": state }] })
    }

    #[test]
    fn diagnoses_each_pod_status() {
        let condition =
            |kind, value| json!({ "conditions": [{ "type": kind, "status": value, "message": "a\nb" }] });
        let mut failed_init = agent("Failed", &json!({ "waiting": { "reason": "PodInitializing" } }));
        failed_init["initContainerStatuses"] =
            json!([{ "name": "init", "state": { "terminated": { "exitCode": 1 } } }]);
        let ended = |reason, message| {
            let mut status = agent("Failed", &json!({ "terminated": { "exitCode": 137 } }));
            (status["reason"], status["message"]) = (json!(reason), json!(message));
            status
        };
        for (status, expected) in [
            (json!({}), Pending("the pod is pending".into())),
            (condition("PodScheduled", "False"), Pending("the pod cannot be scheduled: a b".into())),
            (condition("DisruptionTarget", "True"), Disrupted("the pod was evicted: a b".into())),
            (
                agent("Pending", &json!({ "waiting": { "reason": "ImagePullBackOff" } })),
                Pending("the container agent is waiting: ImagePullBackOff".into()),
            ),
            (agent("Running", &json!({ "running": {} })), Running),
            // A sidecar keeps the pod running.
            (
                agent("Running", &json!({ "terminated": { "exitCode": 137, "reason": "OOMKilled" } })),
                Failed("the container agent exited with status 137: OOMKilled".into()),
            ),
            (failed_init, Failed("the container init exited with status 1".into())),
            (json!({ "phase": "Failed", "reason": "Other" }), Failed("the pod ended: Other".into())),
            (ended("OutOfcpu", ""), Disrupted("the node rejected the pod: OutOfcpu".into())),
            (
                ended("Evicted", "Pod was rejected: DiskPressure"),
                Disrupted("the node rejected the pod: Evicted: Pod was rejected: DiskPressure".into()),
            ),
            (ended("Evicted", "over 1Gi"), Failed("the pod was evicted: over 1Gi".into())),
        ] {
            assert_eq!(diagnose(&job(&json!({})), &[pod("own", &status)]), expected);
        }
    }

    #[test]
    fn ignores_foreign_pods_and_prefers_running() {
        let (running, failed) = (agent("Running", &json!({ "running": {} })), json!({ "phase": "Failed" }));
        let (open, over) =
            (job(&json!({})), job(&json!({ "conditions": [{ "type": "Failed", "status": "True" }] })));
        assert_eq!(diagnose(&open, &[pod("other", &running)]), NoPod);
        assert_eq!(diagnose(&over, &[pod("own", &failed), pod("own", &running)]), Running);
        assert_eq!(diagnose(&over, &[]), Disrupted("the pod was deleted".into()));
    }

    #[test]
    fn truncation_keeps_start_and_end() {
        let line = one_line(&format!("start\x1b{}\nend", "é".repeat(5000)));
        assert!(line.starts_with("start é") && line.ends_with("é end") && line.chars().count() < 1010);
    }
}
