//! Specification tests for the language. Where Sentinel's documentation is ambiguous, the test's comment explains the
//! chosen behaviour.

#![allow(clippy::unwrap_used, clippy::expect_used, reason = "these are tests, with their helpers")]

mod arithmetic;
mod builtins;
mod collections;
mod comparison;
mod functions;
mod grammar;
mod lexer;
mod logic;
mod quantifiers;
mod regexps;
mod rules;
mod scope;
mod statements;
