//! Restart policies for actors.
//!
//! ractor does not restart actors, so each supervisor tracks its own in [`Children`]. The restart decision is pure
//! (`Intensity::on_exit`).

use std::collections::{HashMap, VecDeque};
use std::fmt;
use std::hash::Hash;
use std::time::Duration;

use async_util::Backoff;
use futures::future::join_all;
use ractor::{Actor, ActorCell, ActorId, ActorProcessingErr, ActorRef, Message, SpawnErr, SupervisionEvent};
use tokio::time::Instant;

/// How long a supervisor waits for its children to stop before it stops itself.
const STOP_GRACE: Duration = Duration::from_secs(5);

/// A restart limit and backoff.
#[derive(Debug, Clone, Copy)]
pub struct Policy {
    /// The maximum number of restarts within [`Policy::window`].
    pub max_restarts: usize,
    /// How far back failures count.
    pub window: Duration,
    /// The pause before a restart, which grows with each failure in the window.
    pub backoff: Backoff,
    /// The action once the restart limit is exceeded.
    pub exhausted: Exhausted,
}

/// The action to take when a child exceeds its restart limit.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Exhausted {
    /// Fail the supervisor too.
    Escalate,
    /// Restart the child in last-resort mode from now on.
    GiveUp,
    /// Restart the child indefinitely, at the maximum backoff.
    KeepTrying,
}

/// The supervisor's response to a child's exit.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Decision {
    /// Respawn the child after a delay.
    Restart { after: Duration },
    /// The child exited normally.
    Forget,
    /// See [`Exhausted::GiveUp`].
    GiveUp,
    /// See [`Exhausted::Escalate`].
    Escalate,
}

/// The failures of one child.
#[derive(Debug, Default)]
pub(crate) struct Intensity {
    failures: VecDeque<Instant>,
}

impl Intensity {
    /// `jitter` in 0..=1 shortens the pause to as little as half of it, so that children that failed
    /// together don't come back together.
    pub(crate) fn on_exit(&mut self, policy: Policy, now: Instant, failed: bool, jitter: f64) -> Decision {
        if !failed {
            self.failures.clear();
            return Decision::Forget;
        }
        while self.failures.front().is_some_and(|at| now.duration_since(*at) > policy.window) {
            self.failures.pop_front();
        }
        self.failures.push_back(now);
        if self.failures.len() > policy.max_restarts {
            match policy.exhausted {
                Exhausted::Escalate => return Decision::Escalate,
                Exhausted::GiveUp => return Decision::GiveUp,
                Exhausted::KeepTrying => return Decision::Restart { after: policy.backoff.max },
            }
        }
        let pause = policy.backoff.pause(u32::try_from(self.failures.len() - 1).unwrap_or(u32::MAX));
        Decision::Restart { after: pause.mul_f64(1.0 - jitter.clamp(0.0, 1.0) / 2.0) }
    }
}

/// Returns the exited actor's ID, whether it failed, and the reason.
///
/// `"killed"` and `"actor_task_cancelled"` are ractor's reasons for an abnormal exit. A test pins them.
fn failed(event: &SupervisionEvent) -> Option<(ActorId, bool, String)> {
    match event {
        SupervisionEvent::ActorFailed(cell, error) => Some((cell.get_id(), true, error.to_string())),
        SupervisionEvent::ActorTerminated(cell, _, reason) => {
            let reason = reason.clone().unwrap_or_default();
            Some((cell.get_id(), matches!(reason.as_str(), "killed" | "actor_task_cancelled"), reason))
        }
        _ => None,
    }
}

/// A delayed restart, ignored if the child's generation has changed.
#[derive(Debug)]
pub struct Restart<K> {
    key: K,
    generation: u64,
}

struct Child<M> {
    generation: u64,
    actor: Option<ActorRef<M>>,
    intensity: Intensity,
    /// The failure that put the child in last-resort mode, if any.
    given_up: Option<String>,
}

impl<M> Default for Child<M> {
    fn default() -> Self {
        Self { generation: 0, actor: None, intensity: Intensity::default(), given_up: None }
    }
}

/// Builds a child actor and its arguments. The string is the reason for last-resort mode, if any.
type ChildFactory<K, A> = Box<dyn Fn(&K, Option<&str>) -> (A, <A as Actor>::Arguments) + Send + Sync>;

/// The children of a supervisor, which are all of one kind: starts them, and restarts those that fail.
pub struct Children<K, A: Actor> {
    /// The actor kind for log messages, such as "run actor".
    name: &'static str,
    policy: Policy,
    make: ChildFactory<K, A>,
    by_key: HashMap<K, Child<A::Msg>>,
    by_actor: HashMap<ActorId, K>,
}

