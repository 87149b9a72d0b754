//! The checks of a run: its hooks, run tasks and policies in one form (docs/guides/checks.md). They are only displayed.
//!
//! Whatever a hook or a service says is masked when it is stored, because the run's secrets are gone once it has ended.

pub(crate) mod hooks;
mod policies;
mod tasks;

use std::collections::HashMap;

use checks::{Check, Report};
use futures::future::BoxFuture;
use lifecycle::TaskStages;
use serde::Serialize;
use serde::de::DeserializeOwned;
use store::{Digest, HookResults, Object, ObjectData, ObjectFilter, Records, Run, TaskResult, unless_lost};

use crate::Engine;
use crate::context::Context;
use crate::logs::run_secrets;
use crate::run_data::stored_plan;

/// The checks of each run. One whose blob is lost is left out.
pub(crate) async fn of(store: &Records, runs: &[&Run]) -> Result<Vec<Vec<Check>>, store::Error> {
    let mut hooks = by_run::<HookResults>(store, runs).await?;
    let with_tasks = Vec::from_iter(runs.iter().copied().filter(|run| run.facts.tasks != TaskStages::NONE));
    let mut tasks = by_run::<TaskResult>(store, &with_tasks).await?;
    let mut all = Vec::with_capacity(runs.len());
    for run in runs {
        let mut checks = Vec::new();
        for HookResults { checks: blob } in hooks.remove(&run.id.to_string()).unwrap_or_default() {
            checks.extend(read::<Vec<Check>>(store, Some(blob)).await?.unwrap_or_default());
        }
        for task in tasks.remove(&run.id.to_string()).unwrap_or_default() {
            checks.extend(tasks::check(run, &task, read(store, task.outcomes).await?.unwrap_or_default()));
        }
        if let Some(report) = read(store, run.policy.as_ref().map(|policy| policy.report)).await? {
            checks.extend(policies::checks(run, report));
        }
        all.push(checks);
    }
    Ok(all)
}

async fn by_run<D: ObjectData>(
    store: &Records,
    runs: &[&Run],
) -> Result<HashMap<String, Vec<D>>, store::Error> {
    let parents = Vec::from_iter(runs.iter().map(|run| run.id.to_string()));
    let mut found = HashMap::<_, Vec<_>>::new();
    if !parents.is_empty() {
        for object in
            store.all_matching(&ObjectFilter { parents: Some(parents), ..Default::default() }).await?
        {
            let Object { parent, data, .. } = object;
            found.entry(parent).or_default().push(data);
        }
    }
    Ok(found)
}

async fn read<T: DeserializeOwned + Send + 'static>(
    store: &Records,
    blob: Option<Digest>,
) -> Result<Option<T>, store::Error> {
    let Some(blob) = blob else { return Ok(None) };
    unless_lost(stored_plan::read(store, blob, |json| serde_json::from_reader(json)).await)
}

async fn put(context: &Context, value: &impl Serialize) -> Result<Digest, store::Error> {
    // These types have no map whose keys could fail.
    Ok(context.store.blobs().put_bytes(serde_json::to_vec(value).unwrap_or_default()).await?.digest)
}

/// Masks reports as the run's logs are masked.
async fn masked(context: &Context, run: &Run, mut reports: Vec<Report>) -> Result<Vec<Report>, store::Error> {
    let Some(mask) = run_secrets::mask(context, run).await? else { return Ok(reports) };
    let mask = move || {
        for report in &mut reports {
            report.mask(|text| mask.masked(text));
        }
        reports
    };
    Ok(async_util::blocking(mask).await)
}

impl Engine {
    /// The results of the hooks, run tasks and policies of each run, with secrets masked.
    pub fn checks<'a>(&'a self, runs: &'a [&'a Run]) -> BoxFuture<'a, Result<Vec<Vec<Check>>, store::Error>> {
        Box::pin(of(&self.context.store, runs))
    }

    /// Masks a run task's answer. Returns its text and URL, and the blob with its findings if it has any.
    pub fn keep_task_report<'a>(
        &'a self,
        run: &'a Run,
        report: Report,
    ) -> BoxFuture<'a, Result<(checks::Summary, Option<Digest>), store::Error>> {
        Box::pin(async move {
            // A run that has ended may no longer know its secrets.
            let reports = Vec::from_iter((!run.state.is_final()).then_some(report));
            let mut report = masked(&self.context, run, reports).await?.pop().unwrap_or_default();
            let summary = std::mem::take(&mut report.summary);
            if report.findings.is_empty() {
                return Ok((summary, None));
            }
            Ok((summary, Some(put(&self.context, &async_util::blocking(|| report.tidied()).await).await?)))
        })
    }
}
