//! The arguments of `signalbox run` and `signalbox logs`.

use std::num::NonZeroUsize;
use std::path::PathBuf;

use clap::{Args, Subcommand, ValueEnum, ValueHint};
use clap_complete::engine::ArgValueCompleter;
use client::{AppliesQuery, NewRun, PlanOptions, Refresh, RunSearch};

use super::super::sort::Sort;
use super::super::{complete, variable};
use super::state_filter::StateFilter;
use crate::failure::Failure;

#[derive(Debug, Subcommand)]
pub(crate) enum RunCommand {
    /// Start a run
    ///
    /// With --follow, streams the log and prompts for confirmation when the plan is ready. Without a terminal, it waits until
    /// the run is confirmed or discarded elsewhere.
    ///
    /// A pattern, --tag or --project starts a change: one run in each workspace that matches all of them. --follow then shows their
    /// progress; confirm them with `signalbox change confirm`.
    Start(Box<StartArgs>),
    /// Run the configuration of a finished run again, with the same options
    ///
    /// The new run uses the workspace's current settings and variables, and your permissions. It always waits for
    /// confirmation, even in a workspace with auto-apply. To plan newer code, use `run start`.
    Retry(RetryArgs),
    /// Plan the code that the workspace had before a run
    ///
    /// A workspace's name selects its last apply. The plan always waits for confirmation. This restores code, not data or state. The workspace stays paused until you resume it,
    /// or confirm a plan of its source. `change undo` does this in every workspace of a change.
    Undo {
        #[command(flatten)]
        run: RunArg,
        /// Stream the new run's log until it finishes; the exit status reports the result
        #[arg(long, short)]
        follow: bool,
    },
    /// Plan again: replace a run with one of the current code and settings
    ///
    /// The new run has the same options and belongs to the same change. Unlike a discard, this is no "no" to its changes.
    Replan {
        #[command(flatten)]
        action: ActionArgs,
        /// Stream the new run's log until it finishes; the exit status reports the result
        #[arg(long, short)]
        follow: bool,
    },
    /// List runs, newest first
    ///
    /// With --applied, lists every apply and state push with its commit, pull requests, people and overrides, even if its run
    /// or workspace was deleted. For example: `signalbox run list 'prod-*' --applied --since 2026-10-01 --until 2026-12-31 --csv`.
    #[command(alias = "ls")]
    List(ListArgs),
    /// Show a run: its plan, its history, and what you can do next
    Show {
        #[command(flatten)]
        run: RunArg,
        #[command(flatten)]
        view: super::change::ViewArgs,
        /// Also list every reason why the run waits, with its code, and what can be overridden
        #[arg(long, short = 'v')]
        verbose: bool,
    },
    /// Confirm and apply a plan
    ///
    /// On a terminal, shows the planned changes and prompts first. If the plan needs further approvals, or applies are frozen,
    /// the confirmation is recorded and the apply starts later.
    Confirm {
        #[command(flatten)]
        action: ActionArgs,
        /// Skip the confirmation prompt
        #[arg(long, short)]
        yes: bool,
        /// Stream the log until the run finishes
        #[arg(long, short)]
        follow: bool,
    },
    /// Withdraw your confirmation of a plan that still waits
    Withdraw {
        #[command(flatten)]
        action: ActionArgs,
    },
    /// List the plans that wait for your approval or confirmation
    ///
    /// Owners also see the plans that too few people can approve.
    Waiting,
    /// Discard a plan whose apply has not started, or a run that is still pending
    Discard {
        #[command(flatten)]
        action: ActionArgs,
        /// Accepted as in the other commands; this one does not prompt
        #[arg(long, short)]
        yes: bool,
    },
    /// Cancel a run
    ///
    /// Terraform is interrupted, as with Ctrl-C, and finishes operations in progress. It is killed if it takes longer than
    /// `cancel_grace`.
    Cancel {
        #[command(flatten)]
        action: ActionArgs,
        /// Kill Terraform. The run is canceled first, and killed once that is allowed
        #[arg(long)]
        force: bool,
    },
    /// Go ahead in spite of what blocks a run
    ///
    /// Takes the codes that `run show` prints, each of which needs its own permission. It first says what it will ship or
    /// discard, and prompts on a terminal. Overriding `frozen`, `needs-approval` or `repository-unreachable` also confirms the plan.
    ///
    /// Without a code, it overrides the failed soft-mandatory policies.
    Override(OverrideArgs),
}

