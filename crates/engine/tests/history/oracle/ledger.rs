//! The simulated infrastructure, and what users agreed to have done to it.

use std::collections::{BTreeMap, BTreeSet};

use jiff::Timestamp;
use lifecycle::id::RunId;

use crate::process::now;
use crate::settings::{Kind, Workspace};
use crate::simulation::controls::Person;
use crate::simulation::outputs::Outputs;
use crate::simulation::plan::Plan;
use crate::simulation::state::{Resources, State};

/// A piece of infrastructure.
#[derive(Debug)]
pub struct Object {
    pub workspace: Workspace,
    source: String,
    address: String,
    /// The value that was applied last.
    value: usize,
    /// Whether it was changed outside Terraform since.
    pub has_drifted: bool,
    pub run: RunId,
    pub machine: usize,
    /// Whether a state with it was written, and no simulated disaster has destroyed every copy.
    pub must_be_recoverable: bool,
    /// Whether a user removed it from the state, or rolled back to one without it.
    pub was_forgotten: bool,
    /// Whether a user has added it to another workspace's state.
    pub is_claimed: bool,
    /// For how many ticks its agent could have uploaded that state.
    pub connected_ticks: u32,
}

/// A change of a workspace's outputs.
#[derive(Debug)]
pub struct OutputVersion {
    pub workspace: Workspace,
    pub outputs: Outputs,
    pub written_at: Timestamp,
    /// The apply that wrote it, or `None` for a user's state.
    pub by: Option<RunId>,
}

/// A confirmation that the daemon has accepted.
#[derive(Debug, Clone, Copy)]
pub struct Confirmation {
    pub by: Person,
    pub at: Timestamp,
    /// Whether a rule then kept it from counting.
    pub was_ignored: bool,
}

/// A run's observed history, which a restore does not undo. Times are values of [`Ledger::moment`].
#[derive(Debug, Default)]
pub struct RunRecord {
    pub kind: Kind,
    pub was_queued_with_auto_apply: bool,
    /// Auto-apply was turned off before its apply left the queue, and is still off.
    pub lost_auto_apply: bool,
    pub confirmations: Vec<Confirmation>,
    /// The freezes that the owner has overridden for it.
    pub overridden: BTreeSet<String>,
    /// When an edit of the config file lifted a freeze that held its plan.
    pub thawed_at: Option<Timestamp>,
    /// Whether a user was told that it is discarded.
    pub is_rejected: bool,
    pub is_confirmed_in_advance: bool,
    pub has_failed_hook: bool,
    /// Whether a force-cancel or restore abandoned the run.
    pub is_abandoned: bool,
    planned_at: u64,
    /// The objects that its plan knew.
    known: BTreeSet<String>,
    destroys_all: bool,
    /// The workspace in which its apply began.
    pub applied_in: Option<Workspace>,
    result_arrived_at: Option<u64>,
}

impl RunRecord {
    pub const fn is_confirmed(&self) -> bool {
        !self.confirmations.is_empty()
    }
}

/// A user accepted that these applies may have left objects other than the known ones.
#[derive(Debug)]
struct WriteOff {
    /// The plan, or `None` for a resume.
    by: Option<RunId>,
    workspace: Workspace,
    applies: BTreeSet<RunId>,
    known: BTreeSet<String>,
}

#[derive(Debug, Default)]
pub struct Ledger {
    /// Increases whenever the system has become idle.
    pub moment: u64,
    /// The existing objects, by ID.
    pub objects: BTreeMap<String, Object>,
    pub runs: BTreeMap<RunId, RunRecord>,
    /// Oldest first.
    pub output_versions: Vec<OutputVersion>,
    /// When users pushed a state.
    pub pushed_at: Vec<(Workspace, u64)>,
    /// Who has tried to push a state since the last one was accepted.
    pub pushed_by: BTreeMap<Workspace, BTreeSet<Person>>,
    /// The workspaces whose lock a user has seen, and has not removed.
    pub locked: BTreeSet<Workspace>,
    /// Whether anything has happened after which a state may differ from the infrastructure.
    pub is_disturbed: bool,
    pub violations: Vec<String>,
    created: u32,
    planned_in: BTreeMap<RunId, Workspace>,
    write_offs: Vec<WriteOff>,
    /// Applies whose consent has not been checked. They may begin before the journal has shown how their runs were queued.
    unchecked: Vec<RunId>,
}

