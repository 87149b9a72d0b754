//! The actors: thin shells that carry out the decisions of `lifecycle`.
//!
//! ```text
//!  store.changes() ─┐
//!  configuration  ──┼─> Workspaces ──Reconcile──> Workspace ──Reconcile──> Run
//!  every 2 seconds ─┘    owns slots <──Demand────  owns queue               owns the driver
//!                                   ──Granted───>
//! ```
//!
//! Messages are hints, and the store is the source of truth. Only slot demands travel up the tree.
//!
//! **Normal progress never waits for the timer**, which only recovers from store errors and lost messages. Each event
//! triggers reconciliation immediately:
//!
//! | Event | Reconciled by |
//! |---|---|
//! | A run or workspace changed | Its workspace |
//! | The change feed lagged | Every workspace with an unfinished run or an actor |
//! | The configuration changed | The same workspaces, after slots are reassigned |
//! | A slot became free | The workspace of the first waiting run |
//! | A message raced with an actor's exit | Its supervisor, which rereads the queue |
//! | An actor failed | The restarted actor |
//!
//! Actors subscribe before their first read, so they miss no change. `tests/inprocess` freezes the clock, so a test
//! that depends on the timer fails.

mod messages;
mod root;
mod rounds;
mod run;
pub mod supervise;
mod workspace;
mod workspaces;

pub(crate) use root::Root;
