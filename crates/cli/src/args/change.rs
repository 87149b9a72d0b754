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
    /// This includes plans that are confirmed, frozen or queued. It pauses each workspace that has not finished applying the
    /// change, also where a later push has replaced its run. The exit status is 1 if a run could not be stopped.
    Discard {
        #[command(flatten)]
        decision: DecisionArgs,
    },
    /// Stop the runs of a change, including those in progress
    ///
    /// Like `change discard`, but plans and applies in progress are then canceled too. An apply that is canceled midway leaves
    /// what it has changed so far. The exit status is 1 if a run could not be stopped.
    Cancel {
        #[command(flatten)]
        decision: DecisionArgs,
    },
    /// Repeat the failed runs of a change
    ///
    /// Each retry has the code and options of the failed run, and the workspace's current variables and credentials. It joins the
    /// same change, and waits for confirmation. If no run has failed, the stopped ones are repeated. The exit status is 1 if a run could not be repeated.
    Retry {
        #[command(flatten)]
        part: PartArgs,
        #[command(flatten)]
        follow: FollowArgs,
    },
    /// Plan the code that each workspace had before a change
    ///
    /// Stops what the change has not applied yet, and queues the plans as a new change. Nothing is applied until you confirm that
    /// change; downstream workspaces then go first. This restores code, not data or state. The workspaces stay paused until you resume
    /// them, or confirm a plan of their source.
    Undo {
        #[command(flatten)]
        part: PartArgs,
        #[command(flatten)]
        follow: FollowArgs,
    },
}

#[derive(Debug, Clone, Args)]
pub(crate) struct PartArgs {
    #[command(flatten)]
    pub(crate) change: ChangeArg,
    /// Only workspaces with this name or pattern; repeatable
    #[arg(long, value_name = "PATTERN")]
    pub(crate) only: Vec<String>,
}

#[derive(Debug, Clone, Args)]
pub(crate) struct ChangeArg {
    /// A change ID, `latest`, a pull request's number or URL, or the ID prefix or commit of one of the last 100 changes. A merged pull
    /// request means its rollout. `waiting`, `failed` and `drifted` select each workspace's current such run, across changes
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
