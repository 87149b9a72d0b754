//! The change list and the change review page.
//!
//! The whole page is drawn from one read of the change, so its sentence, buttons and boxes agree.

use std::collections::{BTreeMap, HashMap, HashSet};

use askama::Template;
use axum::extract::{Path, Query};
use axum::http::HeaderMap;
use axum::response::{Html, IntoResponse as _, Redirect, Response};
use jiff::Timestamp;
use review::edits::{Edits, Outlier, Section, SharedWarning};
use wire::{ChangeReview, ChangeRun, ChangeSummary, NextStep};

use crate::change_actions;
use crate::change_forms::{ChangeForms, is_confirmable};
use crate::change_stages::{self, RolloutStep};
use crate::graph::{Graph, Step};
use crate::layout::{Layout, page};
use crate::parts::{PageLinks, PageQuery};
use crate::plan::{Blocks, PlanQuery, Plans};
use crate::problem::Result;
use crate::redirects::safe_redirect;
use crate::run_checks::ChecksSection;
use crate::session::CurrentUser;

const PAGE_SIZE: u32 = 25;
const MAX_UNFOLDED_RUNS: usize = 10;
pub(crate) const MAX_OUTLIERS: usize = 10;
/// The most destroyed resources of one plan that the confirmation names.
const MAX_LISTED_DESTROYS: usize = 10;

#[derive(Template)]
#[template(path = "change_list.html")]
struct ListPage {
    layout: Layout,
    changes: Vec<ChangeSummary>,
    pages: PageLinks,
}

pub(crate) async fn list(
    user: CurrentUser,
    Path(organization): Path<String>,
    Query(query): Query<PageQuery>,
) -> Result<Html<String>> {
    let found = user.client.in_organization(&organization).list_changes(query.number(), PAGE_SIZE).await?;
    let pages = query.links(found.has_more);
    page(&ListPage { layout: Layout::new(&user, &organization, "changes"), changes: found.changes, pages })
}

#[derive(Template)]
#[template(path = "change.html")]
struct ChangePage<'a> {
    layout: Layout,
    organization: &'a str,
    change: &'a ChangeReview,
    graph: Graph<'a>,
    steps: Vec<RolloutStep<'a>>,
    next: Option<NextStep>,
    query: PlanQuery,
    names: Vec<&'a str>,
    warnings: &'a [SharedWarning],
    sections: Vec<SectionView<'a>>,
    drift: Blocks,
    checks: ChecksSection,
    forms: ChangeForms<'a>,
    /// See [`change_actions::chosen_at`].
    chosen_at: Option<Timestamp>,
    outliers: Vec<Outlier<'a>>,
    /// For each run's ID, what its plan destroys or forgets.
    losses: HashMap<&'a str, Vec<String>>,
}

struct SectionView<'a> {
    section: &'a Section,
    /// The runs that no earlier section has, those with remarks first. Each run has one checkbox on the page.
    runs: Vec<&'a ChangeRun>,
    /// The workspaces of the other runs.
    above: Vec<&'a str>,
    list: Blocks,
}

impl SectionView<'_> {
    /// Whether the runs are folded below the edit. Those that the user must look at never are.
    fn is_folded(&self) -> bool {
        self.runs.len() > MAX_UNFOLDED_RUNS
            && self.runs.iter().all(|run| !run.destructive && run.remarks().is_empty())
    }
}

