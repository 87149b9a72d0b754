//! Detects existing state that a run would not use.
//!
//! Planning against an empty state would recreate all existing infrastructure. A workspace without state is therefore
//! checked for signs of state in its source, and one with state for a change of backend. A finding stops the run before
//! it plans, because migrating state is far cheaper than removing duplicate infrastructure.

use std::fmt;
use text::escaped;

use crate::display::display_path;
use crate::evidence::{Evidence, terraform_workspace_of};
use crate::report::DetectedStorage;

/// Evidence of existing state that the run would not use.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ExistingState {
    /// The directory is a Terragrunt unit, whose backend and inputs the engine alone does not see.
    Terragrunt,
    /// The source contains a state file.
    File {
        /// The file's display path.
        path: String,
        /// A summary, such as "serial 5, 3 resources".
        content: String,
    },
    /// The configuration stores its state in HCP Terraform, Terraform Enterprise or a compatible service.
    Remote {
        /// Describes the `cloud` block or `remote` backend.
        of: &'static str,
    },
    /// The directory was initialized with a backend that the configuration no longer declares.
    Initialised {
        /// The backend type.
        backend: String,
    },
    /// The directory has a different Terraform workspace selected than runs use, with its own state in the backend.
    Selected {
        /// The selected Terraform workspace.
        terraform_workspace: String,
        /// The backend type.
        backend: String,
    },
    /// Signalbox stores the state, but the configuration now declares a backend.
    Signalbox {
        /// The new backend type.
        backend: String,
    },
    /// A backend stores the state, but the configuration now declares a different one, or none.
    Backend {
        /// The previous backend type.
        backend: String,
        /// Where this run would store the state.
        now: DetectedStorage,
    },
}

/// Displays an existing-state error, with the commands that migrate the state.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MigrationAdvice {
    /// The workspace's name.
    pub workspace: String,
    /// The state that was detected.
    pub existing: ExistingState,
}

impl fmt::Display for MigrationAdvice {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let w = &self.workspace;
        let push = |f: &mut fmt::Formatter<'_>, file: &str| write!(f, "`signalbox state push {w} {file}`");
        let pull = format!("`terraform state pull > {w}.tfstate`");
        let file = format!("{w}.tfstate");
        let keep = "to try your edits, keep the backend block and run `signalbox plan`, which needs no `cloud` block; \
                    to move the state into Signalbox";
        match &self.existing {
            ExistingState::Terragrunt => f.write_str(
                "the directory is a Terragrunt unit: without its backend and inputs, a run would create everything again; \
                 set `terragrunt = true` in the workspace's block",
            )?,
            ExistingState::File { path, content } => {
                write!(
                    f,
                    "the workspace has no state, and {path} ({content}) contains one: a run would create everything \
                     again; upload it with "
                )?;
                push(f, path)?;
                if let Some(name) = terraform_workspace_of(path.as_ref()) {
                    write!(f, ", with `terraform_workspace = \"{name}\"` in the workspace's settings")?;
                }
            }
            ExistingState::Remote { of } => {
                write!(
                    f,
                    "the workspace has no state, and the configuration stores its state elsewhere ({of}): a run \
                     would create everything again; in a directory that is initialized with that, {pull}, then \
                     upload it with "
                )?;
                push(f, &file)?;
            }
            ExistingState::Initialised { backend } => {
                write!(
                    f,
                    "the workspace has no state, and the directory was initialized with the backend \"{}\", which \
                     the configuration does not name: a run would create everything again; {keep}, in a directory that is \
                     initialized with it, {pull}, then upload it with ",
                    escaped(backend)
                )?;
                push(f, &file)?;
            }
            ExistingState::Backend { backend, now: DetectedStorage::ByDaemon } => {
                write!(
                    f,
                    "the backend \"{}\" has stored the state of this workspace until now, and the configuration no \
                     longer names it: a run would create everything again; {keep}, in a directory that is initialized \
                     with it, {pull}, then upload it with ",
                    escaped(backend)
                )?;
                push(f, &file)?;
            }
            ExistingState::Backend { backend, now: DetectedStorage::ByBackend { kind } } => write!(
                f,
                "the backend \"{}\" has stored the state of this workspace until now, and the configuration names \
                 \"{}\": a run would create everything again unless the state was moved (`terraform init \
                 -migrate-state`)",
                escaped(backend),
                escaped(kind)
            )?,
            ExistingState::Selected { terraform_workspace, backend } => write!(
                f,
                "the directory has the Terraform workspace \"{0}\" selected, which has its own state in the backend \"{1}\", but \
                 runs use \"default\"; add `terraform_workspace = \"{0}\"` to the workspace's settings",
                escaped(terraform_workspace),
                escaped(backend)
            )?,
            ExistingState::Signalbox { backend } => write!(
                f,
                "signalbox has stored the state of this workspace until now, and the configuration names the backend \
                 \"{}\": a run would create everything again unless the state was moved (`signalbox state pull {w} > \
                 {file}`, then `terraform state push {file}` in a directory that is initialized with the backend); if the \
                 block is unused, as in remote runs of HCP Terraform, delete it",
                escaped(backend)
            )?,
        }
        write!(
            f,
            "; to start with an empty state instead, run `signalbox run start {w} --allow-new-state` once"
        )
    }
}

