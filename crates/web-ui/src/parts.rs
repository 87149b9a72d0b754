//! Small components shared by the templates.

use std::borrow::Borrow;
use std::fmt;

use askama::Template;
use askama::filters::HtmlSafe;
use client::{Run, Stage, Tone};
use jiff::Timestamp;
use wire::{ChangeSummary, DriftStatus, ExecutedStep, PlanCounts, Turn};

/// Renders a `<time>` element, which the script converts to a relative time.
pub(crate) struct TimeElement(Timestamp);

impl fmt::Display for TimeElement {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self(at) = self;
        write!(f, "<time datetime=\"{at}\">{}</time>", text::time::exact(*at))
    }
}

impl HtmlSafe for TimeElement {}

pub(crate) fn when(at: impl Borrow<Timestamp>) -> TimeElement {
    TimeElement(*at.borrow())
}

/// A stage's display name.
pub(crate) const fn stage(stage: Stage) -> &'static str {
    match stage {
        Stage::Pending => "Pending",
        Stage::Plan => "Plan",
        Stage::Tasks => "Run tasks",
        Stage::PolicyCheck => "Policy check",
        Stage::Apply => "Apply",
    }
}

/// A coloured badge with a run's state.
#[derive(Template)]
#[template(source = "<span class=\"state {{ tone }}\">{{ name }}</span>", ext = "html")]
pub(crate) struct StateBadge<'r> {
    tone: &'static str,
    name: &'r str,
}

impl HtmlSafe for StateBadge<'_> {}

pub(crate) fn state(run: &Run) -> StateBadge<'_> {
    StateBadge { tone: tone(run.tone()), name: run.label() }
}

pub(crate) fn standing(standing: &wire::RunStanding) -> StateBadge<'_> {
    StateBadge { tone: tone(standing.tone), name: &standing.label }
}

/// Renders a plan's resource counts, and colours the non-zero ones.
pub(crate) struct Counts(Option<PlanCounts>);

impl fmt::Display for Counts {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Some(counts @ PlanCounts { add, change, destroy, .. }) = self.0 else { return Ok(()) };
        if counts.outputs_only {
            return write!(f, r#"<span class="counts">{counts}</span>"#);
        }
        write!(
            f,
            r#"<span class="counts" role="img" aria-label="{add} to add, {change} to change, {destroy} to destroy">"#
        )?;
        for (count, mark, class) in
            [(add, "+", "create"), (change, " ~", "update"), (destroy, " −", "destroy")]
        {
            match count {
                0 => write!(f, "{mark}0")?,
                _ => write!(f, r#"<strong class="{class}">{mark}{count}</strong>"#)?,
            }
        }
        f.write_str("</span>")?;
        let class = if counts.forget > 0 { r#" class="destroy""# } else { "" };
        counts.others().map_or(Ok(()), |others| {
            write!(f, r#" <span class="counts"><strong{class}>{others}</strong></span>"#)
        })
    }
}

impl HtmlSafe for Counts {}

pub(crate) fn counts(counts: impl Borrow<Option<PlanCounts>>) -> Counts {
    Counts(*counts.borrow())
}

/// The CSS class for a tone.
pub(crate) const fn tone(tone: Tone) -> &'static str {
    match tone {
        Tone::Bad => "bad",
        Tone::Waits => "waits",
        Tone::Works => "works",
        Tone::Good => "good",
        Tone::Faint => "faint",
        Tone::Plain => "plain",
    }
}

/// The CSS class for whose turn it is.
pub(crate) const fn turn(turn: Turn) -> &'static str {
    match turn {
        Turn::You | Turn::Others => "waits",
        Turn::Problem => "bad",
        Turn::Done => "plain",
        Turn::Daemon => "works",
    }
}

/// A message of the daemon, with the parts in backticks as code.
#[derive(Template)]
#[template(
    source = "{% for part in message.split('`') %}{% if loop.index0 % 2 == 1 %}<code>{{ part }}</code>{% else %}{{ part }}{% endif %}{% endfor %}",
    ext = "html"
)]
pub(crate) struct WithCode<'m> {
    message: &'m str,
}

