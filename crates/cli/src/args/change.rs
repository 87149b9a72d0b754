//! The arguments of `signalbox change`.

use clap::{Args, Subcommand};
use client::PlanFingerprint;

#[derive(Debug, Subcommand)]
pub(crate) enum ChangeCommand {
    /// List changes, newest first
    #[command(alias = "ls")]
    List {
        /// How many changes to list
        #[arg(long, short = 'n', value_name = "NUMBER", default_value = "20", value_parser = clap::value_parser!(u32).range(1..=100))]
        limit: u32,
    },
    /// Show each distinct edit of a change once, destructive ones first
    ///
    /// With --follow, waits until every run has finished or needs a user. The exit status is then 1 if a run failed, 3 if one was
    /// discarded or canceled, 4 if one still waits, and otherwise 0.
    Show {
        #[command(flatten)]
        change: ChangeArg,
        #[command(flatten)]
        follow: FollowArgs,
        #[command(flatten)]
        view: ViewArgs,
    },
    /// Confirm the waiting plans of a change
    ///
    /// Shows the plans and prompts first. Plans that are destructive or have warnings are left out, unless --include names them.
    /// The exit status is 1 if a confirmation was refused. With --follow, it also reports the results of the confirmed runs.
    Confirm {
        #[command(flatten)]
        decision: DecisionArgs,
        /// Also confirm the plans of these workspaces, although they are destructive or have warnings; repeatable. A pattern
        /// with `*` stays within --only
        #[arg(long, value_name = "PATTERN")]
        include: Vec<String>,
        /// Confirm only the plans that `change show` printed with this token, without a prompt
        #[arg(long, value_name = "TOKEN")]
        shown: Option<PlanFingerprint>,
        #[command(flatten)]
        follow: FollowArgs,
    },
    /// Discard the waiting plans and pending runs of a change
    ///
    /// This includes plans that are confirmed, frozen or queued. It pauses auto-apply in each workspace that has not applied the
    /// change, also where a later push has replaced its run. The exit status is 1 if a run could not be stopped.
    Discard {
        #[command(flatten)]
        decision: DecisionArgs,
    },
}

#[derive(Debug, Clone, Args)]
pub(crate) struct ChangeArg {
    /// A change ID, `latest`, or the ID prefix or commit of one of the last 100 changes
    #[arg(value_name = "CHANGE", value_parser = clap::builder::NonEmptyStringValueParser::new())]
    pub(crate) change: String,
}

#[derive(Debug, Clone, Copy, Args)]
pub(crate) struct FollowArgs {
    /// Show the progress of the runs
    #[arg(long, short)]
    pub(crate) follow: bool,
    /// Also print their logs, with the workspace before each line
    #[arg(long, requires = "follow")]
    pub(crate) logs: bool,
}

#[derive(Debug, Clone, Args)]
pub(crate) struct DecisionArgs {
    #[command(flatten)]
    pub(crate) change: ChangeArg,
    /// Only workspaces with this name or pattern; repeatable
    #[arg(long, value_name = "PATTERN")]
    pub(crate) only: Vec<String>,
    /// Comment for each run's history
    #[arg(long, value_name = "TEXT")]
    pub(crate) comment: Option<String>,
    /// Skip the prompt
    #[arg(long, short)]
    pub(crate) yes: bool,
}

#[derive(Debug, Clone, Args)]
pub(crate) struct ViewArgs {
    /// Only addresses that contain this text, in which `*` matches any text
    #[arg(long = "resource", value_name = "ADDRESS")]
    pub(crate) resource: Option<String>,
    /// Only this action; repeatable. `destroy` includes replacements
    #[arg(long, value_name = "ACTION", value_delimiter = ',', value_parser = review::Filter::ACTIONS)]
    pub(crate) action: Vec<String>,
    /// Print folded lines and warnings, and every address of a repeated edit
    #[arg(long)]
    pub(crate) expand: bool,
}
