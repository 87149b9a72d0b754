//! Checks the kernel's support for run isolation (docs/security/isolation.md).

use config::IsolationMode;
use executor::Isolation;
use rustix::process::{DumpableBehavior, set_dumpable_behavior};

/// The kernel lacks a feature that `isolation = "required"` needs.
#[derive(Debug, thiserror::Error)]
#[error(
    "isolation is required, but this kernel {0}; set isolation = \"on\" to accept that, or use Linux 6.12 or later \
     with Landlock enabled"
)]
pub(crate) struct Unavailable(&'static str);

/// Hides the daemon's memory and environment from other processes of its user, and warns about missing isolation
/// features.
///
/// # Errors
/// [`Unavailable`] if isolation is required but incomplete.
pub(crate) fn check(mode: IsolationMode) -> Result<(), Unavailable> {
    // Disables core dumps, which would contain secrets, and access to /proc/PID.
    let _ = set_dumpable_behavior(DumpableBehavior::NotDumpable).inspect_err(
        |error| tracing::warn!(%error, "other processes of the daemon's user can read its memory"),
    );
    let lacks = match Isolation::detect() {
        Isolation::Full => None,
        Isolation::WithoutSignals => Some("does not prevent a run from signaling processes of the same user"),
        Isolation::None => {
            Some("does not prevent a run from reading the daemon's data and the files of other runs")
        }
    };
    match (mode, lacks) {
        (IsolationMode::Off, _) => {
            tracing::warn!(
                "isolation is off: the code of a run can read the daemon's data and signal its processes"
            );
            Ok(())
        }
        (IsolationMode::On, Some(lacks)) => {
            tracing::warn!("this kernel {lacks}: Linux 6.12 with Landlock does (docs/security/isolation.md)");
            Ok(())
        }
        (IsolationMode::Required, Some(lacks)) => Err(Unavailable(lacks)),
        (IsolationMode::On | IsolationMode::Required, None) => Ok(()),
    }
}
