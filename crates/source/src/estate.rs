//! Whether a state exists elsewhere than where a run would look for it.
//!
//! A run that plans on no state makes everything again that was made already. So a workspace that has no state yet is held
//! against what its source shows, and one that has a state against who kept it until now. What is found stops the run
//! before it plans: bringing a state in takes a command, and undoing an estate that was built twice takes a week.

use std::fmt;
use text::escaped;

use crate::evidence::{Evidence, terraform_workspace_of};
use crate::report::StateKept;
use crate::words::shown;

/// What shows that there is a state elsewhere.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Elsewhere {
    /// The directory is a Terragrunt unit, whose backend and inputs the engine alone does not see.
    Terragrunt,
    /// A file of the source.
    File {
        /// As a person would name it.
        path: String,
        /// What is in it, as "serial 5, 3 resources".
        content: String,
    },
    /// The configuration keeps its state in HCP Terraform, Terraform Enterprise or what speaks like it.
    Remote {
        /// `cloud` block or backend `remote`.
        of: &'static str,
    },
    /// The directory was initialised with a backend that the configuration does not name any more.
    Initialised {
        /// Its kind.
        backend: String,
    },
    /// The backend keeps a state for each terraform workspace, and another than that of runs was selected in the directory.
    Selected {
        /// The terraform workspace.
        terraform_workspace: String,
        /// The backend's kind.
        backend: String,
    },
    /// Signalbox has kept it until now, and the configuration names a backend.
    Signalbox {
        /// The backend's kind.
        backend: String,
    },
    /// A backend has kept it until now, and the configuration names another, or none.
    Backend {
        /// Its kind.
        backend: String,
        /// Who would keep it now.
        now: StateKept,
    },
}

/// The commands that bring a state in take these.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Advice {
    /// The workspace's name.
    pub workspace: String,
    /// What was found.
    pub elsewhere: Elsewhere,
}

impl fmt::Display for Advice {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let w = &self.workspace;
        let push = |f: &mut fmt::Formatter<'_>, file: &str| write!(f, "`signalbox state push {w} {file}`");
        let pull = format!("`terraform state pull > {w}.tfstate`");
        let file = format!("{w}.tfstate");
        match &self.elsewhere {
            Elsewhere::Terragrunt => f.write_str(
                "the directory is a Terragrunt unit: without its backend and inputs, a run would create everything again; \
                 set `terragrunt = true` in the workspace's block",
            )?,
            Elsewhere::File { path, content } => {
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
            Elsewhere::Remote { of } => {
                write!(
                    f,
                    "the workspace has no state, and the configuration stores its state elsewhere ({of}): a run \
                     would create everything again; in a directory that is initialized with that, {pull}, then \
                     upload it with "
                )?;
                push(f, &file)?;
            }
            Elsewhere::Initialised { backend } => {
                write!(
                    f,
                    "the workspace has no state, and the directory was initialized with the backend \"{}\", which \
                     the configuration does not name: a run would create everything again; in a directory that is \
                     initialized with it, {pull}, then upload it with ",
                    escaped(backend)
                )?;
                push(f, &file)?;
            }
            Elsewhere::Backend { backend, now: StateKept::ByDaemon } => {
                write!(
                    f,
                    "the backend \"{}\" has stored the state of this workspace until now, and the configuration no \
                     longer names it: a run would create everything again; in a directory that is initialized with \
                     it, {pull}, then upload it with ",
                    escaped(backend)
                )?;
                push(f, &file)?;
            }
            Elsewhere::Backend { backend, now: StateKept::ByBackend { kind } } => write!(
                f,
                "the backend \"{}\" has stored the state of this workspace until now, and the configuration names \
                 \"{}\": a run would create everything again unless the state was moved (`terraform init \
                 -migrate-state`)",
                escaped(backend),
                escaped(kind)
            )?,
            Elsewhere::Selected { terraform_workspace, backend } => write!(
                f,
                "the directory has the Terraform workspace \"{0}\" selected, which has its own state in the backend \"{1}\", but \
                 runs use \"default\"; add `terraform_workspace = \"{0}\"` to the workspace's settings",
                escaped(terraform_workspace),
                escaped(backend)
            )?,
            Elsewhere::Signalbox { backend } => write!(
                f,
                "signalbox has stored the state of this workspace until now, and the configuration names the backend \
                 \"{}\": a run would create everything again unless the state was moved (`signalbox state pull {w} > \
                 {file}`, then `terraform state push {file}` in a directory that is initialized with the backend)",
                escaped(backend)
            )?,
        }
        write!(
            f,
            "; to start with an empty state instead, run `signalbox run start {w} --allow-new-state` once"
        )
    }
}

/// What is known of a workspace's state before a run.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Known<'a> {
    /// The daemon has a state of the workspace.
    pub(crate) has_state: bool,
    /// Who kept it in the last run.
    pub(crate) kept: Option<&'a StateKept>,
    /// Who would keep it in this one.
    pub(crate) keeps: &'a StateKept,
    /// What the daemon would keep it in place of; not of an upload, since that is how terraform itself brings one.
    pub(crate) instead_of: Option<&'static str>,
    pub(crate) evidence: &'a Evidence,
}

