//! The engine's subcommands, and the versions in which they accept an option. `tests/real/test_command_lines.py` runs each.

use lifecycle::state_edit::StateEdit;
use versions::Engine;

use crate::steps::{APPLY, GET, INIT, PLAN, PULL, SHOW};
use crate::terraform::is_at_least;

/// A subcommand that runs use.
#[derive(Debug, Clone, Copy)]
pub(super) enum Subcommand {
    Get,
    Init,
    WorkspaceSelect,
    WorkspaceNew,
    ForceUnlock,
    Plan,
    Show,
    ProvidersSchema,
    Apply,
    StatePull,
    StateRm,
    StateMv,
    Untaint,
}

impl Subcommand {
    pub(super) const fn of(edit: &StateEdit) -> Self {
        match edit {
            StateEdit::Untaint { .. } => Self::Untaint,
            StateEdit::Rm { .. } => Self::StateRm,
            StateEdit::Mv { .. } => Self::StateMv,
        }
    }

    /// The name of its step: `terraform`, and its own words.
    pub(super) const fn step_name(self) -> &'static str {
        match self {
            Self::Get => GET,
            Self::Init => INIT,
            Self::WorkspaceSelect => "terraform workspace select",
            Self::WorkspaceNew => "terraform workspace new",
            Self::ForceUnlock => "terraform force-unlock",
            Self::Plan => PLAN,
            Self::Show => SHOW,
            Self::ProvidersSchema => "terraform providers schema",
            Self::Apply => APPLY,
            Self::StatePull => PULL,
            Self::StateRm => "terraform state rm",
            Self::StateMv => "terraform state mv",
            Self::Untaint => "terraform untaint",
        }
    }

    /// Whether it accepts `-var-file` in this version. It may then need the values, and otherwise it refuses them.
    pub(super) fn takes_variables(self, engine: Engine, version: &str) -> bool {
        match (self, engine) {
            (Self::Plan, _) => true,
            (Self::WorkspaceNew, _) => false,
            // Since they have ephemeral values, which a saved plan does not contain.
            (Self::Apply, Engine::Terraform) => is_at_least(version, (1, 10)),
            (Self::Apply, Engine::Tofu) => is_at_least(version, (1, 11)),
            // Even its backend can use variables.
            (_, Engine::Tofu) => is_at_least(version, (1, 8)),
            // These load modules, whose sources can use variables.
            (
                Self::Get
                | Self::Init
                | Self::Show
                | Self::ProvidersSchema
                | Self::StatePull
                | Self::StateRm
                | Self::StateMv,
                Engine::Terraform,
            ) => is_at_least(version, (1, 15)),
            // These load only the backend.
            (Self::WorkspaceSelect | Self::ForceUnlock | Self::Untaint, Engine::Terraform) => false,
        }
    }
}

/// Whether a destroy that forgets a resource ends with an error, unless `apply` gets `-suppress-forget-errors`.
pub(super) fn fails_after_forgetting(engine: Engine, version: &str) -> bool {
    engine == Engine::Tofu && is_at_least(version, (1, 12))
}

#[cfg(test)]
mod tests {
    use Engine::{Terraform, Tofu};
    use Subcommand::{Apply, Init, Plan, StateMv, Untaint};

    use super::*;

    #[test]
    fn variables_go_only_to_the_versions_that_accept_them() {
        for (subcommand, engine, without, with) in [
            (Apply, Terraform, &["1.9.8", "0.15.5", "", "x"][..], &["1.10.0", "1.12.0-beta1", "2.0.0"][..]),
            (Apply, Tofu, &["1.8.8", "1.9.1", "1.10.9"], &["1.11.0"]),
            (Plan, Terraform, &[], &["", "0.15.5"]),
            (Init, Terraform, &["1.14.9"], &["1.15.0", "1.17.3"]),
            (StateMv, Terraform, &["1.14.9"], &["1.15.0", "1.17.3"]),
            (Untaint, Terraform, &["1.14.9", "1.15.0", "1.17.3"], &[]),
            (Untaint, Tofu, &["1.7.3"], &["1.8.0", "1.13.14"]),
        ] {
            let takes = |version: &&str| subcommand.takes_variables(engine, version);
            assert!(with.iter().all(takes) && !without.iter().any(takes), "{engine} {subcommand:?}");
        }
    }

    #[test]
    fn only_opentofu_from_1_12_fails_after_forgetting() {
        assert!(fails_after_forgetting(Tofu, "1.12.0-beta1") && fails_after_forgetting(Tofu, "1.13.14"));
        assert!(!fails_after_forgetting(Tofu, "1.11.5") && !fails_after_forgetting(Terraform, "1.17.3"));
    }
}
