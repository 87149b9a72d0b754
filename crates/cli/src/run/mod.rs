//! `signalbox run …`.

mod act;
mod applied;
mod list;
mod obstacles;
mod overrides;
mod repair;
mod show;
mod show_fields;
mod start;
mod waiting;

pub(crate) use self::repair::repair;
use super::args::RunCommand;
use super::context::Context;
use super::failure::{Exit, Failure};
use super::names;

pub(crate) async fn run(command: RunCommand, context: &Context) -> Result<Exit, Failure> {
    match command {
        RunCommand::Start(args) => Box::pin(start::run(&args, context)).await,
        RunCommand::Retry(args) => Box::pin(start::retry(args, context)).await,
        RunCommand::Replan { action, follow } => Box::pin(start::replan(action, follow, context)).await,
        RunCommand::Undo { run, follow } => Box::pin(start::undo(run, follow, context)).await,
        RunCommand::List(args) if args.applied => applied::list(&args, context).await,
        RunCommand::List(args) => list::run(&args, context).await,
        RunCommand::Show { mut run, view, verbose } => {
            names::resolve_run(&mut run, context).await?;
            show::run(&run.run, crate::review::View::of(&view)?, verbose, context).await
        }
        RunCommand::Confirm { mut action, yes, follow } => {
            let meant = action.run.run.clone();
            names::resolve_run(&mut action.run, context).await?;
            let id = &action.run.run;
            act::require_reviewed(&meant, id, yes, &crate::next_steps::confirm_command(id), context).await?;
            Box::pin(act::confirm(&action, yes, follow, context)).await
        }
        RunCommand::Withdraw { mut action } => {
            names::resolve_run(&mut action.run, context).await?;
            act::withdraw(&action, context).await
        }
        RunCommand::Waiting => waiting::list(context).await.map(|()| Exit::Success),
        RunCommand::Discard { mut action, yes: _ } => {
            names::resolve_run(&mut action.run, context).await?;
            act::discard(&action, context).await
        }
        RunCommand::Cancel { mut action, force } => {
            names::resolve_run(&mut action.run, context).await?;
            if force {
                act::force_cancel(&action, context).await
            } else {
                act::cancel(&action, context).await
            }
        }
        RunCommand::Override(args) => Box::pin(overrides::run(args, context)).await,
    }
}
