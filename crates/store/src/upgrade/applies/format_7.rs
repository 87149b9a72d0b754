//! What step 9 reads: the rows of format 7 and earlier, as steps 1 to 7 leave them.

use std::collections::{BTreeMap, BTreeSet};

use jiff::Timestamp;
use serde::Deserialize;
use serde::de::IgnoredAny;

use crate::Error;
use crate::db::Row;
use crate::sql::read::Record;

pub(super) const LAUNCHED_RUNS: &str = "SELECT r.id, r.workspace, w.name, w.organization, r.state, r.final, r.facts, \
    r.options, r.plan, r.created_by, r.confirmed_by, r.state_changed_at, r.status_timestamps, c.commit_sha, \
    c.created_by AS uploaded_by FROM runs r JOIN workspaces w ON w.id = r.workspace \
    LEFT JOIN configuration_versions c ON c.id = r.configuration_version \
    WHERE r.seq BETWEEN $1 AND $2 AND r.status_timestamps LIKE '%applying-at%'";

pub(super) const PUSHED_STATES: &str = "SELECT s.id, s.workspace, w.name, w.organization, s.serial, s.created_at, \
    s.created_by FROM state_versions s JOIN workspaces w ON w.id = s.workspace \
    WHERE s.seq BETWEEN $1 AND $2 AND s.run IS NULL";

pub(super) struct Workspace {
    pub(super) id: String,
    pub(super) name: String,
    pub(super) organization: String,
}

impl Workspace {
    fn read(record: &Record<'_>) -> Result<Self, Error> {
        Ok(Self {
            id: record.get("workspace")?,
            name: record.get("name")?,
            organization: record.get("organization")?,
        })
    }
}

/// A run whose apply was launched.
pub(super) struct Run {
    pub(super) id: String,
    pub(super) workspace: Workspace,
    pub(super) state: String,
    pub(super) facts: Facts,
    pub(super) options: Options,
    pub(super) plan: Option<Plan>,
    pub(super) created_by: String,
    pub(super) confirmed_by: Option<String>,
    pub(super) launched_at: Timestamp,
    pub(super) ended_at: Option<Timestamp>,
    pub(super) fetched_commit: Option<String>,
    pub(super) uploaded_by: Option<String>,
}

impl Run {
    pub(super) fn read(row: &Row) -> Result<Self, Error> {
        let record = Record::new(row)?;
        let changed_at = record.parse("state_changed_at")?;
        let timestamps: BTreeMap<String, Timestamp> = record.json("status_timestamps")?;
        Ok(Self {
            id: record.get("id")?,
            workspace: Workspace::read(&record)?,
            state: record.get("state")?,
            facts: record.json("facts")?,
            options: record.json("options")?,
            plan: record.json_some("plan")?,
            created_by: record.get("created_by")?,
            confirmed_by: record.get("confirmed_by")?,
            launched_at: timestamps.get("applying-at").copied().unwrap_or(changed_at),
            ended_at: record.get::<bool>("final")?.then_some(changed_at),
            fetched_commit: record.get("commit_sha")?,
            uploaded_by: record.get("uploaded_by")?,
        })
    }

    pub(super) fn reviewed(&self) -> Option<&Reviewed> {
        self.plan.as_ref()?.reviewed.as_ref()
    }

    /// Its ID, and that of the pull request's plan that it was compared with.
    pub(super) fn with_reviewed_run(&self) -> impl Iterator<Item = &String> {
        self.reviewed().map(|reviewed| &reviewed.run).into_iter().chain([&self.id])
    }
}

#[derive(Deserialize)]
pub(super) struct Facts {
    pub(super) destroy: bool,
    pub(super) consent: String,
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "kebab-case")]
pub(super) struct Options {
    pub(super) message: String,
    pub(super) refresh_only: bool,
    pub(super) target_addrs: Vec<String>,
    pub(super) exclude_addrs: Vec<String>,
    pub(super) replace_addrs: Vec<String>,
    pub(super) variable_names: Vec<String>,
    pub(super) state_edit: Option<IgnoredAny>,
    pub(super) undoes: Option<Undone>,
    pub(super) commit: Option<Commit>,
}

