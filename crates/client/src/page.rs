//! Paginated results.

use wire::Pagination;

/// A page of a list.
#[derive(Debug, Clone, PartialEq)]
pub struct Page<T> {
    /// The items, in the daemon's order.
    pub items: Vec<T>,
    /// `None` if the list is not paginated.
    pub pagination: Option<Pagination>,
}

impl<T> Page<T> {
    /// The number of the page after this one.
    pub fn next_page(&self) -> Option<u32> {
        self.pagination.as_ref()?.next_page
    }
}
