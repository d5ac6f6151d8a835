//! A transaction block whose BEGIN and COMMIT are sent together with other statements.

use sqlx::{Connection, PgConnection, Postgres, Transaction};

use super::{
    bound::{Bound, Statement},
    copy_sink::CopySink,
    results::{PipelineError, Results, Ticket},
    run::Pipeline,
};
use crate::relay::PIPELINED_BEGIN;

/// Uses READ COMMITTED, and is rolled back if it is dropped before its commit.
pub struct PipelinedTransaction<'c> {
    guard: Transaction<'c, Postgres>,
    queued: Pipeline,
    /// Some poolers reorder COPY data that arrives before the server has requested it.
    separate_copy: bool,
}

impl<'c> PipelinedTransaction<'c> {
    /// Takes no round trip. `is_pooled` is [`Server::is_pooled`](crate::Server::is_pooled) for the connection's server.
    pub async fn begin(connection: &'c mut PgConnection, is_pooled: bool) -> Result<Self, sqlx::Error> {
        let guard = connection.begin_with(PIPELINED_BEGIN).await?;
        Ok(Self { guard, queued: Pipeline::begin(), separate_copy: is_pooled })
    }

    /// The statements that the next [`Self::flush`] or [`Self::commit`] runs and returns the results of.
    pub fn queued(&mut self) -> &mut Pipeline {
        &mut self.queued
    }

    /// See [`Pipeline::push`].
    pub fn push(&mut self, statement: Bound) -> Ticket {
        self.queued.push(statement)
    }

    /// Queues a `COPY FROM STDIN` without parameters, and returns its input.
    pub fn push_copy(&mut self, statement: Statement<'_>) -> CopySink {
        self.queued.push_copy(statement)
    }

    /// Runs the queued statements in one round trip and leaves the transaction open.
    pub async fn flush(&mut self) -> Result<Results, PipelineError> {
        std::mem::take(&mut self.queued).run_with(&mut self.guard, self.separate_copy).await
    }

    /// For statements that run one at a time. Runs the queued statements first and discards their results.
    pub async fn connection(&mut self) -> Result<&mut PgConnection, sqlx::Error> {
        self.flush().await.map_err(|failure| failure.error)?;
        Ok(&mut self.guard)
    }

    /// Runs the queued statements and commits, in one round trip.
    pub async fn commit(mut self) -> Result<Results, PipelineError> {
        let statement = self.push(Bound::new(sqlx::query("COMMIT")));
        match self.flush().await {
            Ok(results) => {
                self.guard.commit().await.map_err(|error| PipelineError { error, statement })?;
                Ok(results)
            }
            Err(failure) => {
                // The caller may keep the connection idle, so the rollback cannot wait for its next use.
                let _ = self.rollback().await;
                Err(failure)
            }
        }
    }

    /// Discards the queued statements and rolls back the others.
    pub async fn rollback(self) -> Result<(), sqlx::Error> {
        self.guard.rollback().await
    }
}
