//! Proposes workspaces for an existing repository. This is the core of `signalbox init`, and [`scan`] applies the
//! same rules to a commit for the daemon.
//!
//! ```text
//!  tree ─> modules ─> Terragrunt units, Atlantis projects, root modules ─> workspaces ─> HCL
//!                                                    (location, engine, name, dependencies)
//! ```
//!
//! Invariants:
//! - Nothing in the repository is executed or changed, and nothing is contacted.
//! - What the repository declares overrides what its file names suggest.
//! - An assumed state location, and a setting without an equivalent, each get a [`Note`].
//! - `depends_on` has no cycle.
//! - For the daemon, file names and other heuristics only add roots. One that has a workspace keeps its settings.
//!
//! Only an unreadable `atlantis.yaml` is an error. Other unreadable files become notes.

mod atlantis;
mod atmos;
mod blocks;
mod cloud;
mod commit;
mod dependencies;
mod environments;
mod extra_arguments;
mod file_kind;
mod find;
mod git;
mod inventory;
mod kept;
mod location;
mod module;
mod names;
mod notes;
mod outcome;
mod paths;
mod pins;
mod proposal;
mod render;
mod requirements;
mod roots;
mod settings_files;
mod storage;
mod summary;
mod terramate;
mod tree;
mod units;
mod workspace;
mod yaml;

pub use atlantis::InvalidAtlantis;
pub use commit::{reads_text_of, scan};
pub use git::{Forge, Repository};
pub use names::name_of;
pub use notes::{Note, Notes};
pub use outcome::Commit;
pub use proposal::{Options, Proposal, Source, discover};
pub use summary::Group;
pub use workspace::{State, Workspace};
