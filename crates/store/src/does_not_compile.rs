//! Compile-fail tests: a run's state cannot change without an event.
//!
//! Only nightly checks error codes, so each failing example follows a passing one that differs in a single detail.
//!
//! # `record` takes an event, not a state
//!
//! ```
//! use lifecycle::{Event, State};
//! use store::{Actor, RecordError, Run, RunEvent, RunUpdate, Store};
//!
//! async fn change(store: &Store, run: &Run) -> Result<Run, RecordError> {
//!     let (auto_apply, by, at) = (lifecycle::consent::Decision::OFF, Actor::System, jiff::Timestamp::UNIX_EPOCH);
//!     let update = RunUpdate::default();
//!     store.record(RunEvent { controls: Default::default(), run: run.id, event: Event::Cancel, auto_apply, by, why: None, at, update }).await
//! }
//! ```
//!
//! ```compile_fail,E0308
//! use lifecycle::{Event, State};
//! use store::{Actor, RecordError, Run, RunEvent, RunUpdate, Store};
//!
//! async fn change(store: &Store, run: &Run) -> Result<Run, RecordError> {
//!     let (auto_apply, by, at) = (lifecycle::consent::Decision::OFF, Actor::System, jiff::Timestamp::UNIX_EPOCH);
//!     let update = RunUpdate::default();
//!     store.record(RunEvent { controls: Default::default(), run: run.id, event: State::Applied, auto_apply, by, why: None, at, update }).await
//! }
//! ```
//!
//! # A launch needs a check of its consent
//!
//! ```
//! use store::{Launch, RecordError, Run, Store};
//!
//! async fn launch(store: &Store, run: &Run) -> Result<Run, RecordError> {
//!     let (auto_apply, at) = (lifecycle::consent::Decision::OFF, jiff::Timestamp::UNIX_EPOCH);
//!     let checked_at = store.consent_inputs().revision();
//!     store.launch(Launch { run: run.id, checked_at, auto_apply, controls: Default::default(), why: None, at }).await
//! }
//! ```
//!
//! ```compile_fail,E0063
//! use store::{Launch, RecordError, Run, Store};
//!
//! async fn launch(store: &Store, run: &Run) -> Result<Run, RecordError> {
//!     let (auto_apply, at) = (lifecycle::consent::Decision::OFF, jiff::Timestamp::UNIX_EPOCH);
//!     store.launch(Launch { run: run.id, auto_apply, controls: Default::default(), why: None, at }).await
//! }
//! ```
//!
//! # A progress record declares its effect on consent
//!
//! ```
//! #[derive(serde::Serialize, serde::Deserialize)]
//! struct Push;
//!
//! impl store::Tracked for Push {
//!     const KIND: &'static str = "push";
//!     const AFFECTS_CONSENT: bool = true;
//! }
//! ```
//!
//! ```compile_fail,E0046
//! #[derive(serde::Serialize, serde::Deserialize)]
//! struct Push;
//!
//! impl store::Tracked for Push {
//!     const KIND: &'static str = "push";
//! }
//! ```
//!
//! # A modified run cannot be written back
//!
//! ```
//! use store::{RecordError, Run, RunEvent, Store};
//!
//! async fn change(store: &Store, run: Run, event: RunEvent) -> Result<Run, RecordError> {
//!     store.record(event).await
//! }
//! ```
//!
//! ```compile_fail,E0308
//! use store::{RecordError, Run, RunEvent, Store};
//!
//! async fn change(store: &Store, run: Run, event: RunEvent) -> Result<Run, RecordError> {
//!     store.record(run).await
//! }
//! ```
//!
//! # `RunUpdate` has no state
//!
//! ```
//! use lifecycle::State;
//! use store::RunUpdate;
//!
//! let update = RunUpdate { failure: None, ..RunUpdate::default() };
//! ```
//!
//! ```compile_fail,E0560
//! use lifecycle::State;
//! use store::RunUpdate;
//!
//! let update = RunUpdate { state: State::Applied, ..RunUpdate::default() };
//! ```
//!
//! # A new run is always pending
//!
//! ```
//! use lifecycle::State;
//! use store::NewRun;
//!
//! fn other(new: NewRun, of: &NewRun) -> NewRun {
//!     NewRun { facts: of.facts, ..new }
//! }
//! ```
//!
//! ```compile_fail,E0560
//! use lifecycle::State;
//! use store::NewRun;
//!
//! fn other(new: NewRun, of: &NewRun) -> NewRun {
//!     NewRun { state: State::Applied, ..new }
//! }
//! ```
//!
//! # `Records` cannot write
//!
//! ```
//! use store::{RecordError, Records, Run, RunEvent, Store};
//!
//! async fn change(store: &Store, event: RunEvent) -> Result<Run, RecordError> {
//!     store.record(event).await
//! }
//! ```
//!
//! ```compile_fail,E0599
//! use store::{RecordError, Records, Run, RunEvent, Store};
//!
//! async fn change(store: &Records, event: RunEvent) -> Result<Run, RecordError> {
//!     store.record(event).await
//! }
//! ```
//!
//! # Raw writes are private
//!
//! ```
//! async fn close(store: store::Store) {
//!     store.close().await
//! }
//! ```
//!
//! ```compile_fail,E0624
//! async fn close(store: store::Store) {
//!     store.write(|_| Box::pin(async { Ok::<(), store::Error>(()) })).await
//! }
//! ```
