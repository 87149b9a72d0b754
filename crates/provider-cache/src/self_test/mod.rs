//! Finds out which shortcuts an engine may take, by comparing a small offline run with and without them.

mod failure;
mod trial;

use std::collections::BTreeMap;

use versions::Engine;

use self::failure::Failure;
use self::trial::{Outcome, Trial};
use crate::request::SelfTest;
use crate::shortcuts::{Finding, Shortcut, Verdict};

pub(crate) fn run(engine: Engine, test: &SelfTest) -> Finding {
    let run_plain = || Trial::new(engine, test, &[], None)?.plan_and_apply();
    let finding = match run_plain() {
        Ok(plain) => {
            conclude(judge(|shortcuts| check(engine, test, shortcuts, &plain)), || run_plain().is_ok())
        }
        Err(reason) => Finding::Provisional(Verdict::only(&[], &format!("a plain run fails too: {reason}"))),
    };
    // Otherwise it is removed with the run's other files.
    let _ = files::remove_tree(&test.sandbox.directory);
    finding
}

/// Allows as many shortcuts as pass `check` together, and returns the others.
fn judge(check: impl Fn(&[Shortcut]) -> Result<(), Failure>) -> BTreeMap<Shortcut, Failure> {
    let mut failures = BTreeMap::new();
    if check(&Shortcut::ALL).is_ok() {
        return failures;
    }
    let mut allowed = Vec::new();
    for shortcut in Shortcut::ALL {
        allowed.push(shortcut);
        if let Err(failure) = check(&allowed) {
            allowed.pop();
            failures.insert(shortcut, failure);
        }
    }
    failures
}

/// Refusals are final if the engine itself gave the reasons, on a machine where a plain run passes both before and after them.
fn conclude(failures: BTreeMap<Shortcut, Failure>, plain_passes_again: impl FnOnce() -> bool) -> Finding {
    let is_final = failures.is_empty()
        || failures.values().all(|failure| matches!(failure, Failure::Engine(_))) && plain_passes_again();
    let refusals = failures.into_iter().map(|(shortcut, failure)| (shortcut, failure.to_string())).collect();
    if is_final { Finding::Final(Verdict { refusals }) } else { Finding::Provisional(Verdict { refusals }) }
}

fn check(engine: Engine, test: &SelfTest, shortcuts: &[Shortcut], plain: &Outcome) -> Result<(), Failure> {
    let trial = Trial::new(engine, test, shortcuts, Some(&plain.lock_file))?;
    let outcome = trial.plan_and_apply()?;
    let problem = match outcome.complaints.iter().find(|line| !plain.complaints.contains(line)) {
        Some(line) => format!("it reports \"{line}\""),
        None if outcome.lock_file != plain.lock_file => "it changes the lock file".to_owned(),
        None if outcome.plan != plain.plan => "its plan differs".to_owned(),
        None if outcome.state != plain.state => "its state differs".to_owned(),
        None if outcome.pulled != plain.pulled => "it prints another state".to_owned(),
        None if outcome.has_asked_provider && shortcuts.contains(&Shortcut::SchemaCache) => {
            "it asks for the schemas at every start of a provider".to_owned()
        }
        None => return trial.check_safeguards(),
    };
    Err(Failure::Engine(problem))
}

#[cfg(test)]
mod tests {
    use Shortcut::{FastInit, FastShow, SchemaCache};

    use super::*;

    #[test]
    fn only_shortcuts_that_work_together_are_allowed() {
        for (broken, allowed) in [
            (&[FastInit][..], &[FastShow, SchemaCache][..]),
            (&[FastShow, SchemaCache], &[FastInit, FastShow]),
            (&[], &[]),
        ] {
            let failures = judge(|shortcuts| match broken.iter().all(|one| shortcuts.contains(one)) {
                true => Err(Failure::Engine("broken".to_owned())),
                false => Ok(()),
            });
            assert_eq!(conclude(failures, || true).verdict().allowed(), allowed);
        }
    }

    #[test]
    fn a_refusal_is_final_unless_the_machine_may_have_caused_it() {
        let of_engine = (FastInit, Failure::Engine("its plan differs".to_owned()));
        let of_machine = (FastShow, Failure::Machine("the disk is full".to_owned()));
        for (failures, plain_passes, is_final) in [
            (vec![], false, true),
            (vec![of_engine.clone()], true, true),
            (vec![of_engine.clone()], false, false),
            (vec![of_engine, of_machine], true, false),
        ] {
            let finding = conclude(failures.into_iter().collect(), || plain_passes);
            assert_eq!(matches!(finding, Finding::Final(_)), is_final, "{finding:?}");
        }
    }
}
