//! Decodes the blobs that records refer to, for `blob_refs`, `doctor`, `backup` and `restore`.
//!
//! A record field that names a blob must be added here, or its blob is swept. Columns are read one by one, because the
//! database may have the schema of an earlier release.

use std::collections::{BTreeMap, HashMap, HashSet};

use futures::TryStreamExt as _;
use lifecycle::{Failure, Stage};
use serde::de::DeserializeOwned;

use super::object_rows::read_from;
use super::table::Table;
use crate::db::{Db, Row, Statement};
use crate::digest::digests_in;
use crate::record::{
    AgentPool, Comment, DeletedPlanExport, FileInventory, HookResults, Lock, Membership, Module,
    ModuleVersion, Notification, OAuthClient, ObjectData, Organization, Policy, PolicySet, PolicySetVersion,
    Project, ReservedTagKey, RunTask, RunTrigger, Settings, SignIn, SigningKey, SshKey, StampKey, TaskResult,
    TaskStageRecord, Team, TeamAccess, TeamProjectAccess, Token, UpgradeResult, Variable, VariableSet,
    VariableValue, WorkspaceTask,
};
use crate::{Digest, Error};

/// The stored name of [`Cause::WorkingTree`](crate::Cause::WorkingTree).
const WORKING_TREE: &str = "\"working-tree\"";

/// The blobs that a [`PlanSummary`](crate::PlanSummary) requires. Its other members may await an upgrade step.
#[derive(serde::Deserialize)]
#[serde(rename_all = "kebab-case")]
struct PlanFiles {
    plan_digest: Digest,
    plan_excerpt: Option<Digest>,
    plan_json: Option<Digest>,
    masked_plan_json: Option<Digest>,
    provider_schemas: Option<Digest>,
    plain_variables: Option<Digest>,
}

/// The references of a database.
#[derive(Debug, Default)]
pub(crate) struct References {
    /// Blobs that must exist, each with a description of one use.
    pub(crate) required: BTreeMap<Digest, String>,
    /// Text that looks like a digest. A blob of that name is kept if it exists.
    pub(crate) mentioned: HashSet<Digest>,
    /// Rows whose references could not be decoded.
    pub(crate) damaged: Vec<Error>,
    workspace_names: HashMap<String, String>,
}

/// A type of record that can refer to blobs.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Holder {
    Workspace,
    StateVersion,
    StateUpload,
    ConfigurationVersion,
    Run,
    JournalEntry,
    Object,
}

type Reader = fn(&mut References, &Row) -> Result<(), Error>;

impl Holder {
    /// Workspaces come first, because other descriptions use their names.
    pub(crate) const ALL: [Self; 7] = [
        Self::Workspace,
        Self::StateVersion,
        Self::StateUpload,
        Self::ConfigurationVersion,
        Self::Run,
        Self::JournalEntry,
        Self::Object,
    ];

    const fn parts(self) -> (&'static str, &'static str, Reader) {
        match self {
            Self::Workspace => ("workspaces", "workspace", References::workspace),
            Self::StateVersion => ("state_versions", "state_version", References::state_version),
            Self::StateUpload => ("state_uploads", "state_upload", References::state_upload),
            Self::ConfigurationVersion => {
                ("configuration_versions", "configuration_version", References::configuration_version)
            }
            Self::Run => ("runs", "run", References::run),
            Self::JournalEntry => ("journal", "journal_entry", References::journal_entry),
            Self::Object => ("objects", "object", References::object),
        }
    }

    pub(super) const fn table(self) -> &'static str {
        self.parts().0
    }

    /// The record type's column in `blob_refs`.
    pub(super) const fn column(self) -> &'static str {
        self.parts().1
    }

    /// Returns every digest that the row protects from garbage collection.
    pub(super) fn digests(self, row: &Row) -> HashSet<Digest> {
        let mut found = References::default();
        found.add(self, row);
        found.mentioned.extend(found.required.into_keys());
        found.mentioned
    }
}

/// Reads all references.
pub(crate) async fn of(db: &mut Db) -> Result<References, Error> {
    let tables = db.tables().await?;
    let mut found = References::default();
    for holder in Holder::ALL {
        let table = holder.table();
        if !tables.iter().any(|name| name == table) {
            continue;
        }
        let mut rows = Statement::new(format!("SELECT * FROM {table}")).fetch(db);
        while let Some(row) = rows.try_next().await? {
            found.add(holder, &row);
        }
    }
    if tables.iter().any(|name| name == "archive_parts") {
        let mut rows = Statement::new("SELECT list AS id, part FROM archive_parts").fetch(db);
        while let Some(row) = rows.try_next().await? {
            let added = found.archive_part(&row);
            found.damaged.extend(added.err());
        }
    }
    Ok(found)
}

