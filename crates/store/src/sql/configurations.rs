//! The `configuration_versions` table.

use jiff::Timestamp;
use lifecycle::id::{ConfigurationVersionId, RunId, WorkspaceId};

use super::blob_refs::{self, Holder};
use super::read::{Record, exists, integer, json, time};
use super::{all, push_in, readable};
use crate::Error;
use crate::db::{Db, Row, Statement, query};
use crate::record::{
    Commit, ConfigurationPurpose, ConfigurationStatus, ConfigurationVersion, NewConfigurationVersion, Page,
    PageRequest, Verdict,
};

pub(super) fn read(row: &Row) -> Result<ConfigurationVersion, Error> {
    let record = Record::new(row)?;
    let status = match record.get("status")? {
        "pending" => ConfigurationStatus::Pending,
        "uploaded" => {
            ConfigurationStatus::Uploaded { digest: record.parse("digest")?, size: record.count("size")? }
        }
        "errored" => ConfigurationStatus::Errored { message: record.get("error")? },
        other => return Err(record.damaged("status", format_args!("unknown: {other:?}"))),
    };
    let commit = match record.get("commit_sha")? {
        Some(sha) => Some(Commit {
            sha,
            reference: record.get("commit_ref")?,
            url: record.get("commit_url")?,
            message: record.get("commit_message")?,
            author: record.get("commit_author")?,
            pinned: record.json_some("commit_pinned")?,
        }),
        None => None,
    };
    Ok(ConfigurationVersion {
        id: record.parse("id")?,
        workspace: record.parse("workspace")?,
        source: record.get("source")?,
        status,
        commit,
        purpose: ConfigurationPurpose {
            speculative: record.get("speculative")?,
            provisional: record.get("provisional")?,
            auto_queue_runs: record.get("auto_queue_runs")?,
        },
        created_at: record.parse("created_at")?,
        created_by: record.get("created_by")?,
        finished_at: record.parse_some("finished_at")?,
        backing: record.parse("backing")?,
    })
}

pub(crate) async fn by_id(db: &mut Db, id: ConfigurationVersionId) -> Result<ConfigurationVersion, Error> {
    let row = query("SELECT * FROM configuration_versions WHERE id = $1")
        .bind(id.to_string())
        .fetch_optional(db)
        .await?;
    read(&row.ok_or_else(|| Error::not_found(id))?)
}

/// Returns the configuration versions with these IDs, in no particular order.
pub(crate) async fn by_ids(
    db: &mut Db,
    ids: &[ConfigurationVersionId],
) -> Result<Vec<ConfigurationVersion>, Error> {
    let mut select = Statement::new("SELECT * FROM configuration_versions WHERE id");
    push_in(&mut select, ids);
    all(&select.fetch_all(db).await?, read)
}

pub(crate) async fn page(
    db: &mut Db,
    workspace: WorkspaceId,
    page: PageRequest,
) -> Result<Page<ConfigurationVersion>, Error> {
    let workspace = workspace.to_string();
    let total: i64 = query("SELECT count(*) FROM configuration_versions WHERE workspace = $1")
        .bind(&workspace)
        .one(db)
        .await?;
    let rows = query(
        "SELECT * FROM configuration_versions WHERE workspace = $1 ORDER BY seq DESC LIMIT $2 OFFSET $3",
    )
    .bind(&workspace)
    .bind(page.limit())
    .bind(page.offset())
    .fetch_all(db)
    .await?;
    Ok(Page { items: readable(&rows, read), total: total.unsigned_abs() })
}

/// Selects the default configuration for runs of workspace `$1`: the newest one that can be applied.
pub(crate) const CURRENT: &str = "SELECT seq FROM configuration_versions c WHERE c.workspace = $1 AND c.status = 'uploaded' \
     AND c.backing = 'kept' AND c.speculative = 0 AND (c.provisional = 0 OR EXISTS (SELECT 1 FROM runs \
          WHERE runs.configuration_version = c.id AND runs.state = 'applied')) ORDER BY c.seq DESC LIMIT 1";

