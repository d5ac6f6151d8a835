//! Which of several servers is the primary.

use std::{
    cmp::Reverse,
    sync::Arc,
    time::{Duration, Instant},
};

use sqlx::{PgConnection, Row};
use tokio::{
    sync::{Notify, watch},
    task::JoinSet,
    time::{sleep, timeout},
};

use super::{
    connection_string,
    password::Password,
    replay::ReplayProgress,
    transport::{Server, Sockets},
};
use crate::error::StoreError;

/// For the first answers. Later ones are not waited for, so that a dead server holds nobody up.
const FIRST_ANSWERS: Duration = Duration::from_secs(2);

/// A server is not given up before, so that one that is merely slow is connected to in the end.
const ANSWER: Duration = Duration::from_secs(10);

/// Between two questions.
pub(super) const PAUSE: Duration = Duration::from_millis(500);

/// Replaces [`PAUSE`] for a standby that may soon be promoted, because it has replayed nothing for a while.
const FAILOVER_PAUSE: Duration = Duration::from_millis(100);
const STALLED_REPLAY: Duration = Duration::from_secs(5);

const NAME: &str = "SET application_name = 'pgqueue-gateway primary check'";

const STATUS: &str = "SELECT CASE WHEN NOT current_setting('transaction_read_only')::bool \
     THEN left(pg_walfile_name(pg_current_wal_lsn()), 8) END, \
     CASE WHEN pg_is_in_recovery() THEN pg_last_wal_replay_lsn()::text END";

struct Status {
    /// In hexadecimal digits. `None`: the server accepts no writes.
    timeline: Option<String>,
    /// `None`: the server is not a standby.
    replay_lsn: Option<String>,
}

/// The timeline of a server that accepts writes, or in words why it does not.
type Answer = Result<String, String>;

/// Those that one URL names.
pub(super) struct Servers {
    /// Never empty.
    servers: Vec<Server>,
    /// What each has said last; none before [`Servers::primary`] was asked for.
    answers: Vec<watch::Receiver<Option<Answer>>>,
    /// They ask until this is dropped.
    askers: JoinSet<()>,
    /// Of all primaries that were seen.
    latest_timeline: String,
    replay: Arc<ReplayProgress>,
    /// Signals that a server has started to accept writes, or has changed its timeline.
    promoted: Arc<Notify>,
}

impl Servers {
    /// # Errors
    /// As [`connection_string::targets`].
    pub(super) fn named_by(
        url: &str,
        use_variables: bool,
        password: &Arc<Password>,
        sockets: &Arc<Sockets>,
    ) -> Result<Servers, StoreError> {
        let targets = connection_string::targets(url, use_variables)?;
        // A URL with one of its own may name another user.
        let password = if connection_string::has_password(url) { Arc::default() } else { Arc::clone(password) };
        let servers: Vec<Server> = targets.into_iter().map(|target| Server::new(target, &password, sockets)).collect();
        let replay = Arc::new(ReplayProgress::new(servers.len()));
        Ok(Servers {
            servers,
            answers: Vec::new(),
            askers: JoinSet::new(),
            latest_timeline: String::new(),
            replay,
            promoted: Arc::default(),
        })
    }

    /// Updated from the first call of [`Servers::primary`] on.
    pub(super) fn replay_progress(&self) -> Arc<ReplayProgress> {
        Arc::clone(&self.replay)
    }

    /// Waits until [`Servers::primary`] should be called again.
    pub(super) async fn wait_for_change(&self) {
        let _ = timeout(PAUSE, self.promoted.notified()).await;
    }

    pub(super) fn are_several(&self) -> bool {
        self.servers.len() > 1
    }

    pub(super) fn all(&self) -> &[Server] {
        &self.servers
    }

    pub(super) fn get(&self, place: usize) -> &Server {
        &self.servers[place]
    }