impl Ledger {
    pub fn run(&mut self, run: RunId) -> &mut RunRecord {
        self.runs.entry(run).or_default()
    }

    pub fn objects_of(&mut self, workspace: Workspace) -> impl Iterator<Item = (&String, &mut Object)> {
        self.objects.iter_mut().filter(move |(_, object)| object.workspace == workspace)
    }

    /// The values that applies have left in the workspace.
    pub fn resources(&self, workspace: Workspace) -> Resources {
        let objects = self.objects.values().filter(|object| object.workspace == workspace);
        objects.map(|object| (object.address.clone(), object.value)).collect()
    }

    /// What a reader of the workspace's outputs gets.
    pub fn outputs(&self, workspace: Workspace) -> Outputs {
        let last = self.output_versions.iter().rfind(|version| version.workspace == workspace);
        last.map(|version| version.outputs.clone()).unwrap_or_default()
    }

    pub fn write_outputs(&mut self, workspace: Workspace, outputs: Outputs, by: Option<RunId>) {
        self.output_versions.push(OutputVersion { workspace, outputs, written_at: now(), by });
    }

    /// The actual values of a state's resources, without those that no longer exist.
    pub fn refresh(&self, state: &State) -> Resources {
        let existing = state.instances.iter().filter_map(|(address, instance)| {
            let object = self.objects.get(&instance.object)?;
            Some((address.clone(), object.value + if object.has_drifted { 1000 } else { 0 }))
        });
        existing.collect()
    }

    pub fn begin_plan(&mut self, run: RunId, workspace: Workspace, plan: &Plan) {
        self.planned_in.insert(run, workspace);
        self.run(run).planned_at = self.moment;
        self.run(run).known = plan.prior.instances.values().map(|instance| instance.object.clone()).collect();
    }

    /// A user confirmed this plan after a warning, or it found that the state matches the configuration.
    pub fn write_off_unknown_objects(&mut self, by: RunId) {
        let applied = self.runs.iter().filter(|(id, record)| **id != by && record.applied_in.is_some());
        let applies = applied.map(|(id, _)| *id).collect();
        let (workspace, known) = (self.planned_in[&by], self.run(by).known.clone());
        self.write_offs.push(WriteOff { by: Some(by), workspace, applies, known });
    }

    /// A user has ended a pause that warned of the workspace's state.
    pub fn write_off_on_resume(&mut self, workspace: Workspace, known: BTreeSet<String>) {
        let applied = self.runs.iter().filter(|(_, record)| record.applied_in.is_some());
        let applies = applied.map(|(id, _)| *id).collect();
        self.write_offs.push(WriteOff { by: None, workspace, applies, known });
    }

    /// Restores a run's earlier confirmations, because the daemon has refused another.
    pub fn retract_confirmation(&mut self, run: RunId, earlier: Vec<Confirmation>) {
        self.write_offs.retain(|entry| entry.by != Some(run) || !earlier.is_empty());
        self.run(run).confirmations = earlier;
    }

    pub fn carry_confirmations(&mut self, from: RunId, to: RunId) {
        self.run(to).confirmations = self.runs[&from].confirmations.clone();
        if self.write_offs.iter().any(|entry| entry.by == Some(from)) {
            self.write_off_unknown_objects(to);
        }
    }

    fn is_written_off(&self, id: &str) -> bool {
        let object = &self.objects[id];
        self.write_offs.iter().any(|entry| {
            entry.workspace == object.workspace
                && entry.by.is_none_or(|by| self.runs[&by].kind != Kind::PlanOnly)
                && entry.applies.contains(&object.run)
                && !entry.known.contains(id)
        })
    }

