//! Guards against panics and hangs in policy engines.

use std::{
    panic::{AssertUnwindSafe, catch_unwind},
    sync::{Arc, mpsc},
    thread,
    time::{Duration, Instant},
};

use crate::{
    CompiledSet, Diagnostic, Evaluation, Input, Limits, LoadError, PolicyEngine, PolicyResult, SetFolder,
    SetSettings, engine::out_of_time, result::millis,
};

/// The extra time for an engine to stop and return its output before its thread is abandoned.
const GRACE: Duration = Duration::from_millis(500);

/// The stack size of evaluation threads. Engines recurse deeply, and unused pages are never committed.
const STACK_BYTES: usize = 64 * 1024 * 1024;

/// Loads a set, converting an engine panic into a load error.
pub(super) fn load(
    engine: &dyn PolicyEngine,
    folder: &SetFolder,
    settings: &SetSettings,
) -> Result<Arc<dyn CompiledSet>, LoadError> {
    catch_unwind(AssertUnwindSafe(|| engine.load(folder, settings))).unwrap_or_else(|panic| {
        let words = format!(
            "the policy engine panicked while it read the set: {}",
            text::panic_message(panic.as_ref())
        );
        Err(Diagnostic::of_file("", words).into())
    })
}

/// Prepares the input. Ignores a panic, because it recurs and is reported in each evaluation.
pub(super) fn prepare(set: &Arc<dyn CompiledSet>, input: &Input) {
    let _ = catch_unwind(AssertUnwindSafe(|| set.prepare(input)));
}

/// Evaluates one policy in its own thread, so that a panic or timeout fails only that policy. A thread that times out
/// cannot be killed, and runs until the process exits.
pub(super) fn evaluate(
    set: &Arc<dyn CompiledSet>,
    index: usize,
    input: &Arc<Input>,
    limits: Limits,
) -> PolicyResult {
    let started = Instant::now();
    let policy = &set.policies()[index];
    let evaluation = in_thread(set, index, input, limits);
    PolicyResult {
        name: policy.name.clone(),
        level: policy.level,
        description: policy.description.clone(),
        query: policy.query.clone(),
        verdict: evaluation.verdict,
        prints: evaluation.prints,
        trace: evaluation.trace,
        rules: evaluation.rules,
        duration_ms: millis(started.elapsed()),
    }
}

fn in_thread(set: &Arc<dyn CompiledSet>, index: usize, input: &Arc<Input>, limits: Limits) -> Evaluation {
    let (send, receive) = mpsc::sync_channel(1);
    let (set, input) = (Arc::clone(set), Arc::clone(input));
    let spawned = thread::Builder::new().name("policy".into()).stack_size(STACK_BYTES).spawn(move || {
        let evaluation = catch_unwind(AssertUnwindSafe(|| set.evaluate(index, &input, limits)));
        // The receiver is gone after a timeout.
        let _ = send.send(evaluation);
    });
    if let Err(e) = spawned {
        return Evaluation::errored(format!("no thread for the evaluation: {e}"));
    }
    match receive.recv_timeout(limits.time.saturating_add(GRACE)) {
        Ok(Ok(evaluation)) => evaluation,
        Ok(Err(panic)) => Evaluation::errored(format!(
            "the policy engine panicked: {}",
            text::panic_message(panic.as_ref())
        )),
        Err(_) => Evaluation::of(out_of_time(limits)),
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Mutex;

    use serde_json::json;

    use super::*;
    use crate::{EnforcementLevel, EngineKind, Policy, Verdict};

    /// A set with three policies: one panics, one blocks until released, and one passes.
    struct FaultySet {
        policies: Vec<Policy>,
        let_go: Mutex<mpsc::Receiver<()>>,
    }

    impl CompiledSet for FaultySet {
        fn policies(&self) -> &[Policy] {
            &self.policies
        }
        fn prepare(&self, _: &Input) {
            panic!("no input");
        }
        fn evaluate(&self, index: usize, _: &Input, _: Limits) -> Evaluation {
            match index {
                0 => panic!("index {index} out of range"),
                1 => drop(self.let_go.lock().unwrap().recv()),
                _ => {}
            }
            Evaluation::of(Verdict::Passed)
        }
    }

    struct Panicking;

    impl PolicyEngine for Panicking {
        fn kind(&self) -> EngineKind {
            EngineKind::Rego
        }
        fn manifest(&self) -> &'static str {
            "policies.hcl"
        }
        fn load(&self, _: &SetFolder, _: &SetSettings) -> Result<Arc<dyn CompiledSet>, LoadError> {
            panic!("too deep")
        }
    }

    #[test]
    fn engine_panic_becomes_load_error() {
        let dir = tempfile::tempdir().unwrap();
        let (folder, _) = SetFolder::open(dir.path(), "").unwrap();
        let Err(error) = load(&Panicking, &folder, &SetSettings::default()) else { panic!("loaded") };
        assert_eq!(error.to_string(), "the policy engine panicked while it read the set: too deep");
    }

    #[test]
    fn panic_or_hang_fails_only_that_policy() {
        let (let_go, receiver) = mpsc::channel();
        let policy = |name: &str| Policy {
            name: name.into(),
            level: EnforcementLevel::HardMandatory,
            description: None,
            query: None,
        };
        let policies = ["panics", "hangs", "passes"].map(policy).to_vec();
        let set: Arc<dyn CompiledSet> = Arc::new(FaultySet { policies, let_go: Mutex::new(receiver) });
        let input = Arc::new(Input::new("{}".into(), json!({})).unwrap());
        let limits = Limits { time: Duration::from_millis(20) };
        prepare(&set, &input);
        let verdicts: Vec<_> = (0..3).map(|index| evaluate(&set, index, &input, limits).verdict).collect();
        assert_eq!(
            verdicts,
            [
                Verdict::Errored { error: "the policy engine panicked: index 0 out of range".into() },
                Verdict::Errored { error: "did not end within its time limit of 20ms".into() },
                Verdict::Passed,
            ]
        );
        drop(let_go);
    }
}
