//! View models for the edits of a run's plan, or of the plans of a change.

use axum::http::StatusCode;
use review::edits::{Block, Edits, Row};
use review::{Action, Filter, Review, StepKind, printable};
use serde::Deserialize;
use text::terminal;

use crate::problem::{Problem, Result};

/// The number of blocks that a list shows by default.
const DEFAULT_BLOCK_LIMIT: usize = 500;
/// The closed blocks after this many fetch their lines when they are opened.
const PRELOADED_BLOCKS: usize = 25;
/// In a list of so few blocks, short creations and destructions start open too.
const FEW_BLOCKS: usize = 10;
const FEW_ROWS: usize = 30;
/// The old values of a destroyed resource would push the other destructions out of view.
const FEW_DESTROYED_ROWS: usize = 5;
/// A plan with more changes than this has a filter.
pub(crate) const FILTERED_FROM: usize = 5;
/// Further addresses of a repeated edit are folded.
const NAMED_ADDRESSES: usize = 3;

/// The workspaces to name on a run's page.
pub(crate) const NO_NAMES: &[&str] = &[];

/// The query parameters that select a part of a plan.
#[derive(Deserialize, Default)]
#[serde(default)]
pub(crate) struct PlanQuery {
    pub(crate) address: String,
    pub(crate) action: String,
}

impl PlanQuery {
    pub(crate) fn filter(&self) -> Result<Filter> {
        Filter::new(&self.address, &self.action)
            .map_err(|error| Problem::new(StatusCode::BAD_REQUEST, format!("{error}.")))
    }

    pub(crate) fn has_action(&self, action: &str) -> bool {
        self.action == action
    }

    pub(crate) fn is_filtered(&self) -> bool {
        self.filter().is_ok_and(|filter| !filter.is_empty())
    }
}

/// A list of blocks.
#[derive(Default)]
pub(crate) struct Blocks {
    pub(crate) blocks: Vec<BlockView>,
    /// The number of omitted blocks.
    pub(crate) more: usize,
}

pub(crate) struct BlockView {
    pub(crate) id: String,
    pub(crate) class: &'static str,
    pub(crate) mark: &'static str,
    pub(crate) verb: String,
    pub(crate) title: String,
    pub(crate) remark: String,
    pub(crate) is_open: bool,
    /// What identifies the resource in each workspace, if there is one address.
    pub(crate) identities: Vec<String>,
    /// `None` if the lines are fetched from `link`.
    pub(crate) rows: Option<Vec<Row>>,
    pub(crate) link: String,
    /// The addresses of a repeated edit.
    pub(crate) addresses: Vec<AddressView>,
    pub(crate) first_addresses: String,
}

pub(crate) struct AddressView {
    pub(crate) address: String,
    pub(crate) link: String,
    pub(crate) detail: String,
}

/// The runs that the plans of [`Edits`] belong to.
pub(crate) struct Plans<'p> {
    /// The workspace of each plan. Empty on a run's page.
    pub(crate) names: &'p [&'p str],
    /// The URL of a plan's run.
    pub(crate) link: &'p dyn Fn(usize) -> String,
}