impl References {
    fn add(&mut self, holder: Holder, row: &Row) {
        let (.., read) = holder.parts();
        if let Err(error) = read(self, row) {
            self.damaged.push(error);
            // keep every blob that the damaged row might refer to
            for bytes in row.raw_texts() {
                digests_in(&String::from_utf8_lossy(bytes), &mut self.mentioned);
            }
        }
    }

    fn workspace(&mut self, row: &Row) -> Result<(), Error> {
        self.workspace_names.insert(id(row).to_owned(), text(row, "name")?.unwrap_or_default().to_owned());
        self.require(row, "outputs", digest(row, "outputs")?);
        self.require(row, "masked secrets", digest(row, "state_secrets")?);
        self.require(row, "last settings", digest(row, "last_settings")?);
        if let Some(settings) = json::<Settings>(row, "settings")? {
            self.require(row, "backend secret", settings.backend_secrets.into_values());
        }
        if text(row, "locked_by")? == Some(Lock::DAEMON) {
            // The daemon's reasons name no other blob than the state of a late apply, which may be its only copy.
            let mut states = HashSet::new();
            digests_in(text(row, "lock_reason")?.unwrap_or_default(), &mut states);
            self.require(row, "saved state", states);
        }
        self.mention(row, "settings")?;
        self.mention(row, "lock_reason")
    }

    fn state_version(&mut self, row: &Row) -> Result<(), Error> {
        if text(row, "backing")? != Some("deleted") {
            self.require(row, "state", digest(row, "digest")?);
            self.require(row, "JSON state", digest(row, "json")?);
            self.require(row, "masked secrets", digest(row, "secrets")?);
        }
        Ok(())
    }

    fn state_upload(&mut self, row: &Row) -> Result<(), Error> {
        self.require(row, "JSON state", digest(row, "json")?);
        Ok(())
    }

    fn configuration_version(&mut self, row: &Row) -> Result<(), Error> {
        if text(row, "backing")? != Some("deleted") {
            self.require(row, "configuration", digest(row, "digest")?);
        }
        Ok(())
    }

    /// A part is needed as long as its list.
    fn archive_part(&mut self, row: &Row) -> Result<(), Error> {
        let Some((list, part)) = digest(row, "id")?.zip(digest(row, "part")?) else { return Ok(()) };
        if let Some(used_as) = self.required.get(&list).filter(|_| !self.required.contains_key(&part)) {
            self.required.insert(part, format!("part of the {used_as}"));
        } else if self.mentioned.contains(&list) {
            self.mentioned.insert(part);
        }
        Ok(())
    }

    fn run(&mut self, row: &Row) -> Result<(), Error> {
        let plan = json::<PlanFiles>(row, "plan")?;
        if let Some(plan) = &plan {
            self.require(row, "plan", [plan.plan_excerpt.unwrap_or(plan.plan_digest)]);
            self.require(row, "JSON plan", plan.plan_json.into_iter().chain(plan.masked_plan_json));
            self.require(row, "provider schemas", plan.provider_schemas);
            self.require(row, "variables", plan.plain_variables);
        }
        let logs = json::<BTreeMap<Stage, Digest>>(row, "logs")?.unwrap_or_default();
        self.require(row, "log", logs.into_values());
        self.require(row, "policy report", digest(row, "policy_report")?);
        // Only a run that has no configuration yet needs them. The retry of a removed run may name edits that are gone.
        if text(row, "options")?.is_some_and(|options| options.contains(WORKING_TREE)) {
            self.mention(row, "options")?;
        }
        // Until its upgrade step, an error is a sentence. The blobs that it mentions are kept all the same.
        let failure = json::<Failure>(row, "error").ok().flatten().unwrap_or_default();
        self.require(
            row,
            "saved state",
            failure.saved_states.iter().filter_map(|digest| digest.parse().ok()),
        );
        self.mention(row, "plan")?;
        // A cluster has a copy of this file until the run finishes, and it holds a key.
        if let Some(plan) = plan.filter(|plan| plan.plan_excerpt.is_some()) {
            self.mentioned.remove(&plan.plan_digest);
        }
        self.mention(row, "error")
    }

    fn journal_entry(&mut self, row: &Row) -> Result<(), Error> {
        self.mention(row, "why")
    }

