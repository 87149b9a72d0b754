//! Builds a Job and its Secret from the operator's pod template, without I/O.

use std::collections::BTreeMap;
use std::time::Duration;

use k8s_openapi::api::core::v1::{PodTemplateSpec, Secret};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::{ObjectMeta, OwnerReference};
use runner::protocol::Ticket;
use serde_json::{Value, json};

use crate::diagnosis::CONTAINER;

/// The label that holds [`engine::JobSigner::pool_identity`], so that installations can share a namespace.
pub(crate) const POOL_LABEL: &str = "signalbox/pool";
/// The label that holds the [`Ticket`].
pub(crate) const JOB_LABEL: &str = "signalbox/job";

const DATA_DIR: &str = "/var/lib/signalbox-agent";
const TOKEN_VARIABLE: &str = "SIGNALBOX_AGENT_TOKEN";
const OWN_OPTIONS: [&str; 6] =
    ["--address", "--data-dir", "--single-job", "--slots", "--token", "--token-file"];
/// The part of a pod's grace period that is reserved for uploading the result: a third, but at most this.
const UPLOAD_SECONDS: u64 = 60;
const MIN_GRACE_SECONDS: i64 = 15;
/// The TTL of finished Jobs. It cleans up those that the daemon no longer tracks, such as a removed pool's.
const FINISHED_TTL_SECONDS: u64 = 24 * 3600;

/// The per-Job parameters of a manifest.
pub(crate) struct Launch<'a> {
    /// The value of [`POOL_LABEL`].
    pub(crate) pool: &'a str,
    pub(crate) ticket: Ticket,
    /// See [`engine::PoolJob::platform`].
    pub(crate) platform: Option<&'a str>,
    pub(crate) address: &'a str,
    pub(crate) pass_env: &'a [String],
    pub(crate) cancel_grace: Duration,
}

/// A pod template whose known fields have the right types.
#[derive(Debug)]
pub(crate) struct Template {
    pod: Value,
    /// The index of the agent's container.
    agent: usize,
}

/// The name of both the Job and its Secret.
pub(crate) fn name(ticket: Ticket) -> String {
    format!("{}-{}-{}", ticket.run, ticket.stage, ticket.epoch).to_ascii_lowercase()
}

fn labels(pool: &str, ticket: Ticket) -> BTreeMap<String, String> {
    [("app.kubernetes.io/managed-by", "signalbox"), (POOL_LABEL, pool), (JOB_LABEL, &ticket.to_string())]
        .map(|(name, value)| (name.to_owned(), value.to_owned()))
        .into()
}

/// Builds the token Secret. The Job owns it, so they are deleted together.
pub(crate) fn secret(pool: &str, ticket: Ticket, job_uid: &str, token: &str) -> Secret {
    let owner = OwnerReference {
        api_version: "batch/v1".to_owned(),
        kind: "Job".to_owned(),
        name: name(ticket),
        uid: job_uid.to_owned(),
        ..OwnerReference::default()
    };
    Secret {
        metadata: ObjectMeta {
            name: Some(name(ticket)),
            labels: Some(labels(pool, ticket)),
            owner_references: Some(vec![owner]),
            ..ObjectMeta::default()
        },
        immutable: Some(true),
        string_data: Some([("token".to_owned(), token.to_owned())].into()),
        ..Secret::default()
    }
}

fn items(list: &Value) -> &[Value] {
    list.as_array().map_or(&[], Vec::as_slice)
}

fn append(list: &mut Value, item: Value) {
    *list = items(list).iter().cloned().chain([item]).collect();
}

fn default(field: &mut Value, value: impl Into<Value>) {
    if field.is_null() {
        *field = value.into();
    }
}

