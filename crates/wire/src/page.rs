//! Pagination metadata and links.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The metadata of a list response.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Meta {
    /// Omitted if the list is not paginated.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub pagination: Option<Pagination>,
}

/// Pagination metadata.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct Pagination {
    /// The page number, starting at 1.
    pub current_page: u32,
    /// The maximum number of items per page.
    pub page_size: u32,
    /// The previous page number; `null` on the first page.
    pub prev_page: Option<u32>,
    /// The next page number; `null` on the last page.
    pub next_page: Option<u32>,
    /// The total number of pages. Omitted if the endpoint does not compute totals.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub total_pages: Option<u32>,
    /// The total number of resources. Omitted if the endpoint does not compute totals.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub total_count: Option<u64>,
}

/// Pagination links.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct PageLinks {
    /// This page.
    #[serde(rename = "self")]
    pub this: String,
    /// The first page.
    pub first: String,
    /// The previous page; `null` on the first page.
    pub prev: Option<String>,
    /// The next page; `null` on the last page.
    pub next: Option<String>,
    /// The last page. Omitted if the endpoint does not compute totals.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub last: Option<String>,
}
