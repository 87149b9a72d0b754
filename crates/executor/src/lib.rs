//! Runs an execution's steps in a separate process that outlives the daemon.
//!
//! If the daemon owned `terraform apply`, a daemon crash would end the apply. The daemon instead spawns a small
//! *executor* (the same binary, with a hidden subcommand that calls [`run()`]), which owns the steps and their
//! descendants. The daemon only observes it through [`LocalExecutor`], and can reattach after a crash or upgrade.
//!
//! ```text
//!  daemon (tokio)                         executor (one thread, no runtime)        steps
//!  ┌───────────────┐ launch: posix_spawn  ┌────────────────────────────────┐      own process group each,
//!  │ LocalExecutor │─────────────────────▶│ own session, subreaper, lock   │─────▶ stdin /dev/null,
//!  │               │ interrupt, kill      │ poll: control socket, signals, │      stdout and stderr: log
//!  │               │─────control.sock────▶│       SIGCHLD, time limits     │
//!  │               │ wait: pidfd          │ sweep, salvage                 │
//!  └───────┬───────┘                      └───────────────┬────────────────┘
//!          │ reads                                 writes │
//!          ▼                                              ▼
//!    execution directory (0700): spec.json → claim.json → state.json, log → result.json
//! ```
//!
//! | File | Contents | Lifetime |
//! |---|---|---|
//! | `spec.json` | The [`Spec`], including secrets | From launch until the claim |
//! | `lock` | An `flock` held while the executor is alive | |
//! | `claim.json` | The owning executor, written before the first step | Immutable |
//! | `state.json` | The current step, its process and stop requests | Replaced |
//! | `control.sock` | Serves `interrupt`, `kill`, `status` and `wait` as JSON lines | |
//! | `control.key` | Authenticates stop requests; unreadable to confined steps | Until cleanup |
//! | `log` | All raw output, in order | Appended |
//! | `result.json` | The [`ExecutionResult`], written last | Immutable |
//! | `executor.err` | The executor's diagnostics, normally empty | Appended |
//!
//! # Invariants
//!
//! 1. *A directory's steps run at most once*, however often it is launched. The claim is written under the lock before
//!    the first step, and is never withdrawn. It is synced unless the spec is repeatable, in which case the steps may
//!    run again after a power failure.
//! 2. *No process is alive when the end is reported.* After each step the executor, a subreaper, kills and reaps all
//!    descendants before recording the result. If the executor was killed, the next observer kills them
//!    ([`Observation::Lost`]).
//! 3. *Each step gets at most one SIGINT*, recorded before it is sent. It targets only the step's process unless
//!    [`Step::interrupts_group`] is set. After the grace period, all processes get SIGKILL. The executor enforces the
//!    deadline even if the daemon dies.
//! 4. *The exit status determines the outcome*, never the log text.
//! 5. *A child inherits only what the spec lists*: its environment (plus `SIGNALBOX_EXECUTION`, which identifies
//!    leftover processes), the three standard descriptors, and no ignored signals.
//!
//! # Failure modes
//!
//! - When the disk fills up, the spec's [`Reserve`] is released. If it is still full, the log loses output beyond its
//!   preallocation and `state.json` goes stale. Both are reported in `executor.err`, and the steps continue. Space for
//!   the result is preallocated. If writing it still fails, the executor holds the lock and retries for two minutes,
//!   then exits with 1 and the execution is lost.
//! - A killed executor yields [`Observation::Lost`], after leftover processes are killed and files are salvaged. A
//!   process with no remaining link to the execution is missed (see `leftovers`).
//! - A process in uninterruptible sleep cannot be killed. The executor waits for it and notes that in the log.
//! - After a power failure no process survives, and the synced claim prevents non-repeatable steps from running twice.
//! - Files in a newer format cause [`Error::UnknownFormat`]. Older formats are read, and unknown fields are ignored.
//! - Stopping a systemd unit without `KillMode=process`, or a container's PID 1, kills executors along with the daemon.
//!   Operators must configure their deployment to avoid this.

mod confinement;
mod control;
mod directory;
mod error;
mod handshake;
mod leftovers;
mod local;
mod observation;
mod observe;
mod procfs;
mod record;
mod result;
mod revoke;
mod run;
mod salvage;
mod spec;
mod standby;

pub use confinement::{Confinement, Isolation, Relocation, Replacement};
pub use directory::{expendable, result_in, result_path, sync_together};
pub use error::Error;
pub use local::LocalExecutor;
pub use observation::{BoxFuture, Delivery, Executor, Launched, Lost, Observation, Running};
pub use result::{ExecutionResult, Outcome, Salvaged, SalvagedFile, StepEnd, StepResult};
pub use run::{STABLE_LOG, can_mount, confine, run, space_left, spawn_confined};
pub use spec::{
    DEFAULT_TIME_LIMIT_GRACE, FORMAT, FileDigest, OnFailure, Reserve, Spec, Stdout, Step, Wrapper,
};