impl Template {
    /// Parses and validates a YAML pod template. The error states the problem and the fix.
    pub(crate) fn parse(text: &str) -> Result<Self, String> {
        let pod: Value = yaml_serde::from_str(text).map_err(|error| format!("invalid YAML: {error}"))?;
        let typed: PodTemplateSpec =
            serde_path_to_error::deserialize(&pod).map_err(|error| format!("not a pod template: {error}"))?;
        for (object, allowed) in [(&pod, ["metadata", "spec"]), (&pod["metadata"], ["labels", "annotations"])]
        {
            let mut keys = object.as_object().into_iter().flat_map(|object| object.keys());
            if let Some(key) = keys.find(|key| !allowed.contains(&key.as_str())) {
                return Err(format!(
                    "remove {key:?}; a template has only metadata.labels, metadata.annotations and spec"
                ));
            }
        }
        let spec = typed.spec.unwrap_or_default();
        let Some((agent, container)) =
            spec.containers.iter().enumerate().find(|(_, one)| one.name == CONTAINER)
        else {
            return Err(format!("no container is named {CONTAINER:?}; add one with the Signalbox image"));
        };
        if [&spec.restart_policy, &container.restart_policy]
            .into_iter()
            .flatten()
            .any(|policy| policy != "Never")
        {
            return Err("restartPolicy must be Never; remove it".to_owned());
        }
        if spec.termination_grace_period_seconds.is_some_and(|seconds| seconds < MIN_GRACE_SECONDS) {
            return Err(format!(
                "terminationGracePeriodSeconds is too short to upload a state; set at least {MIN_GRACE_SECONDS}, or remove it"
            ));
        }
        let options = container.args.iter().flatten().filter_map(|argument| argument.split('=').next());
        let variables = container.env.iter().flatten().map(|variable| variable.name.as_str());
        match options.chain(variables).find(|name| OWN_OPTIONS.contains(name) || *name == TOKEN_VARIABLE) {
            Some(name) => {
                Err(format!("the daemon controls {name}; remove it from the container {CONTAINER:?}"))
            }
            None => Ok(Self { pod, agent }),
        }
    }

    pub(crate) fn job(&self, launch: &Launch<'_>) -> Value {
        let (name, labels) = (name(launch.ticket), labels(launch.pool, launch.ticket));
        let mut pod = self.pod.clone();
        for (label, value) in &labels {
            pod["metadata"]["labels"][label] = value.as_str().into();
        }
        let spec = &mut pod["spec"];
        spec["restartPolicy"] = "Never".into();
        default(&mut spec["automountServiceAccountToken"], false);
        default(&mut spec["enableServiceLinks"], false);
        let grace = spec["terminationGracePeriodSeconds"].as_u64();
        let grace = grace.unwrap_or(launch.cancel_grace.as_secs().saturating_add(UPLOAD_SECONDS));
        spec["terminationGracePeriodSeconds"] = grace.into();
        match launch.platform {
            Some("linux_x86_64") => default(&mut spec["nodeSelector"]["kubernetes.io/arch"], "amd64"),
            Some("linux_aarch64") => default(&mut spec["nodeSelector"]["kubernetes.io/arch"], "arm64"),
            _ => {}
        }

        let agent = &mut spec["containers"][self.agent];
        let to_stop = (grace - UPLOAD_SECONDS.min(grace / 3)).to_string();
        let own = ["agent", "--single-job", &to_stop, "--address", launch.address, "--data-dir", DATA_DIR];
        let passed = launch.pass_env.iter().flat_map(|pattern| ["--pass-env", pattern]);
        agent["args"] = own
            .into_iter()
            .chain(passed)
            .map(Value::from)
            .chain(items(&agent["args"]).iter().cloned())
            .collect();
        let token = json!({ "secretKeyRef": { "name": name, "key": "token" } });
        append(&mut agent["env"], json!({ "name": TOKEN_VARIABLE, "valueFrom": token }));
        // Lets the run show the last log lines of a failed agent.
        default(&mut agent["terminationMessagePolicy"], "FallbackToLogsOnError");
        if items(&agent["volumeMounts"]).iter().all(|mount| mount["mountPath"] != DATA_DIR) {
            append(&mut agent["volumeMounts"], json!({ "name": "signalbox-data", "mountPath": DATA_DIR }));
            append(&mut spec["volumes"], json!({ "name": "signalbox-data", "emptyDir": {} }));
        }
        json!({
            "apiVersion": "batch/v1",
            "kind": "Job",
            "metadata": { "name": name, "labels": labels },
            "spec": {
                "backoffLimit": 0,
                "podReplacementPolicy": "Failed",
                "ttlSecondsAfterFinished": FINISHED_TTL_SECONDS,
                "template": pod,
            },
        })
    }
}

#[cfg(test)]
mod tests {
    use lifecycle::Stage;
    use lifecycle::id::RunId;

    use super::*;

