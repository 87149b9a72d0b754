//! State versions and their outputs.

use std::str::FromStr;

use lifecycle::Backing;
use lifecycle::id::{StateResourceId, StateVersionId};
use store::{Digest, StateOutput, StateUpload, StateVersion};
use wire::{
    Counts, Identifier, Relationship, ResourceBlock, RunAttributes, StateContents, StateOutputAttributes,
    StateResourceAttributes, StateVersionAttributes, StateVersionRelationships, WorkspaceAttributes,
    WorkspaceOutputAttributes,
};

use super::user::{self, entropy};
use crate::jsonapi::Identity;

/// An output's ID: its state version and a digest of its name, so that it resolves without a stored record.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct OutputId {
    pub(crate) state_version: StateVersionId,
    name: String,
}

const PREFIX: &str = "wsout-";

impl OutputId {
    pub(crate) fn of(state_version: StateVersionId, output: &str) -> Self {
        let digest = Digest::of(output.as_bytes()).to_string();
        Self { state_version, name: digest.chars().take(16).collect() }
    }

    /// Describes the output for error messages.
    pub(crate) fn described(&self) -> String {
        format!("{} {self}", Self::NAME)
    }

    pub(crate) fn matches(&self, output: &StateOutput) -> bool {
        *self == Self::of(self.state_version, &output.name)
    }
}

impl Identity for OutputId {
    const NAME: &'static str = "state version output";
}

impl std::fmt::Display for OutputId {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let state_version = self.state_version.to_string();
        write!(f, "{PREFIX}{}-{}", state_version.trim_start_matches("sv-"), self.name)
    }
}

/// The error returned when parsing an [`OutputId`] fails.
#[derive(Debug)]
pub(crate) struct InvalidOutputId;

impl FromStr for OutputId {
    type Err = InvalidOutputId;

    fn from_str(text: &str) -> Result<Self, InvalidOutputId> {
        let (suffix, name) =
            text.strip_prefix(PREFIX).and_then(|rest| rest.split_once('-')).ok_or(InvalidOutputId)?;
        let state_version = format!("sv-{suffix}").parse().map_err(|_| InvalidOutputId)?;
        Ok(Self { state_version, name: name.to_owned() })
    }
}

/// Builds the state version resource. `outputs` holds the output names, if loaded.
pub(crate) fn resource(
    version: &StateVersion,
    outputs: Option<&[String]>,
    download_url: &str,
    json_download_url: Option<String>,
) -> wire::StateVersion {
    let path = format!("/api/v2/state-versions/{}", version.id);
    let attributes = StateVersionAttributes {
        created_at: version.created_at,
        serial: version.meta.serial,
        lineage: version.meta.lineage.clone(),
        size: version.size,
        state_version: 4,
        status: if version.backing == Backing::Available { "finalized" } else { "discarded" }.into(),
        terraform_version: version.meta.terraform_version.clone(),
        intermediate: false,
        resources_processed: true,
        hosted_state_download_url: Some(download_url.to_owned()),
        hosted_state_upload_url: None,
        hosted_json_state_download_url: json_download_url,
        hosted_json_state_upload_url: None,
        vcs_commit_sha: None,
        vcs_commit_url: None,
        contents: StateContents::default(),
    };
    let identifier =
        |output: &String| Identifier::of::<StateOutputAttributes>(OutputId::of(version.id, output));
    let outputs = outputs.map(|outputs| Relationship::many(outputs.iter().map(identifier).collect()));
    wire::StateVersion::new(version.id, attributes)
        .related(StateVersionRelationships {
            workspace: Relationship::one::<WorkspaceAttributes>(version.workspace),
            run: Relationship::optional(version.run.map(Identifier::of::<RunAttributes>)),
            created_by: Relationship::optional(Some(user::identifier(&version.created_by))),
            outputs: outputs.unwrap_or_default().and_related(format!("{path}/outputs")),
        })
        .link("self", path)
        .link("download", download_url)
}

