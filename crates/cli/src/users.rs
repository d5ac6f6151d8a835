//! `users`: who may log in with SCRAM or PLAIN, for the first of them and where no Kafka tools are at hand.

use std::io::{self, IsTerminal};

use gateway::ScramMechanism;
use store::Security;

use crate::{
    failure::Failure,
    migrate, output,
    settings::UsersOptions,
    table::{
        Column::{self, Number, Text},
        Table,
    },
};

const COLUMNS: &[Column] = &[Text("USER"), Text("MECHANISM"), Number("ITERATIONS")];

pub(crate) async fn run(options: UsersOptions) -> Result<(), Failure> {
    let password = if options.set_password { Some(password()?) } else { None };
    let store = migrate::connect(&options.postgres)?;
    let done = match &options.name {
        Some(user) if options.set_password || options.delete => {
            change(&store.security, user, password.as_deref(), options.iterations).await
        }
        name => list(&store.security, name.as_deref()).await,
    };
    store.close().await;
    done
}

/// Without a password the user is deleted.
async fn change(security: &Security, user: &str, password: Option<&str>, iterations: u32) -> Result<(), Failure> {
    if password.is_none() && security.scram_users(Some(&[user])).await.map_err(Failure::failed)?.is_empty() {
        return Err(Failure::failed(format!("cannot delete user {user:?}: the user does not exist")));
    }
    let changes = ScramMechanism::password_changes(user, password, iterations);
    security.change_scram_credentials(&changes).await.map_err(Failure::failed)
}

async fn list(security: &Security, name: Option<&str>) -> Result<(), Failure> {
    let users = security.scram_users(name.as_ref().map(std::slice::from_ref)).await.map_err(Failure::failed)?;
    let rows = users.into_iter().map(|(user, mechanism, iterations)| vec![user, mechanism, iterations.to_string()]);
    output::print(&Table::new(COLUMNS, rows).lines(usize::MAX))
}

/// The first line of standard input; on a terminal nobody sees it.
fn password() -> Result<String, Failure> {
    let read_error = |error| Failure::failed(format!("cannot read the password: {error}"));
    let line = match io::stdin().is_terminal() {
        true => rpassword::prompt_password("Password: ").map_err(read_error)?,
        false => io::stdin().lines().next().transpose().map_err(read_error)?.unwrap_or_default(),
    };
    if line.is_empty() {
        return Err(Failure::refused("no password given; enter it at the prompt or pipe it to standard input"));
    }
    Ok(line)
}
