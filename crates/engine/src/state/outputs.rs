//! Records the outputs of a state that the daemon cannot read: one in an external backend, or one that OpenTofu encrypted.

use std::io::BufReader;
use std::path::Path;

use lifecycle::id::WorkspaceId;
use serde::Deserialize;
use serde_json::value::RawValue;
use source_fetch::DetectedStorage;
use store::{RecordedOutputs, Store};

use lifecycle::StageError;
use runner::run_files::open_required;

/// A state file has `outputs`. The JSON of a plan has them in `prior_state.values`.
#[derive(Deserialize)]
struct Document {
    outputs: Option<Box<RawValue>>,
    #[serde(rename = "prior_state", alias = "values")]
    inner: Option<Box<Document>>,
}

impl Document {
    fn outputs(self) -> Option<Box<RawValue>> {
        self.outputs.or_else(|| self.inner?.outputs())
    }
}

/// Records the outputs in `file`: a pulled state, or the JSON of a plan without changes.
pub(crate) async fn record(
    store: &Store,
    workspace: WorkspaceId,
    kept: &DetectedStorage,
    file: &Path,
) -> Result<(), StageError> {
    let state = match kept {
        DetectedStorage::ByBackend { .. } => None,
        DetectedStorage::ByDaemon => match store.current_state(workspace).await? {
            Some(state) if state.meta.is_encrypted() => Some(state.id),
            _ => return Ok(()),
        },
    };
    let (json, path) = (open_required(file)?, file.to_owned());
    let read = async_util::spawn_blocking(move || {
        let outputs = serde_json::from_reader::<_, Document>(BufReader::new(json)).ok()?.outputs();
        let reduced =
            format!(r#"{{"version":4,"outputs":{}}}"#, outputs.as_deref().map_or("{}", RawValue::get));
        store::state_outputs(reduced.as_bytes(), &path).is_ok().then_some(reduced)
    });
    let Some(reduced) = read.await.map_err(|error| StageError::from_join_error(&error))? else {
        // Plans of terraform before 1.2 do not include the types of outputs.
        tracing::warn!(%workspace, "cannot read the outputs; the recorded ones may be outdated");
        return Ok(());
    };
    let blob = store.blobs().put_bytes(reduced).await?.digest;
    Ok(store.set_outputs(workspace, RecordedOutputs { blob, state }).await?)
}
