//! Stores and reads what the rehearsal of a provider upgrade has installed.

use futures::future::BoxFuture;
use lifecycle::StageError;
use lifecycle::upgrade::{NewLockFile, UpgradeReport};
use runner::RunDir;
use runner::run_files::read_json;
use store::{Object, ObjectFilter, Run, UpgradeResult, Workspace, unless_lost};

use crate::Engine;
use crate::context::Context;
use crate::logs::run_secrets;
use crate::run_data::stored_plan;

/// Does nothing if the run ended before its providers were installed. Idempotent.
pub(super) async fn keep(
    context: &Context,
    run: &Run,
    workspace: &Workspace,
    run_dir: &RunDir,
) -> Result<(), StageError> {
    let Some(report) = read_json(&run_dir.upgrade_report())? else { return Ok(()) };
    let report = match run_secrets::mask(context, run).await? {
        Some(mask) => masked(report, |text| mask.masked(text.to_owned())),
        None => report,
    };
    let json = serde_json::to_vec(&report).map_err(|error| StageError::Permanent(error.to_string()))?;
    let store = &context.store;
    let data = UpgradeResult { report: store.blobs().put_bytes(json).await?.digest };
    let replace = async {
        for earlier in store.all_matching::<UpgradeResult>(&ObjectFilter::within(run.id)).await? {
            store.remove(earlier.id).await?;
        }
        store.create(Object::new(workspace.organization, run.id, None, data, context.now())).await.map(drop)
    };
    Ok(store::unaudited(replace).await?)
}

/// The run's code can write the lock file, and everyone who may read the run gets the report.
fn masked(mut report: UpgradeReport, mask: impl Fn(&str) -> String) -> UpgradeReport {
    for provider in &mut report.providers {
        for text in [&mut provider.address, &mut provider.to].into_iter().chain(&mut provider.from) {
            *text = mask(text);
        }
    }
    report.lock_file = report.lock_file.map(|file| match &file {
        NewLockFile::Refused(why) => NewLockFile::Refused(mask(why)),
        NewLockFile::Complete { original, text, warnings }
            if original.iter().chain([text]).chain(warnings).any(|text| mask(text) != *text) =>
        {
            NewLockFile::Refused("it contains a sensitive value of the workspace".to_owned())
        }
        NewLockFile::Complete { .. } => file,
    });
    report
}

impl Engine {
    /// What a run has installed for its provider upgrade. `None` if it has not got that far.
    pub fn upgrade_report<'a>(
        &'a self,
        run: &'a Run,
    ) -> BoxFuture<'a, Result<Option<UpgradeReport>, store::Error>> {
        Box::pin(async move {
            let store = &self.context.store;
            let mut results = store.all_matching::<UpgradeResult>(&ObjectFilter::within(run.id)).await?;
            let Some(result) = results.pop() else { return Ok(None) };
            unless_lost(
                stored_plan::read(store, result.data.report, |json| serde_json::from_reader(json)).await,
            )
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_lock_file_with_a_secret_is_withheld() {
        let is_kept = |original: &str| {
            let file = NewLockFile::Complete {
                original: Some(original.into()),
                text: "new".into(),
                warnings: Vec::new(),
            };
            let report = UpgradeReport { providers: Vec::new(), lock_file: Some(file) };
            masked(report.clone(), |text| text.replace("hunter2", "***")) == report
        };
        assert!(is_kept("old") && !is_kept("# hunter2"));
    }
}