/// The inputs to the existing-state check.
#[derive(Clone, Copy, Debug)]
pub(crate) struct StateContext<'a> {
    /// Whether the daemon stores a state for the workspace.
    pub(crate) has_state: bool,
    /// Where the previous run stored the state.
    pub(crate) previous: Option<&'a DetectedStorage>,
    /// Where this run would store the state.
    pub(crate) current: &'a DetectedStorage,
    /// The remote backend that the daemon replaces. `None` for uploads, whose backend points to the daemon itself.
    pub(crate) replaced_backend: Option<&'static str>,
    pub(crate) evidence: &'a Evidence,
}

/// Returns any existing state that the user must migrate or waive before the run plans.
pub(crate) fn detect(known: StateContext<'_>) -> Option<ExistingState> {
    match (known.previous, known.current) {
        (Some(DetectedStorage::ByBackend { kind: before }), DetectedStorage::ByBackend { kind: now })
            if before == now =>
        {
            return None;
        }
        (Some(DetectedStorage::ByBackend { kind }), DetectedStorage::ByDaemon) if known.has_state => {
            // The state has already been migrated.
            let _ = kind;
            return None;
        }
        (Some(DetectedStorage::ByBackend { kind }), now) => {
            return Some(ExistingState::Backend { backend: kind.clone(), now: now.clone() });
        }
        (_, DetectedStorage::ByBackend { kind }) if known.has_state => {
            return Some(ExistingState::Signalbox { backend: kind.clone() });
        }
        (_, DetectedStorage::ByBackend { kind }) => {
            let terraform_workspace = known.evidence.selected.clone()?;
            return Some(ExistingState::Selected { terraform_workspace, backend: kind.clone() });
        }
        (_, DetectedStorage::ByDaemon) if known.has_state => return None,
        (_, DetectedStorage::ByDaemon) => {}
    }
    let file = known.evidence.states.iter().find_map(|found| {
        Some(ExistingState::File { path: display_path(&found.path), content: found.content.summary()? })
    });
    let initialised =
        || known.evidence.initialised.clone().map(|backend| ExistingState::Initialised { backend });
    file.or_else(|| known.replaced_backend.map(|of| ExistingState::Remote { of })).or_else(initialised)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::evidence::Content;
    use crate::evidence::FoundState;

    fn by(kind: &str) -> DetectedStorage {
        match kind {
            "" => DetectedStorage::ByDaemon,
            kind => DetectedStorage::ByBackend { kind: kind.to_owned() },
        }
    }

    fn found(content: Content) -> Vec<FoundState> {
        vec![FoundState { path: "terraform.tfstate".into(), content }]
    }

    #[test]
    fn detects_source_state_for_empty_workspace() {
        let state = || found(Content::State { serial: 5, resources: 3 });
        let file = Some(ExistingState::File {
            path: "terraform.tfstate".into(),
            content: "serial 5, 3 resources".into(),
        });
        let remote = Some(ExistingState::Remote { of: "the cloud block" });
        let s3 = Some(ExistingState::Initialised { backend: "s3".into() });
        for (has_state, found, instead_of, initialised, expected) in [
            (false, vec![], None, None, None),
            (false, state(), None, None, file.clone()),
            (false, state(), Some("the cloud block"), Some("s3"), file),
            (false, found(Content::Empty), None, None, None),
            (false, vec![], Some("the cloud block"), None, remote),
            (false, vec![], None, Some("s3"), s3),
            (true, state(), Some("the cloud block"), Some("s3"), None),
        ] {
            let (kept, keeps) = (None, &DetectedStorage::ByDaemon);
            let evidence =
                Evidence { states: found, initialised: initialised.map(str::to_owned), selected: None };
            let known = StateContext {
                has_state,
                previous: kept,
                current: keeps,
                replaced_backend: instead_of,
                evidence: &evidence,
            };
            assert_eq!(detect(known), expected, "{known:?}");
        }
    }

    #[test]
    fn backend_change_requires_confirmation() {
        for (kept, keeps, has_state, asked) in [
            (None, "s3", false, false),
            (None, "s3", true, true),
            (Some(""), "", false, false),
            (Some(""), "", true, false),
            (Some(""), "s3", true, true),
            (Some(""), "s3", false, false),
            (Some("s3"), "s3", false, false),
            (Some("s3"), "s3", true, false),
            (Some("s3"), "gcs", false, true),
            (Some("s3"), "", false, true),
            (Some("s3"), "", true, false),
        ] {
            let (kept, keeps) = (kept.map(by), by(keeps));
            let known = StateContext {
                has_state,
                previous: kept.as_ref(),
                current: &keeps,
                replaced_backend: None,
                evidence: &Evidence::default(),
            };
            assert_eq!(detect(known).is_some(), asked, "{known:?}");
        }
    }

    #[test]
    fn detects_selected_non_default_workspace() {
        let evidence = Evidence { selected: Some("prod".to_owned()), ..Evidence::default() };
        for (kept, asked) in [(None, true), (Some("s3"), false)] {
            let (kept, keeps) = (kept.map(by), by("s3"));
            let known = StateContext {
                has_state: false,
                previous: kept.as_ref(),
                current: &keeps,
                replaced_backend: None,
                evidence: &evidence,
            };
            let expected =
                ExistingState::Selected { terraform_workspace: "prod".to_owned(), backend: "s3".to_owned() };
            assert_eq!(detect(known), asked.then_some(expected));
        }
    }

    #[test]
    fn advice_names_migration_command_and_override() {
        let advice =
            |elsewhere| MigrationAdvice { workspace: "net".to_owned(), existing: elsewhere }.to_string();
        let push = "`signalbox state push net ";
        for (elsewhere, command) in [
            (
                ExistingState::File { path: "a/terraform.tfstate".into(), content: "x".into() },
                format!("{push}a/terraform.tfstate`"),
            ),
            (ExistingState::Remote { of: "the cloud block" }, format!("{push}net.tfstate`")),
            (ExistingState::Initialised { backend: "s3".into() }, format!("{push}net.tfstate`")),
            (ExistingState::Backend { backend: "s3".into(), now: by("") }, "`signalbox plan`".to_owned()),
            (ExistingState::Backend { backend: "s3".into(), now: by("") }, format!("{push}net.tfstate`")),
            (
                ExistingState::Backend { backend: "s3".into(), now: by("gcs") },
                "`terraform init -migrate-state`".to_owned(),
            ),
            (
                ExistingState::Selected { terraform_workspace: "prod".into(), backend: "s3".into() },
                "`terraform_workspace = \"prod\"`".to_owned(),
            ),
            (
                ExistingState::Signalbox { backend: "s3".into() },
                "`signalbox state pull net > net.tfstate`".to_owned(),
            ),
        ] {
            let words = advice(elsewhere);
            assert!(words.contains(&command), "{words}");
            assert!(words.ends_with("`signalbox run start net --allow-new-state` once"), "{words}");
        }
    }
}
