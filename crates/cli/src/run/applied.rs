//! `signalbox run list --applied`.

use lifecycle::evidence::{Applied, AppliedResult};

use crate::args::ListArgs;
use crate::context::Context;
use crate::failure::{Exit, Failure};
use crate::paint::{self, Paint};
use crate::table::{Cell, Table};
use crate::terminal;

pub(super) async fn list(args: &ListArgs, context: &Context) -> Result<Exit, Failure> {
    let output = context.output;
    if args.csv && output.json {
        return Err(Failure::usage("--csv cannot be used with --json", "choose one format"));
    }
    let evidence = context.client.evidence(args.applies(), args.limit()).await?;
    if output.json {
        return output.document(&evidence, false).map(|()| Exit::Success);
    }
    if args.csv {
        output.print(&evidence.to_csv()?)?;
    } else if evidence.applies.is_empty() {
        output.note("no applies match");
    } else {
        output.print(&text(&evidence.applies, output.paint))?;
    }
    for gap in &evidence.gaps {
        let warning = output.notes.with(paint::ATTENTION, "warning:");
        output.note(&format!("{warning} the list may be incomplete. {}", terminal::line(gap)));
    }
    Ok(Exit::Success)
}

/// A line for each apply, and below it whatever does not fit into a column. Nothing is truncated.
fn text(applies: &[Applied], paint: Paint) -> String {
    let mut table =
        Table::new(["STARTED (UTC)", "WORKSPACE", "KIND", "RESULT", "PLAN", "COMMIT", "REVIEWED PLAN", "ID"]);
    for one in applies {
        let style = match one.result {
            AppliedResult::Applying => paint::ACTIVE,
            AppliedResult::Applied => paint::GOOD,
            AppliedResult::Failed | AppliedResult::Canceled => paint::BAD,
        };
        table.row([
            one.started_at.strftime("%F %R").to_string().into(),
            terminal::line(&one.workspace).into(),
            one.kind.as_str().into(),
            Cell::styled(one.result.as_str(), style),
            Cell::counts(one.counts.map(Into::into)),
            terminal::line(&format!("{:.10}", one.commit.as_deref().unwrap_or_default())).into(),
            one.reviewed_plan().into(),
            terminal::line(&one.id).into(),
        ]);
    }
    let table = table.render(None, paint);
    let below = std::iter::once(String::new()).chain(applies.iter().map(details));
    table.lines().zip(below).map(|(line, details)| format!("{line}\n{details}")).collect()
}

fn details(one: &Applied) -> String {
    let pull_requests =
        one.pull_requests.iter().map(|one| ("pull request", format!("#{} {}", one.number, one.title)));
    let people = [
        ("authors", one.authors.join(", ")),
        ("approvers", one.approval()),
        ("not counted", one.uncounted_confirmers.join(", ")),
    ];
    let all = std::iter::once(("message", one.message.clone()))
        .chain(pull_requests)
        .chain(people)
        .chain(one.reviewers.iter().map(|review| ("reviewer", review.to_string())))
        .chain(one.overrides.iter().map(|lifted| ("override", lifted.to_string())))
        .chain(one.notes.iter().map(|note| ("note", note.clone())));
    let shown = all.filter(|(_, value)| !value.is_empty());
    shown.map(|(label, value)| format!("  {label:<12}  {}\n", text::escaped(&value))).collect()
}
