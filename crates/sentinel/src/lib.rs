//! Sentinel, HashiCorp's policy language: an independent implementation from its public specification.
//!
//! Policies written for HashiCorp's implementation run unchanged. The crate covers the language, the standard and
//! Terraform imports, configuration files, tests and the formatter. It can be used without Signalbox.
//!
//! ```
//! use sentinel::terraform::{Documents, imports};
//! use sentinel::{Evaluator, compile};
//!
//! // Compile once, then share between threads and runs.
//! let policy = compile("small.sentinel", r#"
//!     import "tfplan/v2" as tfplan
//!
//!     servers = filter tfplan.resource_changes as _, rc { rc.type is "cloud_server" }
//!
//!     // Servers are small.
//!     main = rule { all servers as _, s { s.change.after.size is "small" } }
//! "#).unwrap();
//!
//! // The output of `terraform show -json`.
//! let plan = serde_json::from_str(r#"{"resource_changes": [{"address": "cloud_server.a",
//!     "type": "cloud_server", "change": {"actions": ["create"], "after": {"size": "big"}}}]}"#).unwrap();
//! let imports = imports(&Documents { plan, schemas: None, run: None });
//!
//! let result = Evaluator::new().imports(imports).evaluate(&policy);
//! assert!(!result.outcome.passed());
//! assert_eq!(result.text(), "\
//! Result: false
//!
//! small.sentinel:7:5 - Rule \"main\"
//!   Description:
//!     Servers are small.
//!
//!   Value:
//!     false
//! ");
//! ```
//!
//! # Overview
//!
//! ```text
//!  text ── lexer ── parser ── lowering ──▶ Policy ───────────┐
//!  sentinel.hcl ── Config ── Sources ────▶ Environment ────┼──▶ Interpreter ──▶ Evaluation
//!  plan JSON ── derivation, when asked ──▶ Import ─────────┘                  (outcome, trace)
//! ```
//!
//! - [`compile`] and [`Evaluator`] run a single policy. [`format()`] formats source code.
//! - [`terraform`] derives the Terraform imports and their mocks from a plan.
//! - [`set`] loads a directory with a `sentinel.hcl` once, evaluates it for each run, and renders logs and JSON.
//! - [`testing`] runs `test/<policy>/*.{hcl,json}`.
//! - All I/O goes through [`Files`](set::Files), [`Host`] (clock and HTTP) and [`Import`]. [`DirFiles`](set::DirFiles),
//!   [`LocalFiles`](set::LocalFiles) and [`SystemHost`] use the disk and system clock. The only exception is the `time`
//!   import's `timezone` setting, which reads the system's time zone database.
//!
//! # Invariants
//!
//! - Evaluation terminates: [`Limits`] bounds steps, depth, memory and time. A policy that exceeds a limit, raises an
//!   error or is undefined does not pass ([`Outcome::passed`]).
//! - Input-dependent work and allocations are metered in advance (`limits.rs`), so neither one call nor repeated calls
//!   can overshoot a limit. The meter counts string bytes, collection elements, live handles and stack segments. Host
//!   data, such as parameters and plans, is free; values derived from it are not. Process memory stays within a small
//!   multiple of the limit.
//! - Output is bounded: errors quote excerpts, the trace lists each rule once, and oversized values become
//!   placeholders.
//! - Evaluation is deterministic: maps iterate in key order, and `time.now` is constant.
//! - [`Policy`], [`Data`], [`Environment`] and [`PolicySet`](set::PolicySet) are immutable during evaluation, and
//!   shared without copying. A policy's writes are private and copy-on-write.
//! - Unless the [`Files`](set::Files) implementation allows more, reads are confined to the set's root, and remote
//!   sources need HTTPS and a matching checksum. Plugins are never executed.
//! - There is no unsafe code, and all recursion checks the stack (`stack.rs`). Deeply nested source, deep values and
//!   infinite recursion cannot crash the process.
//!
//! # Failure modes
//!
//! - Non-regular or oversized files, and configurations with too many members or blocks, are rejected early.
//! - Invalid source gives a `Syntax` or `Semantic` [`Error`] with a file, line and column; see [`Error::render`].
//! - An invalid configuration gives a `Config` error with its location.
//! - A source that cannot be loaded fails only the policies that import it.
//! - A runtime failure gives [`Outcome::Errored`], with the innermost expression's location and the origin of any
//!   `undefined` that caused it.
//!
//! # Features
//!
//! Both are enabled by default. `set` provides [`set`] and [`testing`] (HCL, checksums). `time` provides the `time`
//! import (time zones).
//!
//! # Unspecified behaviour
//!
//! The tests in `tests/integration/language` document each choice. A meaningless operation that the specification does
//! not define is an error, because any other result could let a policy pass by accident.

#![forbid(unsafe_code)]
#![cfg_attr(not(feature = "set"), allow(dead_code, reason = "what only policy sets need"))]

mod data;
mod error;
mod host;
mod language;
mod limits;
mod memory;
mod policy;
mod redact;
mod report;
#[cfg(feature = "set")]
pub mod set;
mod source;
mod stack;
pub mod terraform;
#[cfg(feature = "set")]
pub mod testing;
mod value;

pub use data::{Data, DataList, DataMap, Key, Str};
pub use error::{Error, ErrorKind, Limit, Location};
pub use host::{FixedHost, Host, HostError, HttpRequest, HttpResponse, Import, SystemHost};
pub use language::compile::{Policy, compile};
pub use language::eval::imports::VERSION;
pub use language::eval::{Environment, RuleTrace, Trace};
pub use language::fmt::format;
#[doc(hidden)]
pub use language::regexp::translate as translate_re2;
pub use limits::Limits;
pub use policy::{Evaluation, Evaluator, Outcome};
pub use redact::{MASK, Secrets};
pub use report::rules_text;
pub use source::{Position, Source, Span};
