//! Stores the files that a successful plan leaves.

use std::fs::File;
use std::io::{Cursor, Read as _};
use std::os::unix::fs::DirBuilderExt as _;
use std::path::Path;
use std::sync::Arc;

use futures::future::{OptionFuture, try_join};
use inventory::Components;
use lifecycle::id::StateVersionId;
use lifecycle::{PlanFacts, PlanOutcome, Refresh, Stage};
use review::{Summary, stored_diff};
use store::{BlobStore, Digest, PlanSummary, Run};

use super::{keyless_plan, provider_schemas};
use crate::context::Context;
use crate::logs::run_secrets::{self, Credentials};
use crate::logs::secrets;
use lifecycle::StageError;
use mask::Mask;
use runner::run_files::{blocking, open_optional, open_required, read_json};
use runner::{RunDir, Workdir};

pub(super) struct Plan {
    pub(super) file: Summary,
    stored: Stored,
    masked_json: Option<Digest>,
    diff: Option<Digest>,
    provider_schemas: Option<Digest>,
    state: Option<StateVersionId>,
    generated_configuration: bool,
    plain_variables: Option<Digest>,
    engine: Option<versions::Engine>,
    refresh: Refresh,
    pub(super) encryption_methods: Option<Digest>,
}

/// The plan file's digest, and the blobs of the plan.
struct Stored {
    digest: Digest,
    excerpt: Option<Digest>,
    json: Digest,
}

impl Plan {
    pub(super) fn summary(&self, outcome: PlanOutcome) -> PlanSummary {
        let facts = PlanFacts {
            has_changes: outcome == PlanOutcome::Changes,
            refresh: self.refresh,
            engine: self.engine,
            ..self.file.facts.clone()
        };
        PlanSummary {
            plan_excerpt: self.stored.excerpt,
            plan_json: Some(self.stored.json),
            masked_plan_json: self.masked_json,
            diff: self.diff,
            provider_schemas: self.provider_schemas,
            state: self.state,
            generated_configuration: self.generated_configuration,
            plain_variables: self.plain_variables,
            encryption_methods: self.encryption_methods,
            ..PlanSummary::new(facts, self.stored.digest)
        }
    }
}

pub(super) async fn read_plan(context: &Context, run: &Run, run_dir: &RunDir) -> Result<Plan, StageError> {
    let blobs = context.store.blobs();
    let path = run_dir.plan_json();
    let mask =
        secrets::mask_of(run_secrets::texts(context, run, Credentials::NotInPlan).await?).await.map(Arc::new);
    let schemas = run.facts.save_plan.then(|| run_dir.provider_schemas());
    let is_in_change = run.options.change.is_some();
    open_required(&run_dir.plan())?;
    open_required(&path)?;
    let keyless = json_without_keys(run_dir, mask.clone()).await?;
    let stored = keyless.clone();
    // A large plan has tens of megabytes.
    let read = async_util::spawn_blocking(move || {
        let mut json = keyless.map_or_else(|| contents(&path), Ok)?;
        let plan = Summary::of(&json).map_err(|error| StageError::Permanent(error.to_string()))?;
        let schemas = schemas.map(|path| provider_schemas::of_plan(&json, &path)).transpose()?;
        let original = (is_in_change && json.len() <= stored_diff::MAX_PLAN_BYTES).then(|| json.clone());
        // Mask now, because the run's secrets are unavailable once it finishes.
        let is_masked = mask.map_or(Ok(false), |mask| mask.apply_to_plan(&mut json));
        let masked = is_masked.map_err(|error| StageError::Permanent(error.to_string()))?.then_some(json);
        // Its own task, because no failure of the comparison may fail the plan.
        let diff = original.map(|original| {
            let masked = masked.clone();
            async_util::spawn_blocking(move || stored_diff::write(&original, masked.as_deref()))
        });
        Ok::<_, StageError>((plan, masked, schemas, diff))
    });
    let stored = match stored {
        Some(json) => Box::pin(store_without_keys(blobs, run_dir, json)).await?,
        None => {
            let (plan, json) =
                try_join(blobs.adopt_file(run_dir.plan()), blobs.adopt_file(run_dir.plan_json())).await?;
            Stored { digest: plan.digest, excerpt: None, json: json.digest }
        }
    };
    let (file, masked, schemas, diff) = read.await.map_err(|error| StageError::from_join_error(&error))??;
    let diff = OptionFuture::from(diff).await.and_then(Result::ok).flatten();
    let keep = async |bytes: Option<Vec<u8>>| match bytes {
        Some(bytes) => blobs.put_bytes(bytes).await.map(|blob| Some(blob.digest)),
        None => Ok(None),
    };
    let methods: Option<[String; 2]> = read_json(&run_dir.encryption_methods())?;
    Ok(Plan {
        encryption_methods: methods.map(|methods| Digest::of(methods.join("\n").as_bytes())),
        file,
        engine: context.settings.of_run(run).await?.map(|settings| context.settings.engine_of(&settings)),
        refresh: runner::refresh::used(run_dir, run.options.plan.refresh, run.facts.destroy)?,
        stored,
        masked_json: keep(masked).await?,
        diff: keep(diff).await?,
        provider_schemas: keep(schemas).await?,
        plain_variables: crate::run_data::run_variables::store_plain(&context.store, run, run_dir).await?,
        state: read_json(&run_dir.planned_on())?.flatten(),
        generated_configuration: run.options.generate_configuration
            && open_optional(&run_dir.generated())?.is_some(),
    })
}

