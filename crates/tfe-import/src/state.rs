//! Downloads, verifies and stores one state, byte for byte.

use std::io::{self, BufReader, Seek as _};

use serde::Deserialize;
use serde_json::json;

use crate::api::{Api, Download};
use crate::document::{Resource, body};
use crate::error::{Error, Result, ensure, if_visible};
use crate::marker;
use crate::report::StateSummary;

#[derive(Deserialize)]
struct Header {
    serial: u64,
    lineage: String,
}

pub(crate) struct State {
    header: Header,
    content: Download,
}

/// The current state version. `None` only if the workspace itself confirms that it has none.
pub(crate) async fn current_version(api: &Api, workspace: &Resource) -> Result<Option<Resource>> {
    let version = if_visible(api.get(&format!("{}/current-state-version", marker::path(workspace))).await)?;
    let is_empty = workspace.permits("can-read-state-versions")
        && workspace.related("current-state-version").is_none()
        && workspace.number("resource-count").unwrap_or(0) == 0;
    ensure(version.is_some() || is_empty, "the token cannot read its state; use an owner's token")?;
    Ok(version)
}

/// Rejects a state version that cannot be imported, before downloading it.
pub(crate) fn check_version(version: &Resource, max_size: u64) -> Result<()> {
    let is_plain = version.text("encrypted-state-download-url").is_empty();
    ensure(is_plain, "its state is encrypted with your own key (HYOK); migrate it manually")?;
    let is_stored = ["", "finalized"].contains(&version.text("status"))
        && !version.text("hosted-state-download-url").is_empty();
    ensure(is_stored, "its current state version has no content to download")?;
    let is_modern = version.number("state-version").is_none_or(|format| format >= 4);
    ensure(is_modern, "its state predates Terraform 0.12; upgrade it in the source")?;
    let too_large = format!("its state exceeds {}; raise max_state_size", text::bytes(max_size));
    ensure(version.number("size").is_none_or(|size| size <= max_size), &too_large)
}

impl State {
    pub(crate) async fn download(source: &Api, version: &Resource) -> Result<Self> {
        let content = source.download(version.text("hosted-state-download-url")).await?;
        let mut file = content.file.clone();
        file.rewind()?;
        let parsed =
            async_util::spawn_blocking(move || serde_json::from_reader::<_, Header>(BufReader::new(file)));
        // The parser's message could quote the state.
        let invalid = |_| Error::Check("the download is not a complete Terraform state".into());
        let state = Self { header: parsed.await.map_err(io::Error::other)?.map_err(invalid)?, content };
        state.check_record(version)?;
        Ok(state)
    }

    /// Verifies the state against its metadata. HCP Terraform may omit the lineage and the checksum.
    fn check_record(&self, version: &Resource) -> Result<()> {
        let agrees = |name, value: &str| {
            version.text(name).is_empty() || version.text(name).eq_ignore_ascii_case(value)
        };
        for (name, is_equal) in [
            ("serial", version.number("serial") == Some(self.header.serial)),
            ("lineage", agrees("lineage", &self.header.lineage)),
            ("checksum", agrees("md5", &self.content.md5)),
        ] {
            ensure(is_equal, &format!("the state's {name} differs from the record of {}", version.id))?;
        }
        Ok(())
    }

    pub(crate) async fn upload(&self, destination: &Api, copy: &Resource) -> Result<()> {
        let Header { serial, lineage } = &self.header;
        let attributes = json!({ "serial": serial, "lineage": lineage, "md5": self.content.md5 });
        let list = format!("{}/state-versions", marker::path(copy));
        let version = body("state-versions", &attributes);
        destination.upload(&list, &version, "hosted-state-upload-url", &self.content).await
    }

    pub(crate) fn summary(self) -> StateSummary {
        StateSummary { serial: self.header.serial, lineage: self.header.lineage, sha256: self.content.sha256 }
    }
}

/// Reads Signalbox's state back, and fails unless it is the expected one.
pub(crate) async fn verify(destination: &Api, copy: &Resource, expected: Option<&State>) -> Result<()> {
    const DIFFERENT: &str = "Signalbox has a different state; to import again, delete the workspace there";
    match (current_version(destination, copy).await?, expected) {
        (Some(version), Some(state)) => {
            let stored = destination.download(&format!("state-versions/{}/download", version.id)).await?;
            ensure(stored.sha256 == state.content.sha256, DIFFERENT)?;
            state.check_record(&version)
        }
        (version, state) => ensure(version.is_none() && state.is_none(), DIFFERENT),
    }
}