#[derive(Debug, Clone, Args)]
pub(crate) struct OverrideArgs {
    #[command(flatten)]
    pub(crate) action: ActionArgs,
    /// What to override, such as frozen, upstream-failed or policy-failed
    #[arg(value_name = "CODE", requires = "reason", conflicts_with = "comment")]
    pub(crate) codes: Vec<String>,
    /// Why, for the run's timeline and the audit log; required with a code
    #[arg(long, value_name = "TEXT", conflicts_with = "comment")]
    pub(crate) reason: Option<String>,
    /// Skip the prompt
    #[arg(long, short)]
    pub(crate) yes: bool,
    /// Stream the log until the run finishes
    #[arg(long, short)]
    pub(crate) follow: bool,
}

#[derive(Debug, Clone, Args)]
pub(crate) struct StartArgs {
    /// Name of the workspace, or a pattern such as 'app-*'
    #[arg(value_name = "WORKSPACE", required_unless_present_any = ["tag", "project"], add = ArgValueCompleter::new(complete::workspaces))]
    pub(crate) workspace: Option<String>,
    /// Select the workspaces with this tag, NAME or KEY=VALUE; repeatable
    #[arg(long, value_name = "TAG", value_parser = not_blank)]
    pub(crate) tag: Vec<String>,
    /// Select the workspaces of this project
    #[arg(long, value_name = "PROJECT")]
    pub(crate) project: Option<String>,
    /// Reason for the run, shown to reviewers
    #[arg(long, short, value_name = "TEXT")]
    pub(crate) message: Option<String>,
    /// Plan to destroy all resources
    #[arg(long, conflicts_with_all = ["refresh_only", "replace"])]
    pub(crate) destroy: bool,
    /// Only plan: the run does not wait in the queue, and cannot be applied
    #[arg(long, conflicts_with_all = ["auto_apply", "allow_empty_apply"])]
    pub(crate) plan_only: bool,
    /// Try another Terraform version in a plan-only run
    #[arg(long, value_name = "VERSION", requires = "plan_only")]
    pub(crate) terraform_version: Option<String>,
    /// Only update the state to match the real resources
    #[arg(long, conflicts_with_all = ["no_refresh", "replace"])]
    pub(crate) refresh_only: bool,
    /// Plan without reading the real resources first
    #[arg(long)]
    pub(crate) no_refresh: bool,
    /// Read only the real resources that would be updated or replaced. Engines other than Terraform 1.17 and later read all
    #[arg(long, conflicts_with_all = ["no_refresh", "refresh_only"])]
    pub(crate) minimal_refresh: bool,
    /// As in terraform: =false skips the refresh
    #[arg(long, hide = true, value_name = "BOOL", require_equals = true, conflicts_with = "no_refresh")]
    pub(crate) refresh: Option<bool>,
    /// Plan only this resource or module and its dependencies; repeatable
    #[arg(long, value_name = "ADDRESS")]
    pub(crate) target: Vec<String>,
    /// Exclude this resource or module and its dependents (OpenTofu only); repeatable
    #[arg(long, value_name = "ADDRESS", conflicts_with = "target")]
    pub(crate) exclude: Vec<String>,
    /// Replace this resource; repeatable
    #[arg(long, value_name = "ADDRESS")]
    pub(crate) replace: Vec<String>,
    /// Set a variable for this run; repeatable. A quoted value is HCL, and so is one that starts with [ or {, unless the type is string
    #[arg(long, value_name = "NAME=VALUE", value_parser = variable::parse)]
    pub(crate) var: Vec<variable::Argument>,
    /// Set the variables in this .tfvars or .tfvars.json file for this run; repeatable. Later files override earlier ones, and
    /// --var overrides files
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath)]
    pub(crate) var_file: Vec<PathBuf>,
    /// Apply the plan without confirmation. With =false, confirmation is required even if the workspace has auto_apply
    #[arg(long, alias = "auto-approve", value_name = "BOOL", num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    pub(crate) auto_apply: Option<bool>,
    /// Also apply a plan without changes
    #[arg(long)]
    pub(crate) allow_empty_apply: bool,
    /// Continue even if the backend location changed, or an existing state was found elsewhere
    #[arg(long)]
    pub(crate) allow_new_state: bool,
    /// Stream the log until the run finishes; the exit status reports the result
    #[arg(long, short)]
    pub(crate) follow: bool,
}

