//! Runs the phases of an import in order.

use std::collections::{BTreeMap, HashMap, HashSet};

use futures::future::LocalBoxFuture;
use reqwest::Method;

use crate::api::Api;
use crate::copy::Writer;
use crate::cutover::{Cutover, Outcome};
use crate::declared::{self, is_declared};
use crate::document::{Resource, elements};
use crate::error::{Error, Result, ensure};
use crate::options::{Mode, Options, Progress, matches_any, run_phase};
use crate::pairing::Pairing;
use crate::report::{Finding, Kind, Report, Status, WorkspaceReport};
use crate::snapshot::{List, Object, Snapshot, is_owner};
use crate::{assess, backend, environment, marker, unsupported};

/// Previews or performs an import. Calling it again continues where it stopped.
///
/// # Errors
/// If a server is unavailable, or an organization cannot be read. The report has the failures of single objects.
pub fn import<'a>(
    source: &'a Api,
    destination: &'a Api,
    options: &'a Options,
    progress: Progress<'a>,
) -> LocalBoxFuture<'a, Result<Report>> {
    Box::pin(async move { Import { source, destination, options, progress }.run().await })
}

struct Import<'a> {
    source: &'a Api,
    destination: &'a Api,
    options: &'a Options,
    progress: Progress<'a>,
}

impl Import<'_> {
    async fn run(&self) -> Result<Report> {
        let name = &self.options.organization;
        if name.is_empty() || !name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_".contains(&byte))
        {
            return Err(Error::Invalid("an organization's name has only letters, digits, - and _".into()));
        }
        let into = self.destination_organization().await?;
        let mut destination = self.read_destination(&into, "Reading Signalbox").await?;
        let mut source = self.read_source(&destination).await?;
        environment::extract_var_files(&mut source);
        declared::mark(&source, &mut destination, self.options);
        declared::move_variables(&mut source, &destination);
        let mut findings = Vec::new();
        if self.options.mode != Mode::Preview {
            findings = self.copy_settings(&source, destination).await?;
            destination = self.read_destination(&into, "Checking the copies").await?;
            declared::mark(&source, &mut destination, self.options);
        }
        let pairing = Pairing::new(&source, &destination, self.options);
        let policies = format!("../signalbox/v1/organizations/{into}/policy-sets");
        let policies = self.destination.call(Method::GET, &policies, None).await?;
        findings.extend(assess::findings(&pairing, self.options.mode));
        findings.extend(unsupported::findings(&pairing, elements(&policies)));
        // With local execution, the source never sees the configuration.
        let remote =
            Vec::from_iter(pairing.pending.iter().filter(|one| one.text("execution-mode") != "local"));
        let steps = remote.iter().map(|original| backend::finding(self.source, original));
        findings
            .extend(run_phase(self.progress, "Reading configurations", steps).await?.into_iter().flatten());
        for finding in &mut findings {
            if finding.kind != Kind::Error && matches_any(&self.options.ignore, &finding.id) {
                finding.holds.clear();
            }
        }
        let mut outcomes = match self.options.mode {
            Mode::State => self.move_states(&pairing, &findings).await?,
            Mode::Preview | Mode::Settings => HashMap::new(),
        };
        let mut workspaces = Vec::new();
        for original in &pairing.selected {
            let outcome = outcomes.remove(&original.id).unwrap_or_default();
            let status = if outcome.is_moved { Status::Moved } else { status(pairing.copy(&original.id)) };
            findings.extend(outcome.findings);
            workspaces.push(WorkspaceReport { name: original.name().into(), status, state: outcome.state });
        }
        Ok(Report {
            mode: self.options.mode,
            counts: counts(&pairing),
            workspaces,
            findings: merged(findings),
        })
    }

    /// The user's first organization, which all other commands use too.
    async fn destination_organization(&self) -> Result<String> {
        let organization =
            self.destination.list("organizations").await?.into_iter().next().unwrap_or_default();
        ensure(is_owner(&organization), "an import needs the token of an owner in Signalbox")?;
        Ok(organization.id)
    }

    async fn read_destination(&self, name: &str, phase: &'static str) -> Result<Snapshot> {
        let lists_of = |workspace: &Resource| -> &'static [List] {
            match workspace.text("source-name") {
                marker::UNFINISHED => &[List::VARIABLES, List::ACCESS, List::ATTACHED_TASKS],
                _ if is_declared(workspace) && self.options.selects(workspace.name()) => {
                    &[List::ATTACHED_TASKS]
                }
                _ => &[],
            }
        };
        Snapshot::read(self.destination, name, &lists_of, phase, self.progress).await
    }

    async fn read_source(&self, destination: &Snapshot) -> Result<Snapshot> {
        let imported: HashSet<_> =
            destination.workspaces.iter().filter_map(|one| marker::original_id(one)).collect();
        let lists_of = |workspace: &Resource| -> &'static [List] {
            if self.options.selects(workspace.name()) {
                &[
                    List::VARIABLES,
                    List::ACCESS,
                    List::TAGS,
                    List::TRIGGERS,
                    List::CONSUMERS,
                    List::NOTIFICATIONS,
                    List::ATTACHED_TASKS,
                ]
            } else if imported.contains(workspace.id.as_str()) {
                &[List::TRIGGERS, List::CONSUMERS]
            } else {
                &[]
            }
        };
        let name = &self.options.organization;
        let source =
            Snapshot::read(self.source, name, &lists_of, "Reading the source", self.progress).await?;
        for pattern in &self.options.workspaces {
            if !source.workspaces.iter().any(|one| text::matches_wildcard(pattern, one.name())) {
                return Err(Error::Invalid(format!(
                    "no workspace that the token can read matches {pattern:?}"
                )));
            }
        }
        Ok(source)
    }

    async fn copy_settings(&self, source: &Snapshot, mut destination: Snapshot) -> Result<Vec<Finding>> {
        let pairing = Pairing::new(source, &destination, self.options);
        if pairing.pending.is_empty() && !pairing.selected.is_empty() {
            return Ok(Vec::new());
        }
        let writer = Writer::new(self.destination);
        writer.teams_and_projects(source, &mut destination).await?;

        let pairing = Pairing::new(source, &destination, self.options);
        let steps = pairing.pending.iter().map(|original| writer.workspace(self.source, &pairing, original));
        run_phase(self.progress, "Copying workspaces", steps).await?;

        let workspaces = self.destination.list(&List::WORKSPACES.of(&destination.organization)).await?;
        destination.workspaces = workspaces.into_iter().map(Object::from).collect();
        declared::mark(source, &mut destination, self.options);
        let pairing = Pairing::new(source, &destination, self.options);
        writer.shared_settings(&pairing).await?;
        let steps = source.workspaces.iter().map(|original| writer.links(&pairing, original));
        run_phase(self.progress, "Linking workspaces", steps).await?;
        Ok(writer.into_findings())
    }

    async fn move_states(
        &self,
        pairing: &Pairing<'_>,
        findings: &[Finding],
    ) -> Result<HashMap<String, Outcome>> {
        let held: HashSet<&str> = findings.iter().flat_map(|one| &one.holds).map(String::as_str).collect();
        let Self { source, destination, .. } = *self;
        let mut ready = Vec::new();
        for original in pairing.selected.iter().filter(|one| !held.contains(one.name())) {
            let copy = pairing.copy(&original.id).filter(|copy| status(Some(copy)) == Status::Prepared);
            ready.extend(copy.map(|copy| Cutover { source, destination, pairing, original, copy }));
        }
        let steps = ready.iter().map(async |cutover| Ok((cutover.original.id.clone(), cutover.run().await?)));
        Ok(run_phase(self.progress, "Moving states", steps).await?.into_iter().collect())
    }
}

