//! Serves the schemas of large [providers](PROVIDERS) to the engine without starting them (docs/internals/schema-cache.md).
//!
//! Each engine command starts a provider once only to ask for its schemas, and again for the real work. The [`launcher`]
//! gives the first start to a stub, which answers with the types that the run uses.
//!
//! | Helper process | Job |
//! |---|---|
//! | [`READ`] | Asks the provider for its [`Schemas`], once per package |
//! | [`WRAP`] | Runs an engine command, and selects the types that it needs |
//! | [`SERVE`] | The stub |
//! | [`stand_in::COMMAND`] | A small provider, for testing an engine |
//!
//! # Invariants
//!
//! - The stub never forwards a call, and answers only with what the same package has returned.
//! - Hooks, the configuration and the stored plan never see the launcher or its hash. See [`Swap`].
//! - The engine hashes the package in every apply, and in a plan unless it is read-only and unchanged since it was verified.
//! - A plan is repeated without the launcher only on evidence that the stub was not enough. An apply is never repeated.

mod error;
mod evidence;
mod grpc;
pub mod launcher;
mod lock_file;
mod obstacles;
mod protobuf;
mod reader;
mod relay;
mod schemas;
mod server;
mod stamps;
pub mod stand_in;
mod stub;
mod swap;
mod types;
mod wrapper;

pub use error::Error;
pub use grpc::block_on;
pub use obstacles::obstacle_in_root_module;
pub use reader::{READ, REFUSED, run_read};
pub use relay::{Relay, end_like};
pub use schemas::{MAX_BYTES, Schemas};
pub use stamps::{Stamp, Stamps};
pub use stub::{SERVE, run_serve};
pub use swap::{Package, Swap, Swapped};
pub use types::PROVIDERS;
pub use wrapper::{Purpose, WRAP, Wrapper, run_wrap};