impl<'a> ChangePage<'a> {
    fn new(
        user: &CurrentUser,
        organization: &'a str,
        change: &'a ChangeReview,
        query: PlanQuery,
        chosen_at: Option<Timestamp>,
    ) -> Self {
        let step = |run: &'a ChangeRun| Step {
            workspace: &run.workspace,
            depends_on: &run.depends_on,
            level: run.level,
            label: &run.standing.label,
            tone: crate::parts::tone(run.standing.tone),
            link: link(organization, run),
        };
        let graph = Graph::of(&Vec::from_iter(change.runs.iter().map(step)));
        let layout = Layout::new(user, organization, "changes");
        let names = change.workspaces();
        let link = |plan: usize| change.runs.get(plan).map(|run| link(organization, run)).unwrap_or_default();
        let (plans, mut listed) = (Plans { names: &names, link: &link }, HashSet::new());
        let view = |(index, section): (usize, &'a Section)| {
            let all = section.plans.iter().filter_map(|plan| change.runs.get(*plan));
            let (mut runs, above): (Vec<_>, Vec<_>) = all.partition(|run| listed.insert(&run.id));
            runs.sort_by_key(|run| run.remarks().is_empty());
            let above = above.iter().map(|run| run.workspace.as_str()).collect();
            SectionView {
                section,
                runs,
                above,
                list: plans.blocks(&format!("edit-{index}"), &section.blocks),
            }
        };
        let edits = change.edits.as_ref();
        Self {
            sections: edits.iter().flat_map(|edits| &edits.sections).enumerate().map(view).collect(),
            drift: edits.map(|edits| plans.blocks("drift", &edits.drift)).unwrap_or_default(),
            warnings: edits.map_or(&[], |edits| &edits.warnings),
            checks: ChecksSection::of_change(change),
            layout,
            organization,
            change,
            graph,
            steps: change_stages::of(&change.runs),
            next: change.next_step(),
            // A filter hides parts of the plans, so nothing can be decided with one.
            forms: if query.is_filtered() { ChangeForms::default() } else { ChangeForms::of(change) },
            outliers: edits.map(Edits::outliers).unwrap_or_default(),
            losses: losses(change),
            query,
            chosen_at,
            names,
        }
    }

    fn link(&self, run: &ChangeRun) -> String {
        link(self.organization, run)
    }

    /// They come first, and the warnings follow them.
    fn destructive_sections(&self) -> usize {
        self.sections.iter().filter(|view| view.section.destructive).count()
    }

    /// The runs that are in no section and have an error or a warning, grouped by its text.
    fn failed(&self) -> Vec<(String, Vec<&ChangeRun>)> {
        let mut groups = BTreeMap::<_, Vec<_>>::new();
        for run in self.change.ungrouped().into_iter().filter(|run| !run.remarks().is_empty()) {
            groups.entry(run.remarks().join("; ")).or_default().push(run);
        }
        groups.into_iter().collect()
    }

    /// Whether the last section has the edit that most plans share, and others precede it.
    fn has_common_edit(&self) -> bool {
        matches!(&self.sections[..], [.., other, last] if last.section.plans.len() > other.section.plans.len() && !last.section.destructive)
    }

    /// The other runs that are in no section, under a heading that says why.
    fn without_edits(&self) -> Vec<(&'static str, Vec<&ChangeRun>)> {
        let others =
            self.change.ungrouped().into_iter().filter(|run| run.remarks().is_empty() && self.can_decide());
        let (planned, unplanned): (Vec<_>, Vec<_>) = others.partition(|run| run.counts.is_some());
        [("Not planned", unplanned), ("No changes", planned)]
            .into_iter()
            .filter(|(_, runs)| !runs.is_empty())
            .collect()
    }

    /// Whether a plan starts selected.
    fn is_preset(&self, run: &ChangeRun) -> bool {
        !run.needs_explicit_selection() && self.chosen_at.is_none_or(|at| run.since > at)
    }

    fn has_box(&self, run: &ChangeRun) -> bool {
        self.can_decide() && is_confirmable(run)
    }

    /// The first resources that a plan destroys or forgets, and the number of the others.
    fn losses_of(&self, run: &ChangeRun) -> (&[String], usize) {
        let all = self.losses.get(run.id.as_str()).map_or(&[][..], Vec::as_slice);
        (&all[..all.len().min(MAX_LISTED_DESTROYS)], all.len().saturating_sub(MAX_LISTED_DESTROYS))
    }

    fn address(&self) -> String {
        format!("/app/{}/changes/{}", self.organization, self.change.summary.id)
    }

    fn can_decide(&self) -> bool {
        !self.query.is_filtered()
    }

    fn failures(&self) -> usize {
        self.change.runs.iter().filter(|run| run.has_failed()).count()
    }
}

fn losses(change: &ChangeReview) -> HashMap<&str, Vec<String>> {
    let mut losses = HashMap::<_, Vec<_>>::new();
    for block in change.edits.iter().flat_map(Edits::blocks).filter(|block| block.is_destructive()) {
        for (target, run) in
            block.targets.iter().filter_map(|target| Some((target, change.runs.get(target.plan)?)))
        {
            let loss = review::printable(&format!("{} is {}", target.address, block.action.words()));
            losses.entry(run.id.as_str()).or_default().push(loss);
        }
    }
    losses
}

fn link(organization: &str, run: &ChangeRun) -> String {
    format!("/app/{organization}/workspaces/{}/runs/{}", run.workspace, run.id)
}

pub(crate) async fn show(
    user: CurrentUser,
    Path((organization, id)): Path<(String, String)>,
    Query(query): Query<PlanQuery>,
    headers: HeaderMap,
) -> Result<Response> {
    if id == "drifted" {
        return Ok(Redirect::to(safe_redirect(&format!("/app/{organization}/drift"))).into_response());
    }
    let client = user.client.in_organization(&organization);
    let change = client.change_with_edits(&id, &query.filter()?, false).await?;
    Ok(page(&ChangePage::new(&user, &organization, &change, query, change_actions::chosen_at(&headers)))?
        .into_response())
}