fn status(copy: Option<&Object>) -> Status {
    match copy {
        None => Status::New,
        Some(copy)
            if is_declared(copy)
                && !marker::is_finished(copy)
                && !marker::has_lock(copy, marker::DESTINATION_LOCK) =>
        {
            Status::New
        }
        Some(copy) if marker::is_finished(copy) && !marker::has_lock(copy, marker::DESTINATION_LOCK) => {
            Status::Moved
        }
        Some(_) => Status::Prepared,
    }
}

/// Sorts and merges findings by kind and ID, keeping the first message, which is the most specific.
fn merged(mut findings: Vec<Finding>) -> Vec<Finding> {
    findings.sort_by(|one, other| (one.kind, &one.id).cmp(&(other.kind, &other.id)));
    findings.dedup_by(|later, first| {
        let is_same = (later.kind, &later.id) == (first.kind, &first.id);
        if is_same {
            first.holds.append(&mut later.holds);
        }
        is_same
    });
    findings
}

fn counts(pairing: &Pairing<'_>) -> BTreeMap<&'static str, usize> {
    let Snapshot { organization, projects, sets, .. } = pairing.source;
    let objects = || pairing.selected.iter().copied().chain(projects).chain(sets);
    let total = |list| objects().map(|object| object.items(list).len()).sum::<usize>();
    BTreeMap::from([
        ("project", projects.len()),
        ("run_trigger", total(List::TRIGGERS)),
        ("team", organization.items(List::TEAMS).len()),
        ("team_grant", total(List::ACCESS) + total(List::PROJECT_ACCESS)),
        ("variable", total(List::VARIABLES) + total(List::SET_VARIABLES)),
        ("variable_set", sets.len()),
        ("workspace", pairing.selected.len()),
    ])
}