impl HtmlSafe for WithCode<'_> {}

pub(crate) const fn with_code(message: &str) -> WithCode<'_> {
    WithCode { message }
}

/// Names who can take an action: `ada or grace can`.
pub(crate) fn who_can(users: &[String]) -> String {
    const MAX_NAMED: usize = 5;
    format!(
        "{} can",
        if users.is_empty() { "no one".to_owned() } else { text::some_listed(users, MAX_NAMED, "or") }
    )
}

/// Encodes query parameters, without the empty ones.
pub(crate) fn query<'p>(pairs: impl IntoIterator<Item = (&'p str, &'p str)>) -> String {
    let given = pairs.into_iter().filter(|(_, value)| !value.is_empty());
    url::form_urlencoded::Serializer::new(String::new()).extend_pairs(given).finish()
}

/// Formats a step's duration, CPU time and peak memory.
pub(crate) fn took(step: &ExecutedStep) -> String {
    let seconds = |millis: u64| format!("{}.{}s", millis / 1000, millis / 100 % 10);
    let (all, cpu) = (seconds(step.duration_ms), seconds(step.cpu_ms));
    format!("{all}, {cpu} of CPU, {}", text::bytes(step.peak_memory))
}

/// A change's title.
pub(crate) fn change_title(change: &ChangeSummary) -> String {
    lifecycle::wire::title(&change.title, &change.created_by)
}

/// The pagination links of a list.
#[derive(Default)]
pub(crate) struct PageLinks {
    pub(crate) total: Option<u64>,
    pub(crate) previous: Option<String>,
    pub(crate) next: Option<String>,
}

impl PageLinks {
    /// Builds the links. `address` maps a page number to its URL.
    pub(crate) fn of<T>(page: &client::Page<T>, address: impl Fn(u32) -> String) -> Self {
        let pagination = page.pagination.as_ref();
        Self {
            total: pagination.and_then(|pages| pages.total_count),
            previous: pagination.and_then(|pages| pages.prev_page).map(&address),
            next: pagination.and_then(|pages| pages.next_page).map(&address),
        }
    }
}

/// The query of a list that has no other parameter, and no total.
#[derive(serde::Deserialize)]
pub(crate) struct PageQuery {
    #[serde(default)]
    page: String,
}

impl PageQuery {
    /// From 1.
    pub(crate) fn number(&self) -> u32 {
        self.page.parse().unwrap_or(1).max(1)
    }

    pub(crate) fn links(&self, has_more: bool) -> PageLinks {
        let number = u64::from(self.number());
        PageLinks {
            total: None,
            previous: (number > 1).then(|| format!("?page={}", number - 1)),
            next: has_more.then(|| format!("?page={}", number + 1)),
        }
    }
}

/// The CSS class and the words for a drift check's result.
pub(crate) const fn drift(status: DriftStatus) -> (&'static str, &'static str) {
    match status {
        DriftStatus::Clean => ("good", "Clean"),
        DriftStatus::Drifted => ("waits", "Drifted"),
        DriftStatus::ChecksFailed => ("waits", "Checks failed"),
        DriftStatus::Unknown => ("plain", "Drift unknown"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn state_name_is_escaped() {
        let state = StateBadge { tone: "good", name: "<b>" };
        assert_eq!(state.to_string(), "<span class=\"state good\">&#60;b&#62;</span>");
    }

    #[test]
    fn counts_name_forgets_and_outputs() {
        let forgets = counts(Some(PlanCounts { forget: 1, ..PlanCounts::default() })).to_string();
        assert!(forgets.contains(r#"<strong class="destroy">1 forget</strong>"#), "{forgets}");
        let outputs = counts(Some(PlanCounts { outputs_only: true, ..PlanCounts::default() }));
        assert_eq!(outputs.to_string(), r#"<span class="counts">outputs only</span>"#);
    }
}
