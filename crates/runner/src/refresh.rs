//! Fits the refresh that a run asks for to its engine, which only the machine that plans knows.

use lifecycle::{Refresh, StageError};
use versions::{Engine, Version};

use crate::job::Plan;
use crate::run_dir::RunDir;
use crate::run_files::{read_json, write_private};
use crate::terraform::Terraform;

/// The first release with `plan -minimal-refresh`. Two earlier alphas of 1.17 lack it.
const FIRST_WITH_MINIMAL: &str = "1.17.0-alpha20260827";

/// The refresh to ask the engine for.
pub(crate) fn offered(asked: Refresh, terraform: &Terraform) -> Refresh {
    let version = terraform.version.as_deref().and_then(|version| Version::parse(version).ok());
    let has_minimal = terraform.engine == Engine::Terraform
        && version.zip(Version::parse(FIRST_WITH_MINIMAL).ok()).is_some_and(|(own, first)| own >= first);
    if asked == Refresh::Minimal && !has_minimal { Refresh::Full } else { asked }
}

/// Records the engine's choice for [`used`], and returns the line for the start of the log.
pub(crate) fn announce(run_dir: &RunDir, plan: &Plan, terraform: &Terraform) -> Result<String, StageError> {
    let offered = offered(plan.refresh, terraform);
    if plan.refresh == Refresh::Minimal {
        write_private(&run_dir.refresh(), &offered)?;
    }
    let line = plan.refresh.remark(offered.effect(plan.is_destroy));
    Ok(line.map(|line| format!("{line}\n")).unwrap_or_default())
}

/// The refresh of a finished plan. Without a record, a minimal one is assumed, which claims less.
pub fn used(run_dir: &RunDir, asked: Refresh, is_destroy: bool) -> Result<Refresh, StageError> {
    let recorded = if asked == Refresh::Minimal { read_json(&run_dir.refresh())? } else { None };
    Ok(recorded.unwrap_or(asked).effect(is_destroy))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn engine_without_a_minimal_refresh_does_a_full_one() {
        for (engine, version, expected) in [
            (Engine::Terraform, Some("1.16.7"), Refresh::Full),
            (Engine::Terraform, Some("1.17.0-alpha20260812"), Refresh::Full),
            (Engine::Terraform, Some("1.17.0-alpha20260827"), Refresh::Minimal),
            (Engine::Terraform, Some("1.17.0-beta1"), Refresh::Minimal),
            (Engine::Terraform, Some("1.17.0"), Refresh::Minimal),
            (Engine::Terraform, Some("2.0.0"), Refresh::Minimal),
            (Engine::Terraform, None, Refresh::Full),
            (Engine::Tofu, Some("1.17.0"), Refresh::Full),
        ] {
            let terraform =
                Terraform { engine, program: "engine".into(), version: version.map(str::to_owned) };
            assert_eq!(offered(Refresh::Minimal, &terraform), expected, "{terraform:?}");
            assert_eq!(offered(Refresh::Skipped, &terraform), Refresh::Skipped);
            assert_eq!(offered(Refresh::Full, &terraform), Refresh::Full);
        }
    }
}