    fn object(&mut self, row: &Row) -> Result<(), Error> {
        self.of_kind(row, "value", |variable: Variable| match variable.value {
            VariableValue::Sensitive(blob) => [Some(blob)],
            VariableValue::Clear(_) | VariableValue::Unlisted(_) => [None],
        })?;
        self.of_kind(row, "secret", |to: Notification| [Some(to.url), to.token])?;
        self.of_kind(row, "secret", |task: RunTask| [Some(task.url), task.hmac_key])?;
        self.of_kind(row, "secret", |task: TaskResult| [Some(task.url), task.hmac_key, Some(task.token)])?;
        self.of_kind(row, "outcomes", |task: TaskResult| [task.outcomes])?;
        self.of_kind(row, "hook reports", |hooks: HookResults| [Some(hooks.checks)])?;
        self.of_kind(row, "upgrade report", |upgrade: UpgradeResult| [Some(upgrade.report)])?;
        self.of_kind(row, "private key", |key: SshKey| [Some(key.value)])?;
        self.of_kind(row, "private key", |key: SigningKey| [Some(key.key)])?;
        self.of_kind(row, "secret", |key: StampKey| [Some(key.key)])?;
        self.of_kind(row, "secret", |client: OAuthClient| [Some(client.token), client.webhook_secret])?;
        self.of_kind(row, "code", |policy: Policy| [policy.code])?;
        self.of_kind(row, "archive", |version: PolicySetVersion| [version.content])?;
        self.of_kind(row, "archive", |version: ModuleVersion| [Some(version.archive)])?;
        // These have no blobs, and are only checked. Tokens and team access are here only in an earlier schema, or if
        // they were too damaged to migrate.
        for decode in [
            decoded::<Token>,
            decoded::<Organization>,
            decoded::<Project>,
            decoded::<Team>,
            decoded::<TeamAccess>,
            decoded::<TeamProjectAccess>,
            decoded::<Membership>,
            decoded::<VariableSet>,
            decoded::<PolicySet>,
            decoded::<RunTrigger>,
            decoded::<WorkspaceTask>,
            decoded::<TaskStageRecord>,
            decoded::<Comment>,
            decoded::<DeletedPlanExport>,
            decoded::<ReservedTagKey>,
            decoded::<AgentPool>,
            decoded::<SignIn>,
            decoded::<Module>,
            decoded::<FileInventory>,
        ] {
            decode(row)?;
        }
        self.mention(row, "data")
    }

    fn of_kind<D: ObjectData, const N: usize>(
        &mut self,
        row: &Row,
        what: &str,
        blobs: fn(D) -> [Option<Digest>; N],
    ) -> Result<(), Error> {
        let blobs = data::<D>(row)?.map(blobs);
        self.require(row, what, blobs.into_iter().flatten().flatten());
        Ok(())
    }

    fn require(&mut self, row: &Row, what: &str, blobs: impl IntoIterator<Item = Digest>) {
        let workspace = ["workspace", "parent", "id"]
            .into_iter()
            .find_map(|column| self.workspace_names.get(text(row, column).ok()??));
        for blob in blobs {
            self.required.entry(blob).or_insert_with(|| match workspace {
                Some(name) => format!("{what} of {}, workspace {name}", id(row)),
                None => format!("{what} of {}", id(row)),
            });
        }
    }

    fn mention(&mut self, row: &Row, column: &str) -> Result<(), Error> {
        digests_in(text(row, column)?.unwrap_or_default(), &mut self.mentioned);
        Ok(())
    }
}

/// The data of an object, if it is of this kind.
fn data<D: ObjectData>(row: &Row) -> Result<Option<D>, Error> {
    if text(row, "kind")? != Some(D::KIND) {
        return Ok(None);
    }
    Ok(Some(read_from(&Table::<D>::OBJECTS, row)?.data))
}

fn decoded<D: ObjectData>(row: &Row) -> Result<(), Error> {
    data::<D>(row).map(drop)
}

fn id(row: &Row) -> &str {
    row.try_get("id").unwrap_or("an unidentified row")
}

fn damaged(row: &Row, column: &str, reason: impl std::fmt::Display) -> Error {
    Error::damaged(id(row), format!("{column}: {reason}"))
}

/// `None` if the value is null, or if the column was added by a later migration.
fn text<'r>(row: &'r Row, column: &str) -> Result<Option<&'r str>, Error> {
    match row.try_get(column) {
        Err(sqlx::Error::ColumnNotFound(_)) => Ok(None),
        read => read.map_err(|error| damaged(row, column, error)),
    }
}

fn digest(row: &Row, column: &str) -> Result<Option<Digest>, Error> {
    text(row, column)?.map(str::parse).transpose().map_err(|error| damaged(row, column, error))
}

fn json<T: DeserializeOwned>(row: &Row, column: &str) -> Result<Option<T>, Error> {
    text(row, column)?.map(serde_json::from_str).transpose().map_err(|error| damaged(row, column, error))
}