/// What has to be asked a person before a run may plan; `None` if there is nothing.
pub(crate) fn elsewhere(known: Known<'_>) -> Option<Elsewhere> {
    match (known.kept, known.keeps) {
        (Some(StateKept::ByBackend { kind: before }), StateKept::ByBackend { kind: now })
            if before == now =>
        {
            return None;
        }
        (Some(StateKept::ByBackend { kind }), StateKept::ByDaemon) if known.has_state => {
            // somebody has brought it in
            let _ = kind;
            return None;
        }
        (Some(StateKept::ByBackend { kind }), now) => {
            return Some(Elsewhere::Backend { backend: kind.clone(), now: now.clone() });
        }
        (_, StateKept::ByBackend { kind }) if known.has_state => {
            return Some(Elsewhere::Signalbox { backend: kind.clone() });
        }
        (_, StateKept::ByBackend { kind }) => {
            let terraform_workspace = known.evidence.selected.clone()?;
            return Some(Elsewhere::Selected { terraform_workspace, backend: kind.clone() });
        }
        (_, StateKept::ByDaemon) if known.has_state => return None,
        (_, StateKept::ByDaemon) => {}
    }
    let file = known.evidence.states.iter().find_map(|found| {
        Some(Elsewhere::File { path: shown(&found.path), content: found.content.summary()? })
    });
    let initialised = || known.evidence.initialised.clone().map(|backend| Elsewhere::Initialised { backend });
    file.or_else(|| known.instead_of.map(|of| Elsewhere::Remote { of })).or_else(initialised)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::evidence::Content;
    use crate::evidence::FoundState;

    fn by(kind: &str) -> StateKept {
        match kind {
            "" => StateKept::ByDaemon,
            kind => StateKept::ByBackend { kind: kind.to_owned() },
        }
    }

    fn found(content: Content) -> Vec<FoundState> {
        vec![FoundState { path: "terraform.tfstate".into(), content }]
    }

    #[test]
    fn a_workspace_without_state_stops_where_its_source_shows_one() {
        let state = || found(Content::State { serial: 5, resources: 3 });
        let file = Some(Elsewhere::File {
            path: "terraform.tfstate".into(),
            content: "serial 5, 3 resources".into(),
        });
        let remote = Some(Elsewhere::Remote { of: "the cloud block" });
        let s3 = Some(Elsewhere::Initialised { backend: "s3".into() });
        for (has_state, found, instead_of, initialised, expected) in [
            (false, vec![], None, None, None),
            (false, state(), None, None, file.clone()),
            (false, state(), Some("the cloud block"), Some("s3"), file),
            (false, found(Content::Nothing), None, None, None),
            (false, vec![], Some("the cloud block"), None, remote),
            (false, vec![], None, Some("s3"), s3),
            (true, state(), Some("the cloud block"), Some("s3"), None),
        ] {
            let (kept, keeps) = (None, &StateKept::ByDaemon);
            let evidence =
                Evidence { states: found, initialised: initialised.map(str::to_owned), selected: None };
            let known = Known { has_state, kept, keeps, instead_of, evidence: &evidence };
            assert_eq!(elsewhere(known), expected, "{known:?}");
        }
    }

    #[test]
    fn whoever_has_kept_the_state_keeps_it_or_a_person_is_asked() {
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
            let known = Known {
                has_state,
                kept: kept.as_ref(),
                keeps: &keeps,
                instead_of: None,
                evidence: &Evidence::default(),
            };
            assert_eq!(elsewhere(known).is_some(), asked, "{known:?}");
        }
    }

    #[test]
    fn a_backend_that_keeps_a_state_for_each_terraform_workspace_is_asked_for_that_of_runs() {
        let evidence = Evidence { selected: Some("prod".to_owned()), ..Evidence::default() };
        for (kept, asked) in [(None, true), (Some("s3"), false)] {
            let (kept, keeps) = (kept.map(by), by("s3"));
            let known = Known {
                has_state: false,
                kept: kept.as_ref(),
                keeps: &keeps,
                instead_of: None,
                evidence: &evidence,
            };
            let expected =
                Elsewhere::Selected { terraform_workspace: "prod".to_owned(), backend: "s3".to_owned() };
            assert_eq!(elsewhere(known), asked.then_some(expected));
        }
    }

    #[test]
    fn every_advice_says_the_command_and_the_way_past_it() {
        let advice = |elsewhere| Advice { workspace: "net".to_owned(), elsewhere }.to_string();
        let push = "`signalbox state push net ";
        for (elsewhere, command) in [
            (
                Elsewhere::File { path: "a/terraform.tfstate".into(), content: "x".into() },
                format!("{push}a/terraform.tfstate`"),
            ),
            (Elsewhere::Remote { of: "the cloud block" }, format!("{push}net.tfstate`")),
            (Elsewhere::Initialised { backend: "s3".into() }, format!("{push}net.tfstate`")),
            (Elsewhere::Backend { backend: "s3".into(), now: by("") }, format!("{push}net.tfstate`")),
            (
                Elsewhere::Backend { backend: "s3".into(), now: by("gcs") },
                "`terraform init -migrate-state`".to_owned(),
            ),
            (
                Elsewhere::Selected { terraform_workspace: "prod".into(), backend: "s3".into() },
                "`terraform_workspace = \"prod\"`".to_owned(),
            ),
            (
                Elsewhere::Signalbox { backend: "s3".into() },
                "`signalbox state pull net > net.tfstate`".to_owned(),
            ),
        ] {
            let words = advice(elsewhere);
            assert!(words.contains(&command), "{words}");
            assert!(words.ends_with("`signalbox run start net --allow-new-state` once"), "{words}");
        }
    }
}