    /// The place of the server that accepts writes; a single one is not asked. If several do, the one on the latest
    /// timeline was promoted last, and the others are former primaries that do not know of it: they are never gone back
    /// to. Among equals, as two ways to the same server, `present` stays.
    ///
    /// # Errors
    /// [`StoreError::Unavailable`] with what is wrong with each.
    pub(super) async fn primary(&mut self, present: Option<usize>) -> Result<usize, StoreError> {
        if !self.are_several() {
            return Ok(0);
        }
        if self.answers.is_empty() {
            for (place, server) in self.servers.iter().enumerate() {
                let (answer, answers) = watch::channel(None);
                let (replay, promoted) = (Arc::clone(&self.replay), Arc::clone(&self.promoted));
                self.askers.spawn(ask_again_and_again(server.clone(), place, answer, replay, promoted));
                self.answers.push(answers);
            }
        }
        let answered = async {
            for answers in &mut self.answers {
                let _ = answers.wait_for(Option::is_some).await.map(drop); // its asker ends with this
            }
        };
        let _ = timeout(FIRST_ANSWERS, answered).await; // who has not answered by then does not count yet
        let answers: Vec<Option<Answer>> = self.answers.iter().map(|answers| answers.borrow().clone()).collect();
        let writable = answers.iter().enumerate().filter_map(|(place, answer)| {
            let timeline = answer.as_ref()?.as_ref().ok()?;
            (*timeline >= self.latest_timeline).then_some((timeline, present == Some(place), Reverse(place)))
        });
        if let Some((timeline, _, Reverse(place))) = writable.max() {
            self.latest_timeline.clone_from(timeline);
            return Ok(place);
        }
        let reasons = self.servers.iter().zip(answers).map(|(server, answer)| {
            let reason = match answer {
                None => "no response yet".to_owned(),
                Some(Ok(_)) => "former primary on an older timeline".to_owned(),
                Some(Err(reason)) => reason,
            };
            format!("{server}: {reason}")
        });
        let reasons = reasons.collect::<Vec<_>>().join("; ");
        Err(StoreError::Unavailable(format!("no host in the database URL is a writable primary: {reasons}")))
    }
}

async fn ask_again_and_again(
    server: Server,
    place: usize,
    answers: watch::Sender<Option<Answer>>,
    replay: Arc<ReplayProgress>,
    promoted: Arc<Notify>,
) {
    let mut connection = None;
    loop {
        let (answer, replay_lsn) = match timeout(ANSWER, ask(&server, &mut connection)).await {
            Ok(Ok(status)) => (status.timeline.ok_or_else(|| "read-only".to_owned()), status.replay_lsn),
            Ok(Err(error)) => (Err(error.to_string()), None),
            Err(_) => (Err(format!("no response within {ANSWER:?}")), None),
        };
        replay.record(place, replay_lsn, Instant::now());
        if answers.send_replace(Some(answer.clone())).as_ref() != Some(&answer) && answer.is_ok() {
            promoted.notify_one();
        }
        let expects_promotion = replay.is_host_stalled(place, STALLED_REPLAY);
        sleep(if expects_promotion { FAILOVER_PAUSE } else { PAUSE }).await;
    }
}

/// Over the connection that was kept, or over a new one.
async fn ask(server: &Server, kept: &mut Option<PgConnection>) -> Result<Status, sqlx::Error> {
    if let Some(mut connection) = kept.take()
        && let Ok(status) = status(&mut connection).await
    {
        *kept = Some(connection);
        return Ok(status);
    }
    let mut connection = server.connect().await?;
    sqlx::raw_sql(NAME).execute(&mut connection).await?;
    let status = status(&mut connection).await?;
    *kept = Some(connection);
    Ok(status)
}

async fn status(connection: &mut PgConnection) -> Result<Status, sqlx::Error> {
    let row = sqlx::raw_sql(STATUS).fetch_one(connection).await?;
    Ok(Status { timeline: row.try_get(0)?, replay_lsn: row.try_get(1)? })
}
