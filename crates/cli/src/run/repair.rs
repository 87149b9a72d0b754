//! `signalbox state untaint`, `state rm` and `state mv`.

use wire::StateEdit;

use super::act;
use super::show::{self, RunReport};
use crate::args::{ActionArgs, RepairArgs, RunArg};
use crate::context::Context;
use crate::failure::{Exit, Failure};
use crate::json_output::RunJson;
use crate::review::View;
use crate::{change, names, terminal};

/// Queues the edit, and shows its effect. Without a terminal or `--yes`, the run is left waiting.
pub(crate) async fn repair(args: RepairArgs, edit: StateEdit, context: &Context) -> Result<Exit, Failure> {
    let Context { client, output } = context;
    let workspace = names::workspace(&args.workspace.workspace, context).await?;
    let id = client.edit_state(&workspace.id, &edit).await?.resource.id;
    if !output.json {
        output.note(&terminal::line(&format!("{id}: trying `{edit}` on a copy of the state")));
    }
    let exit = change::follow::until_settled(&id, None, false, context).await?;
    let run = client.run(&id).await?;
    if run.can_confirm() && (args.yes || output.can_prompt) {
        if args.yes && !output.json {
            let report = RunReport::fetch(&id, View::default(), context).await?;
            report.note_summary(context).await?;
        }
        let action = ActionArgs { run: RunArg { run: id }, comment: None };
        return Box::pin(act::confirm(&action, args.yes, true, context)).await;
    }
    if output.json {
        output.document(&RunJson::new(&run), true)?;
    } else {
        show::run(&id, View::default(), false, context).await?;
    }
    Ok(exit)
}
