//! Sockets, TLS, HTTP connections and the memory limits of requests, for all ports.

pub(crate) mod admission;
pub(crate) mod batch_memory;
pub(crate) mod budget;
pub(crate) mod http1;
pub(crate) mod https;
mod intake;
pub(crate) mod keep_alive;
pub(crate) mod open_files;
pub(crate) mod request;
pub(crate) mod tls;
