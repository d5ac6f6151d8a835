//! One stuck party does not stop the others (storage.md D2, section 4).

mod fixture;
mod frozen;
mod large_batches;
mod requests;
mod row_locks;
