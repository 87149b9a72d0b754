//! JSON:API error responses.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// An error response, listing every problem found in the request.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
pub struct Errors {
    /// One or more errors.
    pub errors: Vec<ErrorEntry>,
}

/// A JSON:API error object.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ErrorEntry {
    /// The HTTP status code as a string, because clients do not display errors with a numeric status.
    #[serde(default)]
    pub status: String,
    /// A short name for the kind of error.
    #[serde(default)]
    pub title: String,
    /// A description of the problem and how to fix it.
    #[serde(default)]
    pub detail: String,
    /// The part of the request that caused the error.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub source: Option<ErrorSource>,
}

/// The location of an error in a request.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum ErrorSource {
    /// A JSON pointer into the body.
    Pointer(String),
    /// The name of a query parameter.
    Parameter(String),
}
