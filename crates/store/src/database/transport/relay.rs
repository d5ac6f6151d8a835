//! Pairs each connection from the driver with a new connection to a server.

use std::{
    fmt, io,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering::Relaxed},
    },
    time::Duration,
};

use bytes::BytesMut;
use sqlx::{ConnectOptions, PgConnection, postgres::PgConnectOptions};
use subtle::ConstantTimeEq;
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::UnixStream,
    sync::Notify,
    time::timeout,
};
use tokio_util::task::{AbortOnDropHandle, TaskTracker};

use super::{
    error::ConnectError,
    forward::forward,
    listener::Listener,
    message::{self, Message, Stream},
    startup,
    transaction_setup::TransactionSetup,
};
use crate::database::{connection_string::Target, password::Password, settings::Settings};

const CLOSE_TIMEOUT: Duration = Duration::from_millis(100);

/// All sockets of one `Database`.
#[derive(Default)]
pub(crate) struct Sockets {
    abort: Notify,
    tasks: TaskTracker,
}

impl Sockets {
    /// Closes the open sockets. Statements that are waiting for a response fail immediately.
    pub(crate) fn abort_all(&self) {
        self.abort.notify_waiters();
    }

    /// Lets closed connections deliver their Terminate message before the process exits.
    pub(crate) async fn drain(&self) {
        self.tasks.close();
        let _ = timeout(CLOSE_TIMEOUT, self.tasks.wait()).await;
    }
}

/// One PostgreSQL server and the credentials for it; cheap to clone.
#[derive(Clone)]
pub(crate) struct Server {
    target: Arc<Target>,
    password: Arc<Password>,
    sockets: Arc<Sockets>,
    is_pooled: Arc<AtomicBool>,
}

/// Accepts the driver's connections until it is dropped. Established connections outlive it.
pub(crate) struct Relay {
    options: PgConnectOptions,
    _accepting: AbortOnDropHandle<()>,
}

impl Relay {
    pub(crate) fn options(&self) -> &PgConnectOptions {
        &self.options
    }
}

impl Server {
    pub(crate) fn new(target: Target, password: &Arc<Password>, sockets: &Arc<Sockets>) -> Server {
        let (password, sockets) = (Arc::clone(password), Arc::clone(sockets));
        Server { target: Arc::new(target), password, sockets, is_pooled: Arc::default() }
    }

    /// The same database with other credentials. No configured password is used as a fallback.
    pub(crate) fn as_role(&self, role: &str, password: &str) -> Server {
        let mut target = Target::clone(&self.target);
        (target.user, target.password) = (role.to_owned(), Some(password.to_owned()));
        Server::new(target, &Arc::default(), &self.sockets)
    }

    pub(crate) fn host(&self) -> &str {
        &self.target.host
    }

    pub(crate) fn port(&self) -> u16 {
        self.target.port
    }

    /// Whether any connection so far has gone through a connection pooler.
    pub(crate) fn is_pooled(&self) -> bool {
        self.is_pooled.load(Relaxed)
    }

    pub(crate) fn sockets(&self) -> &Sockets {
        &self.sockets
    }

    /// Opens a connection with the server's default settings. It must not be used for writes.
    pub(crate) async fn connect(&self) -> Result<PgConnection, sqlx::Error> {
        self.relay(None)?.options().connect().await
    }

    /// Starts a relay whose connections apply `settings` in each transaction. Needs a tokio runtime.
    pub(crate) fn relay(&self, settings: Option<Arc<Settings>>) -> Result<Relay, sqlx::Error> {
        let listener = Listener::bind()?;
        let token: Arc<str> = format!("{:032x}", rand::random::<u128>()).into();
        let options =
            listener.driver_options().username(&token).statement_cache_capacity(self.target.statement_cache_capacity);
        let server = self.clone();
        let accepting = tokio::spawn(async move {
            loop {
                let driver = listener.accept().await;
                server.sockets.tasks.spawn(server.clone().serve(driver, Arc::clone(&token), settings.clone()));
            }
        });
        Ok(Relay { options, _accepting: AbortOnDropHandle::new(accepting) })
    }

    async fn serve(self, driver: UnixStream, token: Arc<str>, settings: Option<Arc<Settings>>) {
        tokio::select! {
            biased;
            () = self.sockets.abort.notified() => {}
            // An error here means that the driver has closed its connection.
            _ = Box::pin(self.pair(driver, &token, settings.as_deref())) => {}
        }
    }

    async fn pair(&self, mut driver: UnixStream, token: &str, settings: Option<&Settings>) -> io::Result<()> {
        let startup = message::read_body(&mut driver).await?;
        if !startup.split(|byte| *byte == 0).any(|value| value.ct_eq(token.as_bytes()).into()) {
            return Ok(());
        }
        let established = tokio::select! {
            established = self.establish(settings) => established,
            // The driver sends nothing before the greeting, so it has timed out.
            _ = driver.read_u8() => return Ok(()),
        };
        let mut output = BytesMut::new();
        match established {
            Ok((stream, greeting, setup)) => {
                Message { tag: b'R', body: vec![0; 4] }.encode(&mut output);
                greeting.iter().for_each(|message| message.encode(&mut output));
                driver.write_all(&output).await?;
                if let Err(error) = forward(&mut driver, stream, setup).await {
                    tracing::warn!(server = %self, %error, "a PostgreSQL connection failed");
                }
                Ok(())
            }
            Err(error) => {
                error.into_response(self).encode(&mut output);
                driver.write_all(&output).await
            }
        }
    }

    async fn establish(
        &self,
        settings: Option<&Settings>,
    ) -> Result<(Stream, Vec<Message>, Option<TransactionSetup>), ConnectError> {
        let mut target = Target::clone(&self.target);
        target.password =
            self.password.latest(&target).await.map_err(ConnectError::Parameter)?.or(target.password.take());
        let mut stream = startup::connect(&target).await?;
        let greeting = startup::read_until_ready(&mut stream).await?;
        let setup = match settings {
            Some(settings) => Some(TransactionSetup::prepare(&mut stream, &greeting, settings).await?),
            None => None,
        };
        self.is_pooled.fetch_or(setup.as_ref().is_some_and(TransactionSetup::is_pooled), Relaxed);
        Ok((stream, greeting, setup))
    }
}

impl fmt::Display for Server {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.target.fmt(formatter)
    }
}

#[cfg(test)]
mod tests;
