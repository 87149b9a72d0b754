//! The progress of an apply: a section of the run page, and a page that lists every resource.

use apply_progress::{ApplyProgress, Outcome, ResourceProgress, Status};
use askama::Template;
use axum::extract::Path;
use axum::response::Html;
use client::{Client, Progress, Run, Stage};

use crate::layout::{Layout, page};
use crate::problem::{Problem, Result};
use crate::run_path::RunPath;
use crate::session::CurrentUser;

/// The number of resources of each status that the run page lists.
const LISTED: usize = 100;

/// The progress bar and the lists of resources.
#[derive(Template)]
#[template(path = "progress.html")]
pub(crate) struct Section {
    progress: ApplyProgress,
    /// The URL path of the run.
    address: String,
    /// Whether this is the run page's section, rather than the full list.
    is_brief: bool,
}

#[derive(Template)]
#[template(path = "progress_page.html")]
struct FullList {
    layout: Layout,
    path: RunPath,
    section: Section,
}

/// The resources with one status.
struct Group<'a> {
    status: Status,
    count: usize,
    rows: Vec<&'a ResourceProgress>,
}

/// A part of the bar, in thousandths of its width.
#[derive(Debug, PartialEq, Eq)]
struct Segment {
    status: Status,
    start: usize,
    width: usize,
}

/// Fetches the run page's section. The run must stay readable without it, so errors are ignored.
pub(crate) async fn section(client: &Client, run: &Run, path: &RunPath) -> Option<Section> {
    if run.progress(Stage::Apply) != Progress::Begun {
        return None;
    }
    fetch(client, path, true).await.ok().filter(|section| section.progress.total > 0)
}

/// Renders only the section, which the script polls.
pub(crate) async fn part(user: CurrentUser, Path(path): Path<RunPath>) -> Result<Html<String>> {
    page(&fetch(&user.client, &path, true).await?)
}

pub(crate) async fn show(user: CurrentUser, Path(path): Path<RunPath>) -> Result<Html<String>> {
    let section = fetch(&user.client, &path, false).await?;
    page(&FullList { layout: Layout::new(&user, &path.organization, "workspaces"), path, section })
}

async fn fetch(client: &Client, path: &RunPath, is_brief: bool) -> Result<Section> {
    let progress = client.apply_progress(&path.run, is_brief.then_some(LISTED)).await?;
    let progress = progress.ok_or_else(|| Problem::not_found("This run has no apply log."))?;
    Ok(Section { progress, address: path.address(), is_brief })
}

impl Section {
    fn is_running(&self) -> bool {
        self.progress.outcome == Outcome::Running
    }

    fn group(&self, status: Status) -> Group<'_> {
        let rows = self.progress.with_status(status).collect();
        Group { status, count: self.progress.counts.of(status), rows }
    }

    /// The groups that are always visible.
    fn prominent(&self) -> Vec<Group<'_>> {
        let statuses = Status::ALL.into_iter().filter(|status| status.needs_attention());
        statuses.map(|status| self.group(status)).filter(|group| group.count > 0).collect()
    }

    /// The groups that are folded. A running apply also shows empty ones, so that the page does not shift.
    fn folded(&self) -> Vec<Group<'_>> {
        let statuses = Status::ALL.into_iter().filter(|status| !status.needs_attention());
        let is_fixed = |status| self.is_running() && matches!(status, Status::Waiting | Status::Done);
        let groups = statuses.map(|status| self.group(status));
        groups.filter(|group| group.count > 0 || is_fixed(group.status)).collect()
    }

    /// Divides the bar. Each status gets about a hundredth at least, so that one failure among thousands is visible.
    fn segments(&self) -> Vec<Segment> {
        let ApplyProgress { counts, total, .. } = &self.progress;
        let order =
            [Status::Done].into_iter().chain(Status::ALL.into_iter().filter(|one| *one != Status::Done));
        let weights: Vec<_> = order
            .filter(|status| counts.of(*status) > 0)
            .map(|status| (status, counts.of(status).max(total / 100)))
            .collect();
        let sum: usize = weights.iter().map(|(_, weight)| weight).sum();
        let mut before = 0;
        let segment = |(status, weight)| {
            let start = before * 1000 / sum;
            before += weight;
            Segment { status, start, width: before * 1000 / sum - start }
        };
        weights.into_iter().map(segment).collect()
    }
}

impl Group<'_> {
    fn omitted(&self) -> usize {
        self.count.saturating_sub(self.rows.len())
    }

    /// The start of the IDs with which the script restores the group's state.
    fn id(&self) -> String {
        format!("progress-{}", self.status.words().replace(' ', "-"))
    }
}

/// The CSS class of a status's color.
const fn tone(status: &Status) -> &'static str {
    match status {
        Status::Failed => "bad",
        Status::Interrupted | Status::Partial => "waits",
        Status::Running => "works",
        Status::Waiting | Status::NotStarted | Status::Unreported => "plain",
        Status::Done => "good",
    }
}

#[cfg(test)]
mod tests {
    use apply_progress::{Operation, StatusCounts};

    use super::*;

    fn failed_among_thousands() -> Section {
        let resource = ResourceProgress {
            address: "a.b[\"<script>\"]".to_owned(),
            deposed: None,
            action: review::Action::Create,
            status: Status::Failed,
            completed: Vec::new(),
            operation: Some(Operation::Create),
            elapsed_seconds: None,
            error: Some("<img>".to_owned()),
        };
        let counts = StatusCounts { done: 4999, failed: 1, ..StatusCounts::default() };
        let resources = vec![resource];
        let progress =
            ApplyProgress { outcome: Outcome::Errored, total: 5000, counts, has_gaps: false, resources };
        Section { progress, address: "/run".to_owned(), is_brief: true }
    }

    #[test]
    fn single_failure_is_visible_in_bar() {
        let expected = [
            Segment { status: Status::Done, start: 0, width: 990 },
            Segment { status: Status::Failed, start: 990, width: 10 },
        ];
        assert_eq!(failed_among_thousands().segments(), expected);
    }

    #[test]
    fn section_escapes_text_and_links_to_omitted_resources() {
        let html = failed_among_thousands().render().unwrap();
        assert!(!html.contains("<script") && !html.contains("<img") && !html.contains("data-poll"), "{html}");
        assert!(html.contains(r#"<a href="/run/progress">4999 more</a>"#), "{html}");
    }
}
