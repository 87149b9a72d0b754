//! Saves a state that Terraform could only print; see [`runner::printed_state`].

use std::collections::BTreeMap;
use std::io::{BufReader, Write as _};
use std::path::Path;

use files::Replacement;
use lifecycle::{Stage, StageError};
use runner::run_files::{blocking, open_required};
use runner::{Ended, printed_state};
use serde_json::value::{RawValue, to_raw_value};
use store::Run;

use crate::context::Context;

/// Copies the state from an apply's log into the run's directory, unless an agent has sent it.
pub(crate) async fn rescue(
    context: &Context,
    run: &Run,
    stage: Stage,
    ended: &Ended,
) -> Result<(), StageError> {
    let run_dir = context.runner.run_dir(run.id);
    if stage != Stage::Apply || ended.failure().is_none() || run_dir.printed_state().exists() {
        return Ok(());
    }
    let ended = ended.clone();
    blocking(move || {
        printed_state::rescue(&run_dir, &ended)?
            .map_or(Ok(()), |state| write(&run_dir.printed_state(), &state))
    })
    .await
}

/// Gives the rescued state the serial and lineage that Terraform assigns only when it writes a state.
pub(super) async fn complete(context: &Context, run: &Run) -> Result<(), StageError> {
    let base = run.plan.as_ref().and_then(|plan| plan.state);
    let base = context.store.state_versions_with(base.as_slice()).await?.into_values().next();
    let (serial, lineage) =
        base.map_or_else(|| (0, run.id.to_string()), |base| (base.meta.serial, base.meta.lineage));
    let path = context.runner.run_dir(run.id).printed_state();
    blocking(move || {
        let state = serde_json::from_reader(BufReader::new(open_required(&path)?)).ok();
        state
            .and_then(|state| completed(state, serial, &lineage))
            .map_or(Ok(()), |state| write(&path, &state))
    })
    .await
}

/// `None` if the state needs no change, or is encrypted.
fn completed(mut state: BTreeMap<String, Box<RawValue>>, base_serial: u64, lineage: &str) -> Option<Vec<u8>> {
    let serial: u64 = state.get("serial")?.get().parse().ok()?;
    let has_lineage = state.get("lineage")?.get() != r#""""#;
    if !state.contains_key("version") || has_lineage && serial != base_serial {
        return None;
    }
    state.insert("serial".to_owned(), to_raw_value(&base_serial.checked_add(1)?.max(serial)).ok()?);
    if !has_lineage {
        state.insert("lineage".to_owned(), to_raw_value(lineage).ok()?);
    }
    serde_json::to_vec_pretty(&state).ok()
}

fn write(path: &Path, state: &[u8]) -> Result<(), StageError> {
    let write = || {
        let mut file = Replacement::begin(path)?;
        file.file().write_all(state)?;
        file.commit_durably()
    };
    write().map_err(|error| StageError::file("write", path, &error))
}
