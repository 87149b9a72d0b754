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
//!     store.record(RunEvent { controls: Default::default(), checked_at: None, run: run.id, event: Event::Cancel, auto_apply, by, why: None, at, update }).await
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
//!     store.record(RunEvent { controls: Default::default(), checked_at: None, run: run.id, event: State::Applied, auto_apply, by, why: None, at, update }).await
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
//! let update = RunUpdate { error: None, ..RunUpdate::default() };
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
