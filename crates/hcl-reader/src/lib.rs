//! Reads HCL: the text of files and of single values that people write, whoever they are.
//!
//! ```text
//!            ┌─ parse ───────> Document (blocks, attributes, expressions, each with its place)
//!  text ─────┼─ literal ─────> a value, exact or refused
//!            ├─ expression ──> one expression for terraform to evaluate
//!            └─ cut_blocks ──> the blocks of one type, by their brackets alone
//!  a value ─── literal_of ──> text that stands for it
//! ```
//!
//! # The language
//!
//! The structure of HCL (attributes, blocks with labels), and of its expressions the literals: `null`, `true`, `false`,
//! numbers, strings in quotes with all of their escapes, heredocs, lists and maps, with parentheses around them or not.
//! [`Expression::constant`] says what is a literal, for every reader there is.
//!
//! Strings with `${…}` and calls `name(…)` are taken apart as well; what they mean is for the reader to say. [`parse`] skips
//! all other expressions by their brackets, as [`Kind::Computed`], so it accepts whatever a newer Terraform adds to them.
//! [`parse_with_operations`] takes them apart too: operators, conditionals, `for`, indexing, `%{…}` and `~`. Neither
//! backtracks. Parsers that do take twice as long for each added bracket.
//!
//! # Invariants
//!
//! - Time and memory grow with the length of the text, not faster. Each byte is looked at a fixed number of times at
//!   most, and names are compared by their hashes. A text may be as large as its reader says, and [`MAX_DEPTH`] deep.
//! - A number has the value that is written, or is refused: see [`Number::exact`].
//! - Every span is within the text and on the borders of characters.
//! - Names of attributes and keys of maps that stand there twice are found and kept; which counts, or whether that is
//!   an error, is for the reader to say.
//! - No error quotes the text, but for a single character that means nothing.
//!
//! # Failure modes
//!
//! [`parse`] ends at the first thing that is not HCL, with its place, and with the duplicates up to there. Nothing panics,
//! whatever the text.

mod constant;
mod cut;
mod duplicates;
mod error;
pub mod json;
mod lexer;
mod number;
mod parser;
mod place;
mod standalone;
#[cfg(test)]
mod steps;
mod template;
mod tree;
mod write;

pub use constant::Constant;
pub use cut::{Fragment, cut_blocks, cut_labelled_blocks};
pub use error::{Error, ErrorKind, Expected, What};
pub use number::Number;
pub use place::{Position, Span, position};
pub use tree::{
    Attribute, Block, Body, Call, Computed, Document, Duplicate, DuplicateOf, Entry, Expression, Kind, Loop,
    Operation, Operator, Output, Part, Step, Word,
};
pub use write::{literal_of, quoted};

/// How deep blocks, brackets and strings may be within each other.
pub const MAX_DEPTH: usize = 100;

/// A text that is not HCL.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{error}")]
pub struct Broken<'t> {
    /// What is wrong with it.
    pub error: Error,
    /// The duplicates before that.
    pub duplicates: Vec<Duplicate<'t>>,
}

/// Reads the text of a file of at most `max_bytes`. A byte order mark in front is skipped.
///
/// ```
/// let document = hcl_reader::parse("policy \"tags\" {\n  level = 3\n}\n", 1 << 20).unwrap();
/// let policy = &document.body.blocks[0];
/// assert_eq!(policy.labels[0].as_str(), "tags");
/// assert_eq!(policy.body.attribute("level").unwrap().value.to_json().unwrap(), 3);
/// ```
///
/// # Errors
///
/// If it is larger, deeper than [`MAX_DEPTH`], or not HCL.
pub fn parse(text: &str, max_bytes: usize) -> Result<Document<'_>, Broken<'_>> {
    document(text, 0, max_bytes, false)
}

/// Like [`parse`], but yields [`Kind::Operation`] instead of [`Kind::Computed`].
///
/// # Errors
///
/// As for [`parse`], and if an operation is malformed.
pub fn parse_with_operations(text: &str, max_bytes: usize) -> Result<Document<'_>, Broken<'_>> {
    document(text, 0, max_bytes, true)
}

/// Like [`parse_with_operations`], but ignores the text before the character boundary `start`. Spans count from the
/// beginning of `text`, so files that are parsed from one buffer have distinct spans.
///
/// ```
/// let document = hcl_reader::parse_from("}{ a = 1", 3, 1 << 20).unwrap();
/// assert_eq!(document.body.attributes[0].span(), 3..8);
/// ```
///
/// # Errors
///
/// As for [`parse_with_operations`].
pub fn parse_from(text: &str, start: usize, max_bytes: usize) -> Result<Document<'_>, Broken<'_>> {
    document(text, start, max_bytes, true)
}

fn document(
    text: &str,
    start: usize,
    max_bytes: usize,
    operations: bool,
) -> Result<Document<'_>, Broken<'_>> {
    if let Some(error) = too_large(text, max_bytes) {
        return Err(Broken { error, duplicates: Vec::new() });
    }
    let mut parser = parser::Parser::starting_at(text, start);
    parser.operations = operations;
    let body = parser.file();
    let mut duplicates = parser.duplicates;
    duplicates.sort_by_key(|duplicate| duplicate.again.start);
    match body {
        Ok(body) => Ok(Document { body, duplicates }),
        Err(error) => Err(Broken { error, duplicates }),
    }
}

/// Reads a text of at most `max_bytes` that is one literal.
///
/// ```
/// assert_eq!(hcl_reader::literal("[\"a\", 2]", 1 << 20).unwrap(), serde_json::json!(["a", 2]));
/// let error = hcl_reader::literal("[0.1, 12345678901234567890123]", 1 << 20).unwrap_err();
/// assert_eq!(error.span, 6..29);
/// ```
///
/// # Errors
///
/// If it is larger, deeper than [`MAX_DEPTH`], not HCL, more than a literal, has a number that 64 bits would round, or a
/// key twice.
pub fn literal(text: &str, max_bytes: usize) -> Result<serde_json::Value, Error> {
    too_large(text, max_bytes).map_or_else(|| parser::Parser::new(text).value(), Err)?.to_json()
}

/// Reads a text of at most `max_bytes` that is one expression, such as a value in a `.tfvars` file. It is not evaluated.
///
/// ```
/// assert!(hcl_reader::expression("[60 * 60, 12345678901234567890123]", 1 << 20).is_ok());
/// assert!(hcl_reader::expression("1)\nother = (2", 1 << 20).is_err());
/// ```
///
/// # Errors
///
/// If it is larger, deeper than [`MAX_DEPTH`], not one expression, or fails [`Expression::check_standalone`].
pub fn expression(text: &str, max_bytes: usize) -> Result<Expression<'_>, Error> {
    too_large(text, max_bytes).map_or_else(|| standalone::check_depth(text), Err)?;
    let expression = parser::Parser::new(text).value()?;
    expression.check_standalone()?;
    Ok(expression)
}

/// Whether the text can be the name of an attribute.
pub fn is_identifier(text: &str) -> bool {
    let token = lexer::Lexer::new(text).next();
    token.kind == lexer::Kind::Name && token.span == (0..text.len())
}

fn too_large(text: &str, limit: usize) -> Option<Error> {
    (text.len() > limit).then(|| Error::new(ErrorKind::TooLarge { limit }, 0..0))
}
