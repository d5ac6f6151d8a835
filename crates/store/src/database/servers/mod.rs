//! Which of the hosts in a database URL is the primary (storage.md D16).

mod handle;
mod origin;
mod probe;
mod selection;
mod status;

pub(super) use handle::Servers;