pub(crate) async fn current(
    db: &mut Db,
    workspace: WorkspaceId,
) -> Result<Option<ConfigurationVersion>, Error> {
    let select = format!("SELECT * FROM configuration_versions WHERE seq = ({CURRENT})");
    let row = Statement::new(select).bind(workspace.to_string()).fetch_optional(db).await?;
    row.as_ref().map(read).transpose()
}

pub(crate) async fn current_of(
    db: &mut Db,
    workspaces: &[WorkspaceId],
) -> Result<Vec<(WorkspaceId, ConfigurationVersionId)>, Error> {
    let current = CURRENT.replace("$1", "w.id");
    let mut select = Statement::new(format!(
        "SELECT v.id, v.workspace FROM workspaces w JOIN configuration_versions v ON v.seq = ({current}) WHERE w.id"
    ));
    super::push_in(&mut select, workspaces);
    super::all(&select.fetch_all(db).await?, |row| {
        let record = Record::new(row)?;
        Ok((record.parse("workspace")?, record.parse("id")?))
    })
}

pub(crate) async fn set_verdict(
    db: &mut Db,
    id: ConfigurationVersionId,
    verdict: Verdict,
    by: &str,
) -> Result<(), Error> {
    let update = "UPDATE configuration_versions SET verdict = $2, verdict_by = $3 \
        WHERE id = $1 AND coalesce(verdict, '') <> 'accepted'";
    query(update).bind(id.to_string()).bind(verdict.as_str()).bind(by).execute(db).await?;
    Ok(())
}

pub(crate) async fn insert(db: &mut Db, new: &NewConfigurationVersion) -> Result<(), Error> {
    query(
        "INSERT INTO configuration_versions \
         (id, workspace, source, status, speculative, provisional, auto_queue_runs, created_at, created_by) \
         VALUES ($1, $2, $3, 'pending', $4, $5, $6, $7, $8)",
    )
    .bind(new.id.to_string())
    .bind(new.workspace.to_string())
    .bind(&new.source)
    .bind(new.purpose.speculative)
    .bind(new.purpose.provisional)
    .bind(new.purpose.auto_queue_runs)
    .bind(time(new.created_at))
    .bind(&new.created_by)
    .execute(db)
    .await
    .map_err(|error| exists(error, new.id))?;
    Ok(())
}

/// Returns an unfinished run that uses the configuration version, if any.
pub(crate) async fn unfinished_run(db: &mut Db, id: ConfigurationVersionId) -> Result<Option<RunId>, Error> {
    let select = "SELECT id FROM runs WHERE configuration_version = $1 AND final = 0 LIMIT 1";
    let row = query(select).bind(id.to_string()).fetch_optional(db).await?;
    row.as_ref().map(|row| Record::new(row)?.parse("id")).transpose()
}

pub(crate) async fn finish(
    db: &mut Db,
    id: ConfigurationVersionId,
    status: &ConfigurationStatus,
    commit: Option<&Commit>,
    now: Timestamp,
) -> Result<(), Error> {
    let (digest, size, error) = match status {
        ConfigurationStatus::Pending => (None, None, None),
        ConfigurationStatus::Uploaded { digest, size } => {
            (Some(digest.to_string()), Some(integer(*size)?), None)
        }
        ConfigurationStatus::Errored { message } => (None, None, Some(message)),
    };
    query(
        "UPDATE configuration_versions SET status = $1, digest = $2, size = $3, error = $4, \
         commit_sha = $5, commit_ref = $6, commit_url = $7, commit_message = $8, commit_author = $9, finished_at = $10, \
         commit_pinned = $12 \
         WHERE id = $11 AND status = 'pending'",
    )
    .bind(status.as_str())
    .bind(digest)
    .bind(size)
    .bind(error)
    .bind(commit.map(|commit| &commit.sha))
    .bind(commit.map(|commit| &commit.reference))
    .bind(commit.map(|commit| &commit.url))
    .bind(commit.map(|commit| &commit.message))
    .bind(commit.map(|commit| &commit.author))
    .bind(time(now))
    .bind(id.to_string())
    .bind(commit.and_then(|commit| commit.pinned.as_ref()).map(json).transpose()?)
    .execute(db)
    .await?;
    blob_refs::refresh(db, Holder::ConfigurationVersion, id.to_string()).await
}
