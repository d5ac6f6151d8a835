//! Searching and paging of lists.

/// The part of a list that a caller wants.
#[derive(Debug)]
pub(crate) struct ListRequest {
    /// In lowercase.
    search: String,
    pub(super) skip: u32,
    pub(super) limit: u32,
}

#[derive(Debug)]
pub(crate) struct Listing<T> {
    /// The number of matches on all pages.
    pub(crate) total: usize,
    pub(crate) items: Vec<T>,
}

impl ListRequest {
    pub(crate) fn new(search: &str, skip: u32, limit: u32) -> Self {
        Self { search: search.to_lowercase(), skip, limit }
    }

    pub(crate) fn matches(&self, name: &str) -> bool {
        self.search.is_empty() || name.to_lowercase().contains(&self.search)
    }

    pub(crate) fn page<T>(&self, matches: impl IntoIterator<Item = T>) -> Listing<T> {
        let all = Vec::from_iter(matches);
        Listing {
            total: all.len(),
            items: all.into_iter().skip(self.skip as usize).take(self.limit as usize).collect(),
        }
    }
}
