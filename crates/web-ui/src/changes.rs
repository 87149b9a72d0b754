//! The change list and the change review page.
//!
//! Only the progress section updates live. The form identifies the plans that were rendered, so it never confirms a
//! newer one.

use std::collections::{BTreeMap, HashSet};

use askama::Template;
use axum::extract::{Form, Path, Query};
use axum::response::Html;
use client::Tone;
use review::edits::{Edits, Section, SharedWarning};
use wire::{ChangeReview, ChangeRun, ChangeSummary, NextStep, Offer, Remedies};

use crate::change_actions::{self, Notice};
use crate::change_stages::{self, RolloutStep};
use crate::frame::{Layout, page};
use crate::graph::{Graph, Step};
use crate::parts::{PageLinks, PageQuery};
use crate::plan::{Blocks, PlanQuery, Plans};
use crate::problem::Result;
use crate::session::CurrentUser;

const PAGE_SIZE: u32 = 25;
const MAX_UNFOLDED_RUNS: usize = 10;
/// The most destroyed resources of one plan that the confirmation names.
const MAX_LISTED_DESTROYS: usize = 10;

#[derive(Template)]
#[template(path = "change_list.html")]
struct ListPage {
    frame: Layout,
    changes: Vec<ChangeSummary>,
    pages: PageLinks,
}

pub(crate) async fn list(
    visitor: CurrentUser,
    Path(organization): Path<String>,
    Query(query): Query<PageQuery>,
) -> Result<Html<String>> {
    let found = visitor.client.in_organization(&organization).list_changes(query.number(), PAGE_SIZE).await?;
    let pages = query.links(found.has_more);
    page(&ListPage { frame: Layout::new(&visitor, &organization, "changes"), changes: found.changes, pages })
}

#[derive(Template)]
#[template(path = "change.html")]
struct ChangePage<'a> {
    frame: Layout,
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
    /// False when the script polls for progress.
    with_plans: bool,
    /// The results of the submitted decision.
    notices: Vec<Notice>,
    remedies: Remedies,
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
    fn new(visitor: &CurrentUser, organization: &'a str, change: &'a ChangeReview) -> Self {
        let step = |run: &'a ChangeRun| Step {
            workspace: &run.workspace,
            depends_on: &run.depends_on,
            level: run.level,
            label: run.status_label(),
            tone: crate::parts::tone(Tone::of_label(&run.state, run.status_label())),
            link: link(organization, run),
        };
        let graph = Graph::of(&Vec::from_iter(change.runs.iter().map(step)));
        let frame = Layout::new(visitor, organization, "changes");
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
            frame,
            organization,
            change,
            graph,
            steps: change_stages::of(&change.runs),
            next: change.next_step(),
            query: PlanQuery::default(),
            names,
            with_plans: true,
            notices: Vec::new(),
            remedies: Remedies::default(),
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

    /// The words on the button that confirms the selected plans.
    fn verb(&self) -> &'static str {
        match self.next.as_ref().and_then(|next| next.offer) {
            // The user may apply, but is no approver.
            None => "Confirm",
            Some(Offer::ApplyLater) => Offer::Apply.label(),
            Some(offer) => offer.label(),
        }
    }

    /// The confirmable plans that destroy or forget resources, each with the addresses that the form names, and the number of others.
    fn destructions(&self) -> Vec<(&ChangeRun, Vec<String>, usize)> {
        let mut addresses = BTreeMap::<_, Vec<_>>::new();
        for block in self.change.edits.iter().flat_map(Edits::blocks).filter(|block| block.is_destructive()) {
            for target in &block.targets {
                addresses.entry(target.plan).or_default().push((&target.address, &block.action));
            }
        }
        let plans = self.change.runs.iter().enumerate().filter(|(_, run)| run.can_confirm && run.destructive);
        let named = |(index, run)| {
            let all = addresses.get(&index).map_or(&[][..], Vec::as_slice);
            let named = all
                .iter()
                .take(MAX_LISTED_DESTROYS)
                .map(|(address, action)| review::printable(&format!("{address} is {}", action.words())));
            (run, named.collect(), all.len().saturating_sub(MAX_LISTED_DESTROYS))
        };
        plans.map(named).collect()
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

    /// A filter hides parts of the plans, so nothing can be decided with one.
    fn can_decide(&self) -> bool {
        !self.query.is_filtered()
    }

    fn can_confirm(&self) -> bool {
        self.can_decide() && self.change.runs.iter().any(|run| run.can_confirm)
    }

    fn can_discard(&self) -> bool {
        self.can_decide() && self.change.runs.iter().any(|run| run.can_discard)
    }

    fn failures(&self) -> usize {
        self.change.runs.iter().filter(|run| run.has_failed()).count()
    }

    /// Whether a run is in progress, which a discard would not stop.
    fn is_working(&self) -> bool {
        self.change
            .runs
            .iter()
            .any(|run| run.state.known().is_some_and(|state| !state.is_final() && !state.waits_for_person()))
    }

    /// The IDs and tokens of the planned runs, separated by spaces. The script offers a reload when a new one appears.
    fn plan_marks(&self) -> String {
        let planned = self.change.runs.iter().filter(|run| run.counts.is_some() || run.error.is_some());
        planned
            .flat_map(|run| [run.id.as_str(), &run.token])
            .filter(|mark| !mark.is_empty())
            .collect::<Vec<_>>()
            .join(" ")
    }
}

const fn has_offer(step: &NextStep) -> bool {
    step.offer.is_some()
}

fn link(organization: &str, run: &ChangeRun) -> String {
    format!("/app/{organization}/workspaces/{}/runs/{}", run.workspace, run.id)
}

pub(crate) async fn show(
    visitor: CurrentUser,
    Path((organization, id)): Path<(String, String)>,
    Query(query): Query<PlanQuery>,
) -> Result<Html<String>> {
    render(&visitor, &organization, &id, query, Vec::new()).await
}

pub(crate) async fn progress(
    visitor: CurrentUser,
    Path((organization, id)): Path<(String, String)>,
) -> Result<Html<String>> {
    let change = visitor.client.in_organization(&organization).change(&id, false).await?;
    page(&ChangePage { with_plans: false, ..ChangePage::new(&visitor, &organization, &change) })
}

pub(crate) async fn decide(
    visitor: CurrentUser,
    Path((organization, id)): Path<(String, String)>,
    Form(fields): Form<Vec<(String, String)>>,
) -> Result<Html<String>> {
    let notices =
        change_actions::perform(&visitor.client.in_organization(&organization), &id, &fields).await?;
    render(&visitor, &organization, &id, PlanQuery::default(), notices).await
}

async fn render(
    visitor: &CurrentUser,
    organization: &str,
    id: &str,
    query: PlanQuery,
    notices: Vec<Notice>,
) -> Result<Html<String>> {
    let (client, filter) = (visitor.client.in_organization(organization), query.filter()?);
    let (change, remedies) =
        futures::try_join!(client.change_with_edits(id, &filter, false), client.remedies(id))?;
    page(&ChangePage { query, notices, remedies, ..ChangePage::new(visitor, organization, &change) })
}