#[derive(Deserialize)]
pub(super) struct Undone {
    pub(super) run: String,
}

#[derive(Deserialize)]
pub(super) struct Commit {
    pub(super) sha: String,
}

#[derive(Deserialize)]
pub(super) struct Plan {
    pub(super) additions: u64,
    pub(super) changes: u64,
    pub(super) destructions: u64,
    pub(super) imports: u64,
    pub(super) forgets: Option<u64>,
    pub(super) moves: Option<u64>,
    pub(super) basis: Option<Basis>,
    pub(super) reviewed: Option<Reviewed>,
    #[serde(default)]
    pub(super) approvals: Approvals,
}

#[derive(Deserialize)]
pub(super) struct Basis {
    #[serde(default)]
    pub(super) flags: Vec<Flag>,
}

/// What step 5 has made of a hazard. It names either a run, or a state version as its subject.
#[derive(Deserialize)]
pub(super) struct Flag {
    pub(super) kind: String,
    pub(super) run: Option<String>,
    pub(super) subject: String,
}

#[derive(Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(super) struct Reviewed {
    pub(super) pull_request: PullRequest,
    #[serde(default)]
    pub(super) others: Vec<u64>,
    pub(super) run: String,
    pub(super) difference_count: u64,
}

#[derive(Clone, Deserialize)]
pub(super) struct PullRequest {
    pub(super) number: u64,
    pub(super) title: String,
    pub(super) author: String,
    pub(super) url: String,
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "kebab-case")]
pub(super) struct Approvals {
    pub(super) authors: Option<Contributions>,
    pub(super) confirmations: Vec<Confirmation>,
    pub(super) overridden_rules: BTreeMap<String, String>,
}

#[derive(Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(super) struct Contributions {
    pub(super) all: Vec<Authors>,
    pub(super) is_provisional: bool,
}

#[derive(Deserialize)]
pub(super) struct Authors {
    pub(super) users: BTreeSet<String>,
    pub(super) unknown: Option<String>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct Confirmation {
    pub(super) by: String,
    pub(super) seen: Option<BTreeSet<String>>,
    pub(super) rules: BTreeMap<String, bool>,
}

/// An entry of the journal.
pub(super) struct Transition {
    pub(super) run: String,
    pub(super) by: Option<String>,
    pub(super) why: Option<String>,
    pub(super) is_policy_override: bool,
    pub(super) is_confirmation: bool,
}

impl Transition {
    pub(super) fn read(row: &Row) -> Result<Self, Error> {
        let record = Record::new(row)?;
        let from: &str = record.get("from_state")?;
        let to: &str = record.get("to_state")?;
        let rule: &str = record.get("rule")?;
        Ok(Self {
            run: record.get("run")?,
            by: record.get("by_user")?,
            why: record.get("why")?,
            is_policy_override: from == "policy-override" && matches!(rule, "T13" | "PlanSaved"),
            is_confirmation: matches!(to, "tasks:pre-apply" | "applying:queued")
                && matches!(rule, "T9" | "T17" | "SavedPlanConfirmed"),
        })
    }
}

/// A comment on a run.
#[derive(Deserialize)]
pub(super) struct Note {
    pub(super) by: String,
    pub(super) body: String,
    pub(super) kind: Option<String>,
}

/// A state version that no run has written.
pub(super) struct Push {
    pub(super) id: String,
    pub(super) workspace: Workspace,
    pub(super) serial: u64,
    pub(super) at: Timestamp,
    pub(super) by: String,
}

impl Push {
    pub(super) fn read(row: &Row) -> Result<Self, Error> {
        let record = Record::new(row)?;
        Ok(Self {
            id: record.get("id")?,
            workspace: Workspace::read(&record)?,
            serial: record.get::<i64>("serial")?.cast_unsigned(),
            at: record.parse("created_at")?,
            by: record.get("created_by")?,
        })
    }
}