impl Plans<'_> {
    /// Every block, with its lines.
    pub(crate) fn blocks(&self, id: &str, blocks: &[Block]) -> Blocks {
        let view = |(index, block)| self.view(format!("{id}-{index}"), block, blocks.len());
        Blocks { blocks: blocks.iter().enumerate().map(view).collect(), more: 0 }
    }

    /// The first `max` blocks of one plan, of which the later closed ones have no lines.
    fn first_blocks<'b>(&self, id: &str, blocks: impl Iterator<Item = &'b Block>, max: usize) -> Blocks {
        let blocks: Vec<_> = blocks.collect();
        let view = |(index, block): (usize, &&Block)| {
            let view = self.view(format!("{id}-{index}"), block, blocks.len());
            let is_loaded = view.is_open || index < PRELOADED_BLOCKS || !view.addresses.is_empty();
            BlockView { rows: view.rows.filter(|_| is_loaded), ..view }
        };
        Blocks {
            blocks: blocks.iter().take(max).enumerate().map(view).collect(),
            more: blocks.len().saturating_sub(max),
        }
    }

    fn view(&self, id: String, block: &Block, listed_with: usize) -> BlockView {
        let list = match block.kind {
            StepKind::Drift => "drift",
            StepKind::Output => "outputs",
            _ => "changes",
        };
        let link = |target: &review::edits::Target| {
            format!("{}/changes/{list}/{}", (self.link)(target.plan), target.place)
        };
        let rows = block.lines.as_ref().map(|_| block.rows(self.names));
        let is_edit = block.kind != StepKind::Drift && block.action.has_both_sides();
        let few = if block.action == Action::Destroy { FEW_DESTROYED_ROWS } else { FEW_ROWS };
        let is_short = |rows: &Vec<Row>| listed_with <= FEW_BLOCKS && (1..=few).contains(&rows.len());
        let mut listed = block.listed(self.names);
        let only = if listed.len() == 1 { listed.pop() } else { None };
        let scope = if block.kind == StepKind::Drift { block.scope(self.names) } else { String::new() };
        BlockView {
            id,
            class: if matches!(block.kind, StepKind::Resource | StepKind::Output) {
                class(&block.action)
            } else {
                "other"
            },
            mark: block.action.mark(),
            verb: block.verb(),
            title: block.title(),
            remark: format!("{} {scope}", block.remark()).trim().to_owned(),
            is_open: rows.as_ref().is_some_and(|rows| is_edit || is_short(rows)),
            identities: only.map(|only| only.identities).unwrap_or_default(),
            rows,
            link: block.targets.first().map(link).unwrap_or_default(),
            first_addresses: block.addresses(NAMED_ADDRESSES),
            addresses: listed
                .into_iter()
                .map(|one| AddressView {
                    address: printable(&one.target.address),
                    link: link(one.target),
                    detail: format!("{} {}", one.scope, one.identities.join("; ")).trim().to_owned(),
                })
                .collect(),
        }
    }
}

/// The plan on a run's page.
#[derive(Default)]
pub(crate) struct PlanView {
    pub(crate) query: PlanQuery,
    /// The destructive changes, if there are warnings to put them above.
    pub(crate) destructive: Blocks,
    pub(crate) warnings: Vec<review::edits::SharedWarning>,
    /// Each list with its heading.
    pub(crate) lists: Vec<(&'static str, Blocks)>,
}

impl PlanView {
    pub(crate) fn of(edits: Edits, run: &str, query: PlanQuery, shows_all: bool) -> Self {
        let plans = Plans { names: NO_NAMES, link: &|_| run.to_owned() };
        let max = if shows_all { usize::MAX } else { DEFAULT_BLOCK_LIMIT };
        let list = |id, kind| plans.first_blocks(id, edits.blocks().filter(|block| block.kind == kind), max);
        let mut changes = list("changes", StepKind::Resource);
        let above =
            edits.blocks().filter(|block| block.is_destructive() && !edits.warnings.is_empty()).count();
        let destructive = Blocks { blocks: changes.blocks.drain(..above.min(max)).collect(), more: 0 };
        let mut lists = vec![
            ("", changes),
            ("Actions to invoke", list("actions", StepKind::Invocation)),
            ("Outputs", list("outputs", StepKind::Output)),
            ("Changed outside Terraform", plans.first_blocks("drift", edits.drift.iter(), max)),
        ];
        lists.retain(|(_, list)| !list.blocks.is_empty() || list.more > 0);
        Self { query, destructive, warnings: edits.warnings, lists }
    }
}

/// The CSS class for an action.
pub(crate) const fn class(action: &Action) -> &'static str {
    match action {
        Action::Destroy => "destroy",
        Action::Replace | Action::CreateThenDestroy | Action::CreateThenForget | Action::Other(_) => {
            "replace"
        }
        Action::Forget | Action::Update => "update",
        Action::Create => "create",
        Action::Import | Action::Move | Action::Read => "other",
    }
}

/// Returns up to `max` addresses of the resources with such an action, and the number omitted.
pub(crate) fn addresses(review: &Review, has: fn(&Action) -> bool, max: usize) -> (Vec<String>, usize) {
    let all = review.changes.iter().filter(|change| has(&change.action));
    let named = all.clone().take(max).map(|change| terminal::line(&change.address)).collect();
    (named, all.count().saturating_sub(max))
}