/// Builds the resource for a pending state version, with its raw and JSON upload URLs.
pub(crate) fn pending(
    upload: &StateUpload,
    (state_url, json_url): (Option<String>, Option<String>),
) -> wire::StateVersion {
    let path = format!("/api/v2/state-versions/{}", upload.id);
    let attributes = StateVersionAttributes {
        created_at: upload.created_at,
        serial: upload.serial.unwrap_or_default(),
        lineage: upload.lineage.clone().unwrap_or_default(),
        size: 0,
        state_version: 4,
        status: "pending".into(),
        terraform_version: String::new(),
        intermediate: false,
        resources_processed: false,
        hosted_state_download_url: None,
        hosted_state_upload_url: state_url,
        hosted_json_state_download_url: None,
        hosted_json_state_upload_url: json_url,
        vcs_commit_sha: None,
        vcs_commit_url: None,
        contents: StateContents::default(),
    };
    wire::StateVersion::new(upload.id, attributes)
        .related(StateVersionRelationships {
            workspace: Relationship::one::<WorkspaceAttributes>(upload.workspace),
            run: Relationship::optional(None),
            created_by: Relationship::optional(Some(user::identifier(&upload.created_by))),
            outputs: Relationship::default().and_related(format!("{path}/outputs")),
        })
        .link("self", path)
}

/// Counts a state's resources by block, module and provider.
pub(crate) fn contents(resources: &[store::StateResource]) -> StateContents {
    let mut blocks: Vec<ResourceBlock> = Vec::new();
    let (mut modules, mut providers) = (Counts::new(), Counts::new());
    for resource in resources {
        let kind =
            if resource.mode == "data" { format!("data.{}", resource.kind) } else { resource.kind.clone() };
        let module = if resource.module.is_empty() { "root" } else { &resource.module };
        *modules.entry(module.to_owned()).or_default().entry(kind.clone()).or_default() += 1;
        *providers.entry(resource.provider.clone()).or_default().entry(kind.clone()).or_default() += 1;
        // Instances of one block are adjacent.
        match blocks.last_mut() {
            Some(last) if last.name == resource.name && last.r#type == kind && last.module == module => {
                last.count += 1;
            }
            _ => blocks.push(ResourceBlock {
                name: resource.name.clone(),
                r#type: kind,
                count: 1,
                module: module.to_owned(),
                provider: resource.provider.clone(),
            }),
        }
    }
    StateContents { resources: Some(blocks), modules: Some(modules), providers: Some(providers) }
}

/// An output in a list: a sensitive value is `null`.
pub(crate) fn listed_output(version: StateVersionId, output: StateOutput) -> wire::StateOutput {
    let is_shown = !output.sensitive;
    with_value(version, output, is_shown)
}

/// Builds an output for inclusion in a workspace document. A sensitive value is `null`.
pub(crate) fn output_of_workspace(version: StateVersionId, output: StateOutput) -> wire::WorkspaceOutput {
    let output = listed_output(version, output);
    let attributes = WorkspaceOutputAttributes {
        name: output.attributes.name,
        sensitive: output.attributes.sensitive,
        output_type: output.attributes.r#type,
        value: output.attributes.value,
    };
    wire::WorkspaceOutput::new(output.id, attributes)
}

/// Converts a resource in the state. Its ID derives from its address.
pub(crate) fn resource_in(version: &StateVersion, resource: store::StateResource) -> wire::StateResource {
    let id = StateResourceId::from_entropy(entropy(
        "state-resource",
        &format!("{}/{}", version.workspace, resource.address),
    ));
    // The format is `provider["registry.terraform.io/hashicorp/aws"]`, optionally prefixed by a module.
    let provider = resource.provider.split('"').nth(1).unwrap_or(&resource.provider);
    let provider = provider.split_once('/').map_or(provider, |(_, provider)| provider);
    let attributes = StateResourceAttributes {
        provider: provider.to_owned(),
        address: resource.address,
        name: resource.name,
        created_at: version.created_at,
        updated_at: version.created_at,
        module: if resource.module.is_empty() { "root".to_owned() } else { resource.module },
        provider_type: resource.kind,
        modified_by_state_version_id: version.id.to_string(),
        name_index: resource.index,
    };
    wire::StateResource::new(id, attributes)
}

