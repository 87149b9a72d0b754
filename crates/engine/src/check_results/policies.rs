//! A policy report as checks. The policy engines have masked it.

use checks::{Check, Enforcement, Finding, Level, Report, Source, Summary, Verdict};
use policy::{EnforcementLevel, PolicyReport, PolicyResult};
use store::Run;

pub(super) fn checks(run: &Run, report: PolicyReport) -> Vec<Check> {
    // A discarded run's state does not say whether it had passed the check.
    let is_overridden = run.timestamps.contains_key("policy-checked-at");
    let check = |name, result, enforcement, report: Report| Check {
        source: Source::Policy,
        name,
        when: None,
        result,
        enforcement: Some(enforcement),
        report: report.tidied(),
    };
    let mut checks = Vec::new();
    for set in report.sets {
        if let Some(error) = &set.error {
            let findings = error.diagnostics().iter().map(|one| Finding::new(Level::Error, one.to_string()));
            let report = Report { findings: findings.collect(), ..Report::default() };
            checks.push(check(set.name.clone(), Verdict::NotLoaded, Enforcement::HardMandatory, report));
        }
        for policy in set.policies {
            let name = format!("{}/{}", set.name, policy.name);
            let (enforcement, failure) = match policy.level {
                EnforcementLevel::Advisory => (Enforcement::Advisory, Verdict::Warned),
                EnforcementLevel::SoftMandatory if is_overridden => {
                    (Enforcement::SoftMandatory, Verdict::Overridden)
                }
                EnforcementLevel::SoftMandatory => (Enforcement::SoftMandatory, Verdict::Failed),
                EnforcementLevel::HardMandatory => (Enforcement::HardMandatory, Verdict::Failed),
            };
            checks.push(match policy.verdict.is_passed() {
                true => check(name, Verdict::Passed, enforcement, Report::default()),
                false => check(name, failure, enforcement, of_failed(policy)),
            });
        }
    }
    checks
}

fn of_failed(policy: PolicyResult) -> Report {
    let level = if policy.level == EnforcementLevel::Advisory { Level::Warning } else { Level::Error };
    let messages = match policy.verdict {
        policy::Verdict::Passed => Vec::new(),
        policy::Verdict::Failed { messages } => messages,
        policy::Verdict::Errored { error } => vec![format!("It could not be evaluated: {error}")],
    };
    Report {
        summary: Summary {
            line: policy.description.unwrap_or_default(),
            text: policy.prints.join("\n"),
            url: None,
        },
        findings: messages.into_iter().map(|message| Finding::new(level, message)).collect(),
        more: 0,
    }
}
