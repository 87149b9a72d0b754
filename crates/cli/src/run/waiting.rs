//! `signalbox run waiting`.

use super::super::context::Context;
use super::super::failure::Failure;
use super::super::json_output::SnakeCase;
use super::super::table::Table;
use super::super::terminal;

pub(super) async fn list(Context { client, output }: &Context) -> Result<(), Failure> {
    let runs = client.awaited_approvals().await?;
    if output.json {
        return output.document(&SnakeCase(&runs), false);
    }
    if runs.is_empty() {
        output.note("no plan waits for you");
        return Ok(());
    }
    let mut table = Table::new(["RUN", "WORKSPACE", "PLAN", "APPROVALS", "MESSAGE"]);
    for run in &runs {
        table.row(
            [&run.run, &run.workspace, &run.plan, &run.progress(), &run.message]
                .map(|text| terminal::line(text).into()),
        );
    }
    let mut text = table.render(output.width, output.paint);
    for (id, cause) in runs.iter().filter_map(|run| Some((&run.run, run.deadlock.as_ref()?))) {
        let line = format!(
            "{id} cannot get its approvals: {cause}. `signalbox run show {id} --verbose` has the remedy"
        );
        text += &format!("\n{}\n", terminal::line(&line));
    }
    for (id, commit) in runs.iter().filter_map(|run| Some((&run.run, run.newer_commit.as_ref()?))) {
        let line = format!("{id} is outdated: the newer commit {commit:.10} changes its workspace");
        text += &format!("\n{}\n", terminal::line(&line));
    }
    output.print(&text)
}