/// Builds an output that was requested by ID. Includes the value even if it is sensitive.
pub(crate) fn single_output(version: StateVersionId, output: StateOutput) -> wire::StateOutput {
    with_value(version, output, true)
}

/// Consumes `output` to avoid copying its value, which may be as large as the state.
fn with_value(version: StateVersionId, output: StateOutput, is_shown: bool) -> wire::StateOutput {
    let id = OutputId::of(version, &output.name);
    let path = format!("/api/v2/state-version-outputs/{id}");
    let attributes = StateOutputAttributes {
        sensitive: output.sensitive,
        r#type: output.type_name().into(),
        name: output.name,
        detailed_type: output.detailed_type,
        value: is_shown.then_some(output.value),
    };
    wire::StateOutput::new(id, attributes).link("self", path)
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};
    use store::StateMeta;

    use super::super::fixture;
    use super::*;

    fn version() -> StateVersion {
        StateVersion {
            id: StateVersionId::from_entropy([3; 16]),
            workspace: fixture::workspace().id,
            run: Some(fixture::run_id()),
            meta: StateMeta { serial: 4, lineage: "abc".into(), terraform_version: "1.11.4".into() },
            digest: Digest::of(b"state"),
            size: 181,
            created_at: fixture::at(5),
            created_by: "operator".into(),
            json: None,
            backing: Backing::Available,
        }
    }

    fn output(sensitive: bool) -> StateOutput {
        StateOutput {
            name: "password".into(),
            detailed_type: json!("string"),
            value: serde_json::value::to_raw_value("hunter2").unwrap(),
            sensitive,
        }
    }

    #[test]
    fn state_version_matches_snapshot() {
        let url = "https://signalbox.example/download";
        fixture::snapshot("state_version", &resource(&version(), Some(&["password".to_owned()]), url, None));
    }

    #[test]
    fn lists_omit_sensitive_output_values() {
        let value = |resource: wire::StateOutput| {
            serde_json::to_value(resource).unwrap()["attributes"]["value"].clone()
        };
        let id = version().id;
        assert_eq!(value(listed_output(id, output(true))), Value::Null);
        assert_eq!(value(listed_output(id, output(false))), json!("hunter2"));
        assert_eq!(value(single_output(id, output(true))), json!("hunter2"));
        let mut large = output(false);
        large.value = serde_json::value::RawValue::from_string("12345678901234567890123".to_owned()).unwrap();
        let shown = serde_json::to_string(&listed_output(id, large)).unwrap();
        assert!(shown.contains(r#""value":12345678901234567890123"#), "{shown}");
    }

    #[test]
    fn counts_resources_by_block_module_and_provider() {
        let resource = |module: &str, mode: &str, name: &str| store::StateResource {
            id: None,
            deposed: false,
            address: String::new(),
            module: module.into(),
            mode: mode.into(),
            kind: "aws_instance".into(),
            name: name.into(),
            provider: "aws".into(),
            index: None,
        };
        let all = [
            resource("", "managed", "web"),
            resource("", "managed", "web"),
            resource("module.db", "data", "web"),
        ];
        let contents = serde_json::to_value(contents(&all)).unwrap();
        let counts = json!({ "aws_instance": 2 });
        assert_eq!(contents["modules"], json!({ "root": counts, "module.db": { "data.aws_instance": 1 } }));
        assert_eq!(contents["providers"], json!({ "aws": { "aws_instance": 2, "data.aws_instance": 1 } }));
        let blocks: Vec<_> =
            contents["resources"].as_array().unwrap().iter().map(|block| &block["count"]).collect();
        assert_eq!(blocks, [2, 1]);
    }

    #[test]
    fn output_id_round_trips() {
        let id = OutputId::of(version().id, "password");
        assert_eq!(id.to_string().parse::<OutputId>().unwrap(), id);
        assert!(id.matches(&output(true)));
        assert!(!OutputId::of(version().id, "user").matches(&output(true)));
        for text in ["", "wsout-", "wsout-abc", "sv-4444444444444444", "wsout-0000000000000000-ab"] {
            assert!(text.parse::<OutputId>().is_err(), "{text}");
        }
    }
}