    fn ticket() -> Ticket {
        Ticket { run: RunId::from_entropy([0xab; 16]), stage: Stage::Apply, epoch: u32::MAX }
    }

    fn job(template: &str, platform: Option<&str>) -> Value {
        let cancel_grace = Duration::from_secs(300);
        let launch = Launch {
            pool: "p",
            ticket: ticket(),
            platform,
            address: "http://daemon",
            pass_env: &[],
            cancel_grace,
        };
        Template::parse(template).unwrap().job(&launch)
    }

    #[test]
    fn job_runs_single_agent_with_secret_token() {
        let job = job("spec: { containers: [{ name: agent, image: i }] }", None);
        let (name, pod) = (name(ticket()), &job["spec"]["template"]["spec"]);
        assert!(name.len() <= 63 && name == name.to_lowercase() && job["metadata"]["name"] == name);
        assert_eq!(job["spec"]["backoffLimit"], 0);
        assert_eq!(pod["restartPolicy"], "Never");
        assert_eq!(pod["automountServiceAccountToken"], false);
        assert_eq!(pod["terminationGracePeriodSeconds"], 360);
        let agent = &pod["containers"][0];
        assert_eq!(
            agent["args"],
            json!(["agent", "--single-job", "300", "--address", "http://daemon", "--data-dir", DATA_DIR])
        );
        assert_eq!(agent["env"][0]["valueFrom"]["secretKeyRef"]["name"], name);
        assert_eq!(agent["volumeMounts"][0]["name"], pod["volumes"][0]["name"]);
        let secret = secret("p", ticket(), "uid", "token").metadata;
        assert_eq!((secret.name, &*secret.owner_references.unwrap()[0].uid), (Some(name), "uid"));
    }

    #[test]
    fn template_fields_are_preserved() {
        let template = "
metadata: { labels: { team: a, signalbox/pool: other } }
spec:
  terminationGracePeriodSeconds: 30
  futureField: 1
  containers:
    - name: proxy
    - name: agent
      args: [--isolation, required]
      resources: { requests: { cpu: 0.5, memory: 1024 } }
      env: [{ name: A, value: b }]
      volumeMounts: [{ name: own, mountPath: /var/lib/signalbox-agent }]
";
        let pod = &job(template, Some("linux_aarch64"))["spec"]["template"];
        let (labels, spec) = (&pod["metadata"]["labels"], &pod["spec"]);
        assert!(labels["team"] == "a" && labels[POOL_LABEL] == "p", "{labels}");
        assert!(spec["futureField"] == 1 && spec["volumes"].is_null(), "{spec}");
        assert_eq!(spec["nodeSelector"], json!({ "kubernetes.io/arch": "arm64" }));
        assert_eq!(spec["containers"][0], json!({ "name": "proxy" }));
        let agent = &spec["containers"][1];
        assert!(
            agent["args"][2] == "20" && agent["args"][8] == "required" && agent["env"][0]["name"] == "A",
            "{agent}"
        );
    }

    #[test]
    fn rejects_invalid_templates() {
        for (template, expected) in [
            ("", "not a pod template"),
            ("[]", "not a pod template"),
            ("spec: [", "invalid YAML"),
            ("spec: { containers: 1 }", "not a pod template: spec.containers"),
            ("metadata: { labels: [] }", "not a pod template"),
            ("kind: Pod", "remove \"kind\""),
            ("metadata: { namespace: a }", "remove \"namespace\""),
            ("spec: { containers: [{ name: main }] }", "no container is named"),
            ("spec: { restartPolicy: OnFailure, containers: [{ name: agent }] }", "restartPolicy"),
            ("spec: { terminationGracePeriodSeconds: 0, containers: [{ name: agent }] }", "too short"),
            ("spec: { containers: [{ name: agent, args: [--data-dir=/a] }] }", "--data-dir"),
            (
                "spec: { containers: [{ name: agent, env: [{ name: SIGNALBOX_AGENT_TOKEN }] }] }",
                TOKEN_VARIABLE,
            ),
        ] {
            let error = Template::parse(template).unwrap_err();
            assert!(error.contains(expected), "{template}: {error}");
        }
    }

    #[test]
    fn bundled_template_parses_with_any_line_ending() {
        let text = include_str!("../../../config/kubernetes/pod-template.yaml");
        assert_eq!(job(text, None), job(&text.replace('\n', "\r\n"), None));
    }
}