impl StartArgs {
    /// Builds the run request. The caller adds the variables.
    pub(crate) fn new_run(&self) -> Result<NewRun, Failure> {
        // As in Terraform, only the value `false` conflicts, which clap cannot express.
        let refresh = match (self.minimal_refresh, self.no_refresh || self.refresh == Some(false)) {
            (true, true) => {
                return Err(Failure::usage(
                    "--minimal-refresh reads some resources, and --refresh=false reads none",
                    "choose one of the two",
                ));
            }
            (true, false) => Refresh::Minimal,
            (false, true) => Refresh::Skipped,
            (false, false) => Refresh::Full,
        };
        Ok(NewRun {
            options: PlanOptions {
                refresh,
                refresh_only: self.refresh_only,
                target_addrs: self.target.clone(),
                replace_addrs: self.replace.clone(),
                upgrade: None,
            },
            message: self.message.clone(),
            is_destroy: self.destroy,
            plan_only: Some(self.plan_only),
            terraform_version: self.terraform_version.clone().unwrap_or_default(),
            auto_apply: self.auto_apply,
            allow_empty_apply: self.allow_empty_apply,
            allow_new_state: self.allow_new_state,
            ..NewRun::default()
        })
    }
}

#[derive(Debug, Clone, Args)]
pub(crate) struct RetryArgs {
    #[command(flatten)]
    pub(crate) run: RunArg,
    /// Set a run variable, as for `run start`; required for those whose values are hidden or were not stored
    #[arg(long, value_name = "NAME=VALUE", value_parser = variable::parse)]
    pub(crate) var: Vec<variable::Argument>,
    /// Set the run variables in this file; repeatable
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath)]
    pub(crate) var_file: Vec<PathBuf>,
    /// Stream the log until the run finishes; the exit status reports the result
    #[arg(long, short)]
    pub(crate) follow: bool,
}

#[derive(Debug, Clone, Args)]
pub(crate) struct ListArgs {
    /// Only runs of this workspace; with --applied, names or patterns, separated by commas
    #[arg(value_name = "WORKSPACE", add = ArgValueCompleter::new(complete::workspaces))]
    workspace: Option<String>,
    /// The same
    #[arg(
        long = "workspace",
        short = 'w',
        value_name = "WORKSPACE",
        hide = true,
        conflicts_with = "workspace"
    )]
    workspace_option: Option<String>,
    /// Only runs in this state; repeatable
    #[arg(long, short, value_name = "STATE", value_parser = StateFilter::parser(), ignore_case = true)]
    pub(crate) state: Vec<StateFilter>,
    /// Only runs of this type; repeatable
    #[arg(long = "type", value_name = "TYPE", value_parser = ["plan-and-apply", "plan-only", "destroy", "refresh-only", "save-plan", "empty-apply"])]
    operation: Vec<String>,
    /// Only runs that this user queued
    #[arg(long, value_name = "USER")]
    user: Option<String>,
    /// Only runs of the commit with this hash or hash prefix
    #[arg(long, value_name = "SHA")]
    commit: Option<String>,
    /// Only runs whose ID, message, user or commit contains this text
    #[arg(long, value_name = "TEXT")]
    search: Option<String>,
    /// How many runs to list [default: 20, or all with --applied]
    #[arg(long, short = 'n', value_name = "NUMBER", value_parser = at_least_one)]
    limit: Option<NonZeroUsize>,
    /// Reorder the listed runs
    #[arg(long, value_name = "ORDER", value_enum)]
    pub(crate) sort: Option<Sort>,
    /// List what was applied, for an auditor
    #[arg(long, conflicts_with_all = ["state", "operation", "user", "commit", "search", "sort"])]
    pub(crate) applied: bool,
    /// Only applies from this time on: 2026-10-01T08:00:00Z, a UTC date, or an age such as 90d
    #[arg(long, value_name = "TIME", requires = "applied", value_parser = period_bound)]
    since: Option<String>,
    /// Only applies before this time, or up to the end of this UTC date
    #[arg(long, value_name = "TIME", requires = "applied", value_parser = period_bound)]
    until: Option<String>,
    /// Print the applies as CSV
    #[arg(long, requires = "applied")]
    pub(crate) csv: bool,
}

