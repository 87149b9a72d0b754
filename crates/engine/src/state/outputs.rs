//! Records the outputs of a state that the daemon cannot read: one in an external backend, or one that OpenTofu encrypted.

use std::collections::BTreeMap;
use std::io::Read as _;
use std::path::Path;

use lifecycle::id::WorkspaceId;
use mask::Mask;
use review::Maskable;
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
    let (mut json, path) = (open_required(file)?, file.to_owned());
    let read = async_util::spawn_blocking(move || {
        let mut bytes = Vec::new();
        json.read_to_end(&mut bytes).ok()?;
        let outputs = serde_json::from_slice::<Document>(&bytes).ok()?.outputs();
        let mut outputs: BTreeMap<String, BTreeMap<String, Box<RawValue>>> =
            serde_json::from_str(outputs.as_deref().map_or("{}", RawValue::get)).ok()?;
        // The record has no resources that could tell later what is a credential. The file is a plan or a state.
        let credentials = Mask::of(&Maskable::of(&bytes, &bytes).all);
        for output in outputs.values_mut() {
            if credentials.iter().zip(output.get("value")).any(|(mask, value)| mask.is_in(value.get())) {
                output.insert("sensitive".to_owned(), RawValue::from_string("true".to_owned()).ok()?);
            }
        }
        let reduced = format!(r#"{{"version":4,"outputs":{}}}"#, serde_json::to_string(&outputs).ok()?);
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
