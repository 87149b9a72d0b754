//! Plan exports (Sentinel mocks). They are generated on download and never stored, so an export's ID is its plan's ID
//! with another prefix.

use std::io;

use axum::body::Body as Content;
use flate2::Compression;
use flate2::write::GzEncoder;
use lifecycle::id::{self, PlanId};
use store::{DeletedPlanExport, Object, Records, Run};
use wire::{
    Body, NewPlanExport, One, PlanAttributes, PlanExport, PlanExportAttributes, PlanExportRelationships,
    Relationship, SENTINEL_MOCKS,
};

use super::plan_json;
use crate::jsonapi::{ApiError, Fault, Result, identity};
use crate::operation::{
    Action, Archive, AuthorizedRequest, Created, NO_STATE_VALUES, NoContent, OnNamedWorkspace, OnRun,
    Operation, Raw, delete, get, post,
};

/// The maximum size of an exportable plan. Generating mocks takes about twelve times as much memory.
const MAX_PLAN_BYTES: u64 = 4 << 20;

pub(super) fn operations() -> Vec<Operation> {
    const ONE: &str = "/api/v2/plan-exports/{plan_export}";
    vec![
        post("/api/v2/plan-exports", Action::ReadPlanJson)
            .summary("Exports a plan as Sentinel mocks.")
            .conflicts()
            .to(create),
        get(ONE, Action::ReadPlanJson).summary("Reads a plan export.").unaudited(NO_STATE_VALUES).to(read),
        get("/api/v2/plan-exports/{plan_export}/download", Action::ReadPlanJson)
            .summary("Downloads a plan export, as a tar.gz with sensitive values masked.")
            .refuses()
            .to(download),
        delete(ONE, Action::ReadPlanJson).summary("Deletes a plan export.").to(remove),
    ]
}

fn document(run: &Run) -> PlanExport {
    let export: id::PlanExportId = run.id.sibling();
    let planned = run.timestamps.get("planned-at").or_else(|| run.timestamps.get("planned-and-finished-at"));
    let at = *planned.unwrap_or(&run.updated_at);
    let attributes = PlanExportAttributes {
        data_type: SENTINEL_MOCKS.into(),
        status: "finished".into(),
        status_timestamps: ["queued-at", "finished-at"].map(|name| (name.to_owned(), at)).into(),
    };
    let path = format!("/api/v2/plan-exports/{export}");
    PlanExport::new(export, attributes)
        .related(PlanExportRelationships { plan: Relationship::one::<PlanAttributes>(run.id.plan()) })
        .link("self", path.clone())
        .link("download", format!("{path}/download"))
}

async fn create(
    on: OnNamedWorkspace,
    request: AuthorizedRequest<Body<NewPlanExport>>,
) -> Result<Created<One<wire::PlanExportAttributes>>> {
    let data = request.body.data;
    let invalid = |place: &str, why: String| Err(ApiError::invalid(vec![Fault::at(place, why)]));
    let data_type = &data.attributes.data_type;
    if data_type != SENTINEL_MOCKS {
        let why = format!("the export type {data_type:.64?} is not supported; use {SENTINEL_MOCKS}");
        return invalid("/data/attributes/data-type", why);
    }
    let Some(plan) = data.relationships.id("plan") else {
        return invalid("/data/relationships/plan", "is required: the plan to export".to_owned());
    };
    let run = on.run(identity::<PlanId>(plan)?).await?;
    if plan_json::masked_digest(&run)?.is_none() {
        return Err(ApiError::conflict("the plan has not finished"));
    }
    if is_deleted(on.reader.api.store(), &run).await? {
        on.reader.api.admin().delete_object::<DeletedPlanExport>(run.id.sibling()).await?;
    }
    Ok(Created(document(&run).into()))
}

async fn is_deleted(store: &Records, run: &Run) -> Result<bool> {
    match store.object::<DeletedPlanExport>(run.id.sibling()).await {
        Ok(_) => Ok(true),
        Err(store::Error::NotFound(_)) => Ok(false),
        Err(error) => Err(error.into()),
    }
}

async fn require_export(on: &OnRun<id::PlanExport>) -> Result<()> {
    if is_deleted(on.reader.api.store(), &on.run).await? {
        return Err(ApiError::not_found(on.run.id.sibling::<id::PlanExport>().described()));
    }
    Ok(())
}

async fn read(on: OnRun<id::PlanExport>, _: AuthorizedRequest) -> Result<One<PlanExportAttributes>> {
    require_export(&on).await?;
    Ok(document(&on.run).into())
}

async fn remove(on: OnRun<id::PlanExport>, _: AuthorizedRequest) -> Result<NoContent> {
    require_export(&on).await?;
    let api = &on.reader.api;
    let marker =
        Object::new(on.workspace.organization, on.run.id, None, DeletedPlanExport {}, api.engine().now());
    api.admin().create_object(Object { id: on.run.id.sibling(), ..marker }).await?;
    Ok(NoContent)
}

async fn download(on: OnRun<id::PlanExport>, _: AuthorizedRequest) -> Result<Option<Raw<Archive>>> {
    require_export(&on).await?;
    let Some(digest) = plan_json::masked_digest(&on.run)? else { return Ok(None) };
    let api = &on.reader.api;
    let plan = api.store().blobs().open_verified(digest).await?;
    if plan.len() > MAX_PLAN_BYTES {
        return Err(ApiError::not_supported(format!(
            "the plan is too large to export here; run `signalbox sentinel mocks {}` on your machine",
            on.run.id
        )));
    }
    let _share = api.budget().take(12 * plan.len()).await?;
    let run = api.engine().run_document(&on.run, &on.workspace).await?;
    let created = async_util::spawn_blocking(move || {
        let mut json = Vec::new();
        io::Read::read_to_end(&mut plan.reader(), &mut json)?;
        let files = policy::sentinel_mocks(&json, run.to_string().as_bytes()).map_err(io::Error::other)?;
        packed(&files)
    });
    let failed = |error: &dyn std::error::Error| {
        tracing::error!(%error, run = %on.run.id, "cannot generate mocks from a plan");
        ApiError::internal()
    };
    let archive = created.await.map_err(|error| failed(&error))?.map_err(|error| failed(&error))?;
    Ok(Some(Raw::with(Content::from(archive), [])))
}

fn packed(files: &[(String, String)]) -> io::Result<Vec<u8>> {
    let mut archive = tar::Builder::new(GzEncoder::new(Vec::new(), Compression::default()));
    for (name, text) in files {
        let mut header = tar::Header::new_gnu();
        header.set_size(text.len() as u64);
        header.set_mode(0o644);
        archive.append_data(&mut header, name, text.as_bytes())?;
    }
    archive.into_inner()?.finish()
}
