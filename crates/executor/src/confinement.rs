//! A step's sandbox, specified by the launcher and enforced by the kernel.

use std::path::PathBuf;

use serde::{Deserialize, Serialize};

/// Restricts a step's access to files and processes.
///
/// The step can read everything its user can except `hidden` paths, and can write only to `writable` paths. It cannot
/// signal or inspect processes outside its sandbox, use host devices, or administer the system as root. Child processes
/// inherit the restrictions, which cannot be lifted.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Confinement {
    /// Absolute paths of the files and directories to hide.
    pub hidden: Vec<PathBuf>,
    /// Read-only paths, which are readable even inside a hidden directory. A path that is also listed in `writable` is
    /// writable. Without mounts, modes and times can still be changed, and a path below a writable directory is writable.
    pub visible: Vec<PathBuf>,
    /// Sockets, or directories of sockets, whose servers would let the step bypass its sandbox. They are blocked only
    /// if mounts are available.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unreachable: Vec<PathBuf>,
    /// Recursively writable paths, which are visible even inside a hidden directory.
    pub writable: Vec<PathBuf>,
    /// Shared directories such as `/tmp`, each replaced with a writable one of the step's own. Without mounts they are hidden.
    /// Either way, the `visible` and `writable` paths inside them stay reachable.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub replaced: Vec<Replacement>,
    /// Requires mounts (see [`can_mount`](crate::can_mount)); without them the step fails.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub relocated: Option<Relocation>,
    /// Whether the launcher has found that [mounting works](crate::can_mount). The executor then starts no process to find out.
    #[serde(default)]
    pub is_known_to_mount: bool,
}

/// Shows one directory in place of another.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Replacement {
    /// The directory whose contents the step does not see.
    pub shared: PathBuf,
    /// The directory that it sees there.
    pub own: PathBuf,
}

/// Shows a directory at a second path. A step whose working directory is below `from` starts at the matching path below `to`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Relocation {
    /// A writable directory, which also stays visible at this path.
    pub from: PathBuf,
    /// A path inside a hidden directory. It need not exist, and its contents outside the step are not affected.
    pub to: PathBuf,
}

/// The level of sandboxing that the kernel supports.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Isolation {
    /// No sandbox: a run has all of its user's access.
    None,
    /// Files are hidden and processes cannot be inspected, but the same user's processes can still be signaled.
    WithoutSignals,
    /// All restrictions are enforced.
    Full,
}

impl Isolation {
    /// Detects the level that the running kernel supports.
    pub fn detect() -> Self {
        use landlock::{ABI, AccessFs, BitFlags, LandlockStatus, Ruleset, RulesetAttr as _};
        // The only way to probe support is to restrict a throwaway thread.
        let tried = std::thread::spawn(|| {
            let rules = Ruleset::default().handle_access(BitFlags::from(AccessFs::MakeBlock)).ok()?;
            Some(rules.create().ok()?.restrict_self().ok()?.landlock)
        });
        match tried.join() {
            Ok(Some(LandlockStatus::Available { effective_abi, .. })) if effective_abi >= ABI::V6 => {
                Self::Full
            }
            Ok(Some(LandlockStatus::Available { .. })) => Self::WithoutSignals,
            _ => Self::None,
        }
    }
}