/// A date stays as it is. An age becomes a time, so that every page has the same period.
fn period_bound(text: &str) -> Result<String, &'static str> {
    let time = text::time::period_start(text, jiff::Timestamp::now())?;
    Ok(if jiff::civil::Date::strptime("%F", text).is_ok() { text.to_owned() } else { time.to_string() })
}

impl ListArgs {
    pub(crate) fn limit(&self) -> usize {
        self.limit.map_or(if self.applied { usize::MAX } else { 20 }, NonZeroUsize::get)
    }

    pub(crate) fn applies(&self) -> AppliesQuery {
        AppliesQuery {
            workspaces: self.workspace().unwrap_or_default().to_owned(),
            since: self.since.clone().unwrap_or_default(),
            until: self.until.clone().unwrap_or_default(),
        }
    }

    pub(crate) fn search(&self) -> RunSearch {
        RunSearch {
            label: String::new(),
            drift_checks: None,
            operations: self.operation.iter().map(|name| name.replace('-', "_")).collect(),
            user: self.user.clone().unwrap_or_default(),
            commit: self.commit.clone().unwrap_or_default(),
            text: self.search.clone().unwrap_or_default(),
        }
    }

    /// The workspace to filter by, if any.
    pub(crate) fn workspace(&self) -> Option<&str> {
        self.workspace.as_deref().or(self.workspace_option.as_deref())
    }
}

#[derive(Debug, Clone, Args)]
pub(crate) struct RunArg {
    /// A run ID or ID prefix, a workspace name (for its unfinished or last run), or `latest`
    #[arg(value_name = "RUN", value_parser = parse_run_selector, add = ArgValueCompleter::new(complete::runs))]
    pub(crate) run: String,
}

#[derive(Debug, Clone, Args)]
pub(crate) struct ActionArgs {
    #[command(flatten)]
    pub(crate) run: RunArg,
    /// Comment for the run's history
    #[arg(long, value_name = "TEXT")]
    pub(crate) comment: Option<String>,
}

#[derive(Debug, Clone, Args)]
pub(crate) struct LogsArgs {
    #[command(flatten)]
    pub(crate) run: RunArg,
    /// Stream the log until the run finishes
    #[arg(long, short)]
    pub(crate) follow: bool,
    /// Only the log of this stage
    #[arg(long, value_name = "STAGE", value_enum)]
    pub(crate) stage: Option<StageArg>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum StageArg {
    Plan,
    PolicyCheck,
    Apply,
}

impl From<StageArg> for client::Stage {
    fn from(stage: StageArg) -> Self {
        match stage {
            StageArg::Plan => Self::Plan,
            StageArg::PolicyCheck => Self::PolicyCheck,
            StageArg::Apply => Self::Apply,
        }
    }
}

fn at_least_one(text: &str) -> Result<NonZeroUsize, String> {
    text.parse().map_err(|_| "must be a number, at least 1".to_owned())
}

/// A blank tag, as from an unset shell variable, would select every workspace.
fn not_blank(text: &str) -> Result<String, &'static str> {
    text.split([',', '='])
        .next()
        .filter(|key| !key.trim().is_empty())
        .map(|_| text.to_owned())
        .ok_or("the tag is empty")
}

/// Checks that `text` has the syntax of a run ID, an ID prefix or a workspace name.
pub(super) fn parse_run_selector(text: &str) -> Result<String, String> {
    let is_name = !text.is_empty()
        && !text.starts_with('-')
        && text.chars().all(|char| char.is_ascii_alphanumeric() || char == '-' || char == '_');
    if is_name && text != "run-" {
        Ok(text.to_owned())
    } else {
        Err("expected the id of a run (run-CZcmD7eagjhyX1vN) or the start of it, a workspace, or `latest`"
            .to_owned())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn run_selector_syntax_is_validated() {
        for text in ["run-CZcmD7eagjhyX1vN", "run-CZ", "latest", "network-prod", "a_b"] {
            assert_eq!(parse_run_selector(text).as_deref(), Ok(text));
        }
        for text in ["", "run-", "run-../../x", "a b", "-x", "a/b", "ä"] {
            assert!(parse_run_selector(text).is_err(), "{text}");
        }
    }
}
