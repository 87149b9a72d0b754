//! The actions. Each is legal at any time, and does nothing if it does not apply, so shrinking can remove any of them.

use super::git::Change;
use crate::comments::Comment;
use crate::controls::Control;
use crate::settings::{Kind, Mode, Workspace};
use crate::simulation::controls::Person;
use crate::simulation::forge::Outage;
use crate::simulation::machine::Fault;
use crate::simulation::outside::Command;

/// A host, chosen when the action happens.
#[derive(Debug, Clone, Copy)]
pub enum Target {
    /// The one that is applying, or else the last agent.
    Worker,
    Daemon,
    FirstAgent,
}

/// An edit of a workspace's block. Repeating one undoes it, except for `Rename`, `Backend` and `TerraformWorkspace`.
#[derive(Debug, Clone, Copy)]
pub enum Edit {
    Path,
    WorkingDirectory,
    Ref,
    /// The simulated configuration puts `terraform.workspace` in the names of its resources.
    TerraformWorkspace,
    /// Changes an argument of the backend. The simulation ignores it, so only the oracle knows.
    Backend,
    AutoApply,
    Pool,
    Rename,
    /// Removes the workspace, and adds one with the same name and another path.
    ReuseName,
    /// Adds a block that conflicts with the workspace's, which holds its runs.
    Conflict,
}

/// The options of a user's run.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Options {
    Plain,
    /// A variable gives the resource of the file `A` a value that only this user sets.
    Variables,
    /// Targets, which name every resource.
    Targets,
}

/// A request to the daemon about one workspace.
#[derive(Debug, Clone, Copy)]
pub enum Operation {
    Queue(Kind),
    /// Queues a run that is confirmed in advance, as a pipeline does.
    Deploy(Person, Options),
    /// Queues a run that is applied even without changes, so that its hook runs.
    RepeatHook,
    Confirm,
    Discard,
    /// Replaces the oldest run that is pending or has a waiting plan, unless it belongs to a command or has special options.
    PlanAgain,
    /// Cancels the newest run in the queue that allows it.
    Cancel,
    CancelAs(Person),
    /// Cancels, force-cancels, and waits for a lease to expire.
    ForceCancel,
    ForceExecute,
    Release,
    Override,
    /// Waives the newest failed pull request plan.
    Waive,
    /// Retries a finished full run of a commit, counted from the newest.
    Retry(usize),
    /// Retries a finished pull request plan, counted from the newest.
    RetryPlan(usize),
    /// Asks for a full run of a pull request's configuration version.
    ApplyPlan,
    /// Approves the heads of the open untrusted pull requests.
    Approve,
    /// Asks for plans of the open pull requests, without approving them.
    Replan,
    /// `signalbox plan` of an edit, in a clone that is this many commits behind.
    PlanEdit(u8),
    Unlock,
    /// Locks the workspace, pushes the current state with a higher serial, and unlocks it.
    PushState,
    /// Locks the workspace, rolls its state back by up to this many versions, and unlocks it.
    RollBack(usize),
    /// Queues `state rm` of a resource.
    Forget,
    /// Undoes the last apply of this workspace alone.
    Undo,
    UndoAs(Person),
    DiscardAs(Person),
    /// Queues a destroy with targets, which name every resource.
    DestroyTargets,
    CheckDrift,
    /// `signalbox workspace pause`.
    PauseAs(Person),
    /// `signalbox workspace resume`.
    ResumeAs(Person),
}

#[derive(Debug, Clone, Copy)]
pub enum Action {
    Git(Change),
    /// Sets the number of resources in the directory source.
    Declare(usize),
    /// Changes a resource outside Terraform.
    Drift(Workspace),

    User(Workspace, Operation),
    /// Confirms the waiting plans of discovered workspaces, or only those that are not destroys.
    ConfirmDiscovered {
        with_destroys: bool,
    },
    Control(Control),
    Comment(Comment),
    /// A person's review of the newest pull request, even if that is merged.
    ForgeReview(Person, forge_client::Verdict),
    StartChange,
    /// Destroys every workspace with one command.
    Teardown {
        is_confirmed: bool,
    },
    /// Discards what `change discard` would, in the newest change that has unfinished runs.
    DiscardChange,
    /// Like `DiscardChange`, but also cancels the runs in progress.
    CancelChange,
    /// Repeats the failed runs of the newest change that has any.
    RetryChange,
    /// Undoes a change that was applied somewhere, counted from the newest.
    UndoChange(usize),
    Review,
    ConfirmReviewed,

    /// Adds the workspace to the config file, or changes its mode.
    Configure(Workspace, Mode),
    Config(Workspace, Edit),
    /// Adds a schedule, and waits until it is due.
    Schedule(Workspace, Kind),
    /// Gives every workspace the same schedule, and waits until it is due.
    ScheduleAll(Kind),
    RotateSecret,
    /// Changes a parameter of the policy set.
    EditPolicy,
    /// Restarts the daemon with a connection to the forge.
    Connect,

    Ticks(u32),
    /// Gives an agent that loses replies the time to retry its way to an apply's launch.
    AwaitLaunch,
    /// More time than any timeout, in which applies work on one slow resource.
    Hours,

    /// The next such command fails.
    Fail(Workspace, Command),
    /// Such commands do not end until `Resume`.
    Slow(Workspace, Command),
    Resume,
    /// The worker's applies fail now.
    ProviderError,
    Forge(Outage),
    Inject(Target, Fault),
    /// Ends all faults, and starts all processes.
    Heal,
    Stop(Target),
    Restart(Target),
    /// Restarts the process in the middle of later work.
    CrashAfter(Target, u32),
    Reboot(Target),
    /// Replaces an agent's machine, with its disk.
    LoseAgent,
    /// Starts another agent with a copy of one's key and claims.
    CopyAgent,
    /// The backend's state is replaced by the oldest one that an apply wrote.
    RewindBackend(Workspace),
    Backup,
    /// Replaces the daemon's machine, and restores the last backup.
    Restore,
    /// Stops the daemon. `signalbox storage adopt` is then killed after it has locked a workspace, before it ends the runs.
    InterruptAdoption,
}