    fn require(&mut self, holds: bool, run: RunId, violation: &str) {
        if !holds {
            self.violations.push(format!("{run} {violation}"));
        }
    }

    pub fn begin_apply(&mut self, run: RunId, workspace: Workspace, plan: &Plan) {
        let was_applied = self.run(run).applied_in.replace(workspace).is_some();
        self.run(run).destroys_all = plan.destroys_all();
        self.unchecked.push(run);
        let results = self.runs.values().filter_map(|other| other.applied_in.zip(other.result_arrived_at));
        let planned_at = self.runs[&run].planned_at;
        let is_outdated = results
            .chain(self.pushed_at.iter().copied())
            .any(|(other, at)| other == workspace && planned_at < at && at < self.moment);
        self.require(!was_applied, run, "was applied twice");
        self.require(!self.runs[&run].is_rejected, run, "was applied after a user had discarded it");
        self.require(!self.locked.contains(&workspace), run, "was applied in a locked workspace");
        self.require(!is_outdated, run, "was applied although another state had arrived since its plan");
        self.require(self.is_disturbed || plan.before == self.resources(workspace), run, "has a stale plan");
    }

    /// Whether a state may have arrived since the plan. In the queue, only a late result can do that.
    pub fn may_be_outdated(&self, run: RunId, workspace: Workspace) -> bool {
        let record = &self.runs[&run];
        let mut others =
            self.runs.iter().filter(|(id, other)| **id != run && other.applied_in == Some(workspace));
        self.pushed_at.iter().any(|(other, at)| *other == workspace && *at >= record.planned_at)
            || others.any(|(_, other)| {
                record.kind == Kind::Saved
                    || other.result_arrived_at >= Some(record.planned_at)
                    || other.is_abandoned
            })
    }

    /// Checks the applies that have begun since the last call.
    pub fn check_consent(&mut self) {
        for run in std::mem::take(&mut self.unchecked) {
            let record = &self.runs[&run];
            let by_setting = record.kind == Kind::Normal
                && record.was_queued_with_auto_apply
                && !record.lost_auto_apply
                && !record.destroys_all;
            let has_consent = record.is_confirmed() || record.is_confirmed_in_advance || by_setting;
            self.require(has_consent, run, "was applied without consent");
        }
    }

    pub fn result_arrived(&mut self, run: RunId) {
        let (moment, record) = (self.moment, self.run(run));
        if record.applied_in.is_some() {
            record.result_arrived_at.get_or_insert(moment);
        }
    }

    /// Returns the new object's ID.
    pub fn create(
        &mut self,
        run: RunId,
        machine: usize,
        source: &str,
        address: &str,
        value: usize,
    ) -> String {
        let workspace = self.planned_in[&run];
        let exists = self.objects.iter().any(|(id, object)| {
            object.workspace == workspace && object.address == address && !self.is_written_off(id)
        });
        self.require(!exists || self.runs[&run].is_abandoned, run, &format!("created {address} twice"));
        self.created += 1;
        let id = format!("arn:object-{}", self.created);
        let object = Object {
            workspace,
            source: source.to_owned(),
            address: address.to_owned(),
            value,
            has_drifted: false,
            run,
            machine,
            must_be_recoverable: true,
            was_forgotten: false,
            is_claimed: false,
            connected_ticks: 0,
        };
        self.objects.insert(id.clone(), object);
        id
    }

    pub fn update(&mut self, id: &str, value: usize) {
        if let Some(object) = self.objects.get_mut(id) {
            (object.value, object.has_drifted) = (value, false);
        }
    }

    pub fn destroy(&mut self, run: RunId, source: &str, id: &str) {
        let Some(object) = self.objects.get(id) else { return };
        let is_allowed = object.source == source || self.runs[&run].is_confirmed() || self.is_written_off(id);
        let is_free = !object.is_claimed || self.runs[&run].is_confirmed();
        self.require(is_allowed, run, "destroyed another source's resource without a confirmation");
        self.require(is_free, run, "destroyed another workspace's resource without a confirmation");
        self.objects.remove(id);
    }
}
