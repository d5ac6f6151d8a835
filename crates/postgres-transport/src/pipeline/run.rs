//! Collects statements and runs them through the relay.

use bytes::Bytes;
use futures::TryStreamExt;
use sqlx::{Either, Executor, PgConnection, Row, SqlStr, postgres::PgRow};
use tokio::sync::mpsc;

use super::{
    bound::{Bound, Statement},
    copy_sink::CopySink,
    results::{PipelineError, Results, Ticket},
};
use crate::relay::{Registration, Step};

/// The relay replaces this statement, so its column never appears in a result.
const PLACEHOLDER: &str = "SELECT $1::uuid AS unsent_pipeline";

/// Statements that run in order, each with its own snapshot. The default one is part of a
/// [`PipelinedTransaction`](super::PipelinedTransaction).
#[derive(Default)]
pub struct Pipeline {
    statements: Vec<(Bound, Option<mpsc::Receiver<Option<Bytes>>>)>,
}

impl Pipeline {
    /// Starts a transaction block. Pgpool-II would split an implicit transaction when it prepares a statement.
    pub fn begin() -> Pipeline {
        let mut pipeline = Pipeline::default();
        pipeline.push(Bound::new(sqlx::query("BEGIN")));
        pipeline
    }

    /// Queues a statement. The ticket selects its rows in the [`Results`].
    pub fn push(&mut self, statement: Bound) -> Ticket {
        self.statements.push((statement, None));
        Ticket(self.statements.len() - 1)
    }

    pub(super) fn push_copy(&mut self, statement: Statement<'_>) -> CopySink {
        let (sink, data) = CopySink::new();
        self.statements.push((Bound::new(statement), Some(data)));
        sink
    }

    /// Runs the whole transaction that [`Pipeline::begin`] started. This is cheaper than a `PipelinedTransaction`, but a
    /// caller that cancels it must close the connection, which may be left in a failed transaction.
    pub async fn commit(mut self, connection: &mut PgConnection) -> Result<Results, PipelineError> {
        self.push(Bound::new(sqlx::query("COMMIT")));
        let results = self.run_with(connection, false).await;
        if results.is_err() {
            let _ = sqlx::raw_sql("ROLLBACK").execute(connection).await;
        }
        results
    }

    /// With `separate_copy`, each COPY is a request of its own, which needs a transaction block.
    pub(super) async fn run_with(
        self,
        connection: &mut PgConnection,
        separate_copy: bool,
    ) -> Result<Results, PipelineError> {
        let mut results = Vec::with_capacity(self.statements.len());
        let run = async {
            let mut steps = Vec::with_capacity(self.statements.len());
            for (statement, copy_data) in self.statements {
                let step = statement.into_step()?;
                match copy_data {
                    Some(data) if separate_copy => {
                        send(connection, std::mem::take(&mut steps), &mut results).await?;
                        copy(connection, &step.sql, data).await?;
                        results.push(Vec::new());
                    }
                    copy_data => steps.push(Step { copy_data, ..step }),
                }
            }
            send(connection, steps, &mut results).await
        };
        match run.await {
            Ok(()) => Ok(Results(results)),
            Err(error) => Err(PipelineError { error, statement: Ticket(results.len()) }),
        }
    }
}

/// One round trip. Appends the rows of each statement that completes to `results`.
async fn send(
    connection: &mut PgConnection,
    steps: Vec<Step>,
    results: &mut Vec<Vec<PgRow>>,
) -> Result<(), sqlx::Error> {
    if steps.is_empty() {
        return Ok(());
    }
    let expected = results.len() + steps.len();
    let registration = Registration::new(steps);
    let mut responses = connection.fetch_many(sqlx::query(PLACEHOLDER).bind(registration.key()));
    let (mut rows, mut completed) = (Vec::new(), 0);
    let unsent = || sqlx::Error::Protocol("the statements of a pipeline were not sent".to_owned());
    while let Some(response) = responses.try_next().await? {
        match response {
            Either::Right(row) if rows.is_empty() && is_placeholder(&row) => return Err(unsent()),
            Either::Right(row) => rows.push(row),
            Either::Left(_) => {
                completed += 1;
                if registration.added_statements().is_some_and(|added| completed > added) {
                    results.push(std::mem::take(&mut rows));
                }
            }
        }
    }
    if results.len() == expected { Ok(()) } else { Err(unsent()) }
}

fn is_placeholder(row: &PgRow) -> bool {
    row.columns().first().is_some_and(|column| sqlx::Column::name(column) == "unsent_pipeline")
}

async fn copy(
    connection: &mut PgConnection,
    sql: &SqlStr,
    mut data: mpsc::Receiver<Option<Bytes>>,
) -> Result<(), sqlx::Error> {
    let mut copy = connection.copy_in_raw(sql.as_str()).await?;
    loop {
        match data.recv().await {
            Some(Some(chunk)) => drop(copy.send(chunk).await?),
            Some(None) => return copy.finish().await.map(drop),
            None => {
                copy.abort("canceled by the gateway").await?;
                return Err(sqlx::Error::Protocol("the input of a COPY ended early".to_owned()));
            }
        }
    }
}
