//! Checks the kernel's support for run isolation (docs/security/isolation.md).

use config::IsolationMode;
use executor::Isolation;
use rustix::process::{DumpableBehavior, set_dumpable_behavior};

/// The kernel lacks a feature that the `isolation` setting needs.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum Unavailable {
    #[error(
        "this kernel cannot keep a run from the daemon's data and the files of other runs; use Linux 5.13 or later with Landlock \
         enabled, or set isolation = \"off\" if you trust all code that runs here"
    )]
    Files,
    #[error(
        "isolation is required, but this kernel does not prevent a run from signaling processes of the same user; set \
         isolation = \"on\" to accept that, or use Linux 6.12 or later"
    )]
    Signals,
}

/// Refuses a kernel on which `mode` would promise more than it does.
pub(crate) const fn supported(mode: IsolationMode, kernel: Isolation) -> Result<(), Unavailable> {
    match (mode, kernel) {
        (IsolationMode::Off, _) | (_, Isolation::Full) | (IsolationMode::On, Isolation::WithoutSignals) => {
            Ok(())
        }
        (_, Isolation::None) => Err(Unavailable::Files),
        (IsolationMode::Required, Isolation::WithoutSignals) => Err(Unavailable::Signals),
    }
}

/// Hides the daemon's memory and environment from other processes of its user, and warns about missing isolation
/// features.
///
/// # Errors
/// [`Unavailable`] as for [`supported`].
pub(crate) fn check(mode: IsolationMode) -> Result<(), Unavailable> {
    // Disables core dumps, which would contain secrets, and access to /proc/PID.
    let _ = set_dumpable_behavior(DumpableBehavior::NotDumpable).inspect_err(
        |error| tracing::warn!(%error, "other processes of the daemon's user can read its memory"),
    );
    let kernel = Isolation::detect();
    supported(mode, kernel)?;
    warn(mode, kernel);
    Ok(())
}

/// Warns about what runs are not kept from.
pub(super) fn warn(mode: IsolationMode, kernel: Isolation) {
    if mode == IsolationMode::Off {
        tracing::warn!(
            "isolation is off: the code of a run can read the daemon's data and signal its processes"
        );
    } else if kernel == Isolation::WithoutSignals {
        tracing::warn!(
            "this kernel does not prevent a run from signaling processes of the same user: Linux 6.12 with Landlock does \
             (docs/security/isolation.md)"
        );
    }
}