impl<K, A> Children<K, A>
where
    K: Clone + Eq + Hash + fmt::Debug + Send + Sync + 'static,
    A: Actor,
{
    /// `make` builds a child and its arguments.
    pub fn new(
        name: &'static str,
        policy: Policy,
        make: impl Fn(&K, Option<&str>) -> (A, A::Arguments) + Send + Sync + 'static,
    ) -> Self {
        Self { name, policy, make: Box::new(make), by_key: HashMap::new(), by_actor: HashMap::new() }
    }

    /// Whether no child is alive or awaiting a restart.
    pub(crate) fn is_empty(&self) -> bool {
        self.by_key.is_empty()
    }

    /// The child's actor, if it is alive.
    pub(crate) fn get(&self, key: &K) -> Option<&ActorRef<A::Msg>> {
        self.by_key.get(key)?.actor.as_ref()
    }

    /// The children that are alive.
    pub(crate) fn alive(&self) -> impl Iterator<Item = (&K, &ActorRef<A::Msg>)> {
        self.by_key.iter().filter_map(|(key, child)| Some((key, child.actor.as_ref()?)))
    }

    /// Starts the child if it does not exist. Returns `None` while it awaits a restart.
    ///
    /// # Errors
    /// Fails if a failed start triggers [`Exhausted::Escalate`].
    pub async fn ensure<S: Message + From<Restart<K>>>(
        &mut self,
        supervisor: &ActorRef<S>,
        key: &K,
    ) -> Result<Option<&ActorRef<A::Msg>>, ActorProcessingErr> {
        if !self.by_key.contains_key(key) {
            self.start(supervisor, key).await?;
        }
        Ok(self.get(key))
    }

    /// Performs a delayed restart unless it is stale.
    ///
    /// # Errors
    /// See [`Children::ensure`].
    pub async fn restart<S: Message + From<Restart<K>>>(
        &mut self,
        supervisor: &ActorRef<S>,
        Restart { key, generation }: Restart<K>,
    ) -> Result<(), ActorProcessingErr> {
        let stands = |child: &Child<A::Msg>| child.actor.is_none() && child.generation == generation;
        if self.by_key.get(&key).is_some_and(stands) { self.start(supervisor, &key).await } else { Ok(()) }
    }

    async fn start<S: Message + From<Restart<K>>>(
        &mut self,
        supervisor: &ActorRef<S>,
        key: &K,
    ) -> Result<(), ActorProcessingErr> {
        let child = self.by_key.entry(key.clone()).or_default();
        child.generation += 1;
        let (actor, arguments) = (self.make)(key, child.given_up.as_deref());
        match A::spawn_linked(None, actor, arguments, supervisor.get_cell()).await {
            Ok((actor, _)) => {
                self.by_actor.insert(actor.get_id(), key.clone());
                child.actor = Some(actor);
                Ok(())
            }
            // ractor reports a failed `pre_start` to the spawner, not to the supervisor,
            // and its message calls any error a panic.
            Err(SpawnErr::StartupFailed(error)) => self.end(supervisor, key, Some(&error.to_string())),
            Err(error) => self.end(supervisor, key, Some(&error.to_string())),
        }
    }

    /// Handles a supervision event. Restarts a failed child, or returns the key of one that exited normally.
    ///
    /// # Errors
    /// Fails if the exit triggers [`Exhausted::Escalate`].
    pub fn ended<S: Message + From<Restart<K>>>(
        &mut self,
        supervisor: &ActorRef<S>,
        event: &SupervisionEvent,
    ) -> Result<Option<K>, ActorProcessingErr> {
        let Some((actor, failed, reason)) = failed(event) else { return Ok(None) };
        let Some(key) = self.by_actor.remove(&actor) else { return Ok(None) };
        self.end(supervisor, &key, failed.then_some(reason.as_str()))?;
        Ok((!failed).then_some(key))
    }

    fn end<S: Message + From<Restart<K>>>(
        &mut self,
        supervisor: &ActorRef<S>,
        key: &K,
        failure: Option<&str>,
    ) -> Result<(), ActorProcessingErr> {
        let Some(child) = self.by_key.get_mut(key) else { return Ok(()) };
        child.actor = None;
        child.generation += 1;
        let mut policy = self.policy;
        if child.given_up.is_some() {
            // Last-resort mode has no further fallback.
            policy.exhausted = Exhausted::KeepTrying;
        }
        let reason = failure.unwrap_or_default();
        let mut decision = child.intensity.on_exit(policy, Instant::now(), failure.is_some(), jitter());
        if decision == Decision::GiveUp {
            tracing::error!(?key, %reason, "{} failed repeatedly, and is not restarted", self.name);
            child.given_up = Some(reason.to_owned());
            child.intensity = Intensity::default();
            decision = Decision::Restart { after: policy.backoff.first };
        }
        match decision {
            Decision::Restart { after } => {
                tracing::error!(?key, %reason, ?after, "{} failed, and is being restarted", self.name);
                crate::measure::restarted(self.name);
                let restart = (key.clone(), child.generation);
                supervisor.send_after(after, move || {
                    let (key, generation) = restart;
                    S::from(Restart { key, generation })
                });
                Ok(())
            }
            Decision::Forget | Decision::GiveUp => {
                self.by_key.remove(key);
                Ok(())
            }
            Decision::Escalate => Err(format!("{} failed repeatedly: {reason}", self.name).into()),
        }
    }
}

