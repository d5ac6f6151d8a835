//! Runs several statements in one round trip (storage.md D16).

mod bound;
mod copy_sink;
mod results;
mod run;
mod transaction;

pub use bound::{Bind, Bound, Statement};
pub use copy_sink::CopySink;
pub use results::{PipelineError, Results, Ticket};
pub use run::Pipeline;
pub use transaction::PipelinedTransaction;

#[cfg(test)]
mod tests;