/// `None` unless the plan holds a key of the state's encryption.
async fn json_without_keys(run_dir: &RunDir, mask: Option<Arc<Mask>>) -> Result<Option<Vec<u8>>, StageError> {
    let Some(mask) = mask else { return Ok(None) };
    let names: Vec<String> = read_json(&run_dir.key_variables())?.unwrap_or_default();
    if names.is_empty() {
        return Ok(None);
    }
    let path = run_dir.plan_json();
    blocking(move || {
        keyless_plan::json(&contents(&path)?, &names, &mask)
            .map_err(|error| StageError::Permanent(error.to_string()))
    })
    .await
}

/// An unencrypted plan file holds the keys too. It stays in the run's directory, where the apply finds it, and goes with that.
async fn store_without_keys(
    blobs: &BlobStore,
    run_dir: &RunDir,
    json: Vec<u8>,
) -> Result<Stored, StageError> {
    let json = blobs.put_bytes(json).await?.digest;
    let path = run_dir.plan();
    let (digest, excerpt) = blocking(move || {
        let synced = open_required(&path)?.sync_all();
        synced.map_err(|error| StageError::file("make durable", &path, &error))?;
        let plan = contents(&path)?;
        Ok((Digest::of(&plan), Components::excerpt_of_plan_file(Cursor::new(plan))))
    })
    .await?;
    Ok(match excerpt {
        Some(excerpt) => Stored { digest, excerpt: Some(blobs.put_bytes(excerpt).await?.digest), json },
        None => Stored { digest: blobs.adopt_file(run_dir.plan()).await?.digest, excerpt: None, json },
    })
}

fn contents(path: &Path) -> Result<Vec<u8>, StageError> {
    let mut bytes = Vec::new();
    open_required(path)?.read_to_end(&mut bytes).map_err(|error| StageError::file("read", path, &error))?;
    Ok(bytes)
}

/// Syncs the apply's inputs to disk, because the run may be confirmed after a power failure.
pub(super) async fn make_durable(context: &Context, run: &Run, run_dir: &RunDir) -> Result<(), StageError> {
    if run.facts.on_agent {
        // An agent's files are synced when they arrive.
        return Ok(());
    }
    let run_dir = run_dir.clone();
    let claim =
        if run.entry().bypasses_queue { Workdir::claim_of(&context.data_dir, &run_dir.work()) } else { None };
    let flush = move || {
        let runs = run_dir.root().parent().map(Path::to_owned);
        let cannot = |error: std::io::Error| StageError::file("make durable", run_dir.root(), &error);
        // Create the apply's directory now, so that its launch need not sync the run directory.
        let apply = run_dir.execution(Stage::Apply);
        std::fs::DirBuilder::new().recursive(true).mode(0o700).create(apply).map_err(cannot)?;
        let own = [run_dir.stage_settings(), run_dir.variables(), run_dir.fetch_report()];
        let mut files = own.iter().map(|path| open_required(path)).collect::<Result<Vec<_>, _>>()?;
        files.extend(open_optional(&run_dir.run_variables())?);
        files.extend(open_optional(&run_dir.team_variables())?);
        // A saved plan must retain its claim on the working directory while other runs proceed.
        for path in claim.iter().flat_map(|claim| claim.ancestors().take(3)) {
            files.push(File::open(path).map_err(cannot)?);
        }
        let exchange = run_dir.exchange();
        for directory in
            [Some(exchange.as_path()), Some(run_dir.root()), runs.as_deref()].into_iter().flatten()
        {
            files.push(File::open(directory).map_err(cannot)?);
        }
        executor::sync_together(&files).map_err(cannot)
    };
    async_util::spawn_blocking(flush).await.map_err(|error| StageError::from_join_error(&error))?
}