/// Stops a supervisor's children gracefully. Call it in `post_stop`, after which ractor kills them.
pub async fn stop_children(supervisor: &ActorCell) {
    let children = supervisor.get_children();
    join_all(children.iter().map(|child| child.stop_and_wait(None, Some(STOP_GRACE)))).await;
}

/// Returns a random number in 0..=1.
pub fn jitter() -> f64 {
    let mut byte = [0_u8];
    // Without randomness there is no jitter, which is harmless.
    let _ = getrandom::fill(&mut byte);
    f64::from(byte[0]) / 255.0
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    fn policy(exhausted: Exhausted) -> Policy {
        Policy {
            max_restarts: 3,
            window: Duration::from_secs(60),
            backoff: Backoff { first: Duration::from_millis(100), max: Duration::from_secs(30) },
            exhausted,
        }
    }

    #[test]
    fn normal_exit_is_not_restarted() {
        let mut intensity = Intensity::default();
        assert_eq!(
            intensity.on_exit(policy(Exhausted::GiveUp), Instant::now(), false, 0.0),
            Decision::Forget
        );
    }

    #[test]
    fn backoff_doubles_until_restart_limit() {
        let now = Instant::now();
        for (exhausted, last) in [
            (Exhausted::GiveUp, Decision::GiveUp),
            (Exhausted::Escalate, Decision::Escalate),
            (Exhausted::KeepTrying, Decision::Restart { after: Duration::from_secs(30) }),
        ] {
            let mut intensity = Intensity::default();
            for millis in [100, 200, 400] {
                let decision = intensity.on_exit(policy(exhausted), now, true, 0.0);
                assert_eq!(decision, Decision::Restart { after: Duration::from_millis(millis) });
            }
            assert_eq!(intensity.on_exit(policy(exhausted), now, true, 0.0), last);
        }
    }

    #[test]
    fn failures_outside_window_are_ignored() {
        let start = Instant::now();
        let mut intensity = Intensity::default();
        for hour in 0..10 {
            let now = start + Duration::from_secs(3600 * hour);
            let decision = intensity.on_exit(policy(Exhausted::GiveUp), now, true, 0.0);
            assert_eq!(decision, Decision::Restart { after: Duration::from_millis(100) });
        }
    }

    struct Unstartable;

    impl Actor for Unstartable {
        type Msg = Restart<()>;
        type State = ();
        type Arguments = bool;

        async fn pre_start(&self, _: ActorRef<Self::Msg>, fails: bool) -> Result<(), ActorProcessingErr> {
            if fails { Err("the database is unavailable".into()) } else { Ok(()) }
        }
    }

    #[tokio::test]
    #[expect(clippy::disallowed_methods, reason = "the test's supervisor is a root")]
    async fn failed_start_reports_its_cause() {
        let (supervisor, _) = Unstartable::spawn(None, Unstartable, false).await.unwrap();
        let policy = Policy { max_restarts: 0, ..policy(Exhausted::Escalate) };
        let mut children = Children::new("child", policy, |(), _| (Unstartable, true));
        let error = children.ensure(&supervisor, &()).await.unwrap_err();
        assert_eq!(error.to_string(), "child failed repeatedly: the database is unavailable");
    }

    proptest! {
        #[test]
        fn backoff_stays_within_bounds(
            gaps in prop::collection::vec((0_u64..100, 0.0..1.0_f64), 0..100),
        ) {
            let mut now = Instant::now();
            let mut intensity = Intensity::default();
            for (gap, jitter) in gaps {
                now += Duration::from_secs(gap);
                let decision = intensity.on_exit(policy(Exhausted::KeepTrying), now, true, jitter);
                match decision {
                    Decision::Restart { after } => {
                        prop_assert!(after <= Duration::from_secs(30) && after >= Duration::from_millis(50));
                    }
                    other => prop_assert!(false, "{other:?}"),
                }
            }
        }
    }
}
