//! Compares Signalbox with the ledger, during a history and at its end.

use std::fs;
use std::path::Path;
use std::time::Duration;

use lifecycle::{Stage, State};
use store::{PageRequest, Run};

use crate::actions::{Action, Kind};
use crate::terraform::{self, SECRET};
use crate::world::{DAEMON, World};

impl World {
    pub fn verify_step(&mut self, action: Action) {
        for id in Vec::from_iter(self.hosts.iter().flat_map(|host| host.machine.applying())) {
            let is_abandoned = self.ledger().run(id).is_abandoned;
            if !is_abandoned
                && self.hosts[DAEMON].process.is_some()
                && self.find_run(id).unwrap().state.is_final()
            {
                self.fail(&format!("{id} ended while it was applying"));
            }
        }
        let violation = self.ledger().violations.first().cloned();
        if let Some(violation) = violation {
            self.fail(&format!("after {action:?}, {violation}"));
        }
    }

    fn fail(&mut self, violation: &str) -> ! {
        let journal =
            self.call_engine(async |engine| engine.store().journal_after(0, u32::MAX).await.unwrap());
        let lines = journal.iter().map(|entry| format!("\n{} {:?} {:?}", entry.run, entry.to, entry.why));
        panic!("{violation}{}", String::from_iter(lines));
    }

    /// Heals all machines, unblocks every run, and verifies the final states and logs.
    pub fn recover_and_verify(&mut self) {
        self.crash_after = None;
        self.perform(&[Action::Heal]).finish_runs();
        self.verify_states();
        // An unattended run must be safe whatever came before.
        self.perform(&[Action::Queue(Kind::ConfirmedInAdvance)]).finish_runs();
        self.verify_logs();
    }

    fn finish_runs(&mut self) {
        let (mut previous, mut unchanged) = (Vec::new(), 0);
        for _ in 0..200 {
            let runs = self.unfinished_runs();
            let has_claims = self.hosts.iter().any(|host| {
                fs::read_dir(host.machine.data_dir().join("jobs")).is_ok_and(|claims| claims.count() > 0)
            });
            let versions = Vec::from_iter(runs.iter().map(|run| (run.id, run.version)));
            unchanged = if versions == previous { unchanged + 1 } else { 0 };
            previous = versions;
            if runs.is_empty() && !has_claims {
                return;
            } else if self.hosts.iter().any(|host| !host.machine.applying().is_empty()) {
                unchanged = 0;
                self.perform(&[Action::Ticks(1)]);
            } else if runs.iter().any(|run| run.state.waits_for_person()) {
                self.perform(&[Action::Discard]);
            } else if runs.iter().all(|run| run.state == State::Pending)
                && self.read_workspace().lock.is_some()
            {
                self.perform(&[Action::Unlock]);
            } else if runs.iter().any(waits_for_lost_agent) && !has_claims {
                self.force_cancel(waits_for_lost_agent);
            } else if unchanged < 9 {
                self.advance(Duration::from_secs(10));
            } else {
                break;
            }
        }
        self.fail("a run or a job neither ends nor names what it waits for");
    }

    fn verify_states(&mut self) {
        let disks = String::from_iter(self.hosts.iter().map(|host| contents(&host.machine.directory)));
        let objects = Vec::from_iter(
            self.ledger().objects.iter().map(|(id, object)| (id.clone(), object.must_be_recoverable)),
        );
        let workspace = self.workspace;
        let newest_first = self.call_engine(async |engine| {
            let mut states = Vec::new();
            for version in
                engine.store().state_versions(workspace, PageRequest::first(100)).await.unwrap().items
            {
                states.push(terraform::State::parse(
                    &engine.store().blobs().read(version.digest).await.unwrap(),
                ));
            }
            states
        });
        for (id, must_be_recoverable) in objects {
            if must_be_recoverable && !disks.contains(&format!("\"id\":\"{id}\"")) {
                self.fail(&format!("no state has {id}"));
            }
            if newest_first.iter().position(|state| state.resources.values().any(|known| *known == id))
                > Some(0)
            {
                self.fail(&format!("a state without {id} replaced one with it"));
            }
        }
    }

    fn verify_logs(&mut self) {
        let applied = Vec::from_iter(
            self.ledger().runs.iter().filter(|(_, facts)| facts.was_applied).map(|(id, _)| *id),
        );
        for id in applied {
            let Some(run) = self.find_run(id) else { continue };
            let log = self.call_engine(async |engine| engine.open_log(&run, Stage::Apply).await.unwrap());
            if log.is_some_and(|log| String::from_utf8_lossy(&log.read(0, 1 << 20).unwrap()).contains(SECRET))
            {
                self.fail(&format!("the log of {id} shows a state"));
            }
        }
    }
}

fn waits_for_lost_agent(run: &Run) -> bool {
    run.stall.as_ref().is_some_and(|stall| {
        stall.machine.starts_with("agent machine-") && stall.cause.contains("force-cancel")
    })
}

/// The text of all files below `path`, except the database's.
fn contents(path: &Path) -> String {
    if path.is_symlink() || path.to_string_lossy().contains("signalbox.db") {
        return String::new();
    }
    match fs::read_dir(path) {
        Ok(entries) => entries.map(|entry| contents(&entry.unwrap().path())).collect(),
        Err(_) => fs::read_to_string(path).unwrap_or_default(),
    }
}
