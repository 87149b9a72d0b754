//! Configuration versions.

use lifecycle::id;
use store::{ConfigurationStatus, ConfigurationVersion, PinnedCommit};
use wire::{
    ConfigurationVersionAttributes, ConfigurationVersionRelationships, Identifier, IngressAttributes,
    IngressAttributesAttributes, Relationship, Timestamps,
};

enum Ingress {}

impl id::Kind for Ingress {
    const PREFIX: &'static str = "ia-";
    const NAME: &'static str = "ingress attributes";
}

/// Builds the resource for a newly created version, including its upload URL.
pub(crate) fn with_upload_url(
    version: &ConfigurationVersion,
    upload_url: String,
) -> wire::ConfigurationVersion {
    let mut resource = resource(version);
    resource.attributes.upload_url = Some(upload_url);
    resource
}

/// The document of a configuration version.
pub(crate) fn resource(version: &ConfigurationVersion) -> wire::ConfigurationVersion {
    let path = format!("/api/v2/configuration-versions/{}", version.id);
    let error = match &version.status {
        ConfigurationStatus::Errored { message } => Some(message.clone()),
        _ => None,
    };
    let finished = if error.is_some() { "errored-at" } else { "uploaded-at" };
    let timestamps = version.finished_at.map(|at| (finished.to_owned(), at));
    let attributes = ConfigurationVersionAttributes {
        auto_queue_runs: version.purpose.auto_queue_runs,
        error: error.as_ref().map(|_| "errored".into()),
        error_message: error,
        source: super::source::of_configuration(&version.source).to_owned(),
        speculative: version.purpose.speculative,
        provisional: version.purpose.provisional,
        status: if version.is_archived() { "archived" } else { version.status.as_str() }.into(),
        status_timestamps: Timestamps::from_iter(timestamps),
        upload_url: None,
        changed_files: vec![],
    };
    let ingress =
        version.commit.as_ref().map(|_| Identifier::of::<IngressAttributesAttributes>(ingress_id(version)));
    let ingress_attributes = match ingress {
        Some(_) => Relationship::optional(ingress).and_related(format!("{path}/ingress-attributes")),
        None => Relationship::none(),
    };
    let resource = wire::ConfigurationVersion::new(version.id, attributes)
        .related(ConfigurationVersionRelationships { ingress_attributes })
        .link("self", path.clone());
    if version.digest().is_some() { resource.link("download", format!("{path}/download")) } else { resource }
}

/// Describes the version's source commit, if it has one.
pub(crate) fn ingress_attributes(version: &ConfigurationVersion) -> Option<IngressAttributes> {
    let commit = version.commit.as_ref()?;
    let pinned = commit.pinned.as_deref();
    let (links, pull_request) =
        (pinned.and_then(|pinned| pinned.links.as_ref()), pinned.and_then(PinnedCommit::pull_request));
    let attributes = IngressAttributesAttributes {
        branch: commit.reference.clone(),
        clone_url: commit.url.clone(),
        commit_sha: commit.sha.clone(),
        commit_message: commit.message.clone(),
        commit_url: links.map(|links| links.commit_url.clone()),
        compare_url: links.and_then(|links| links.compare_url.clone()),
        identifier: links.map_or(&commit.url, |links| &links.identifier).clone(),
        is_pull_request: pull_request.is_some(),
        on_default_branch: pinned.and_then(|pinned| pinned.on_default_branch),
        pull_request_number: pull_request.map(|link| link.number),
        pull_request_title: pull_request.map(|link| link.title.clone()),
        pull_request_url: pull_request.map(|link| link.url.clone()),
        tag: pinned.and_then(|pinned| pinned.reference.tag()).map(str::to_owned),
        sender_username: commit.author.clone(),
    };
    Some(IngressAttributes::new(ingress_id(version), attributes))
}

fn ingress_id(version: &ConfigurationVersion) -> id::Id<Ingress> {
    version.id.sibling()
}

#[cfg(test)]
mod tests {
    use lifecycle::Backing;
    use lifecycle::id::ConfigurationVersionId;
    use serde_json::json;
    use store::{Commit, ConfigurationPurpose, Digest};

    use super::super::fixture;
    use super::*;

    fn version(status: ConfigurationStatus) -> ConfigurationVersion {
        ConfigurationVersion {
            id: ConfigurationVersionId::from_entropy([4; 16]),
            workspace: fixture::workspace().id,
            source: "git".into(),
            status,
            commit: Some(Commit {
                pinned: None,
                sha: "0a".repeat(20),
                reference: "main".into(),
                url: "https://git.example/infra.git".into(),
                message: Some("Widen the quay\n\nIt is too narrow.".into()),
                author: Some("Ada".into()),
            }),
            purpose: ConfigurationPurpose::default(),
            created_at: fixture::at(0),
            created_by: None,
            finished_at: Some(fixture::at(2)),
            backing: Backing::Available,
        }
    }

    #[test]
    fn git_configurations_match_snapshots() {
        let uploaded = version(ConfigurationStatus::Uploaded { digest: Digest::of(b""), size: 10 });
        fixture::snapshot("configuration_version_uploaded", &resource(&uploaded));
        fixture::snapshot("ingress_attributes", &ingress_attributes(&uploaded).unwrap());
        let errored = version(ConfigurationStatus::Errored { message: "no such ref".into() });
        fixture::snapshot("configuration_version_errored", &resource(&errored));
    }

    #[test]
    fn omits_unset_timestamps() {
        let pending = ConfigurationVersion { finished_at: None, ..version(ConfigurationStatus::Pending) };
        let document = serde_json::to_value(resource(&pending)).unwrap();
        assert_eq!(document["attributes"]["status-timestamps"], json!({}));
    }
}
