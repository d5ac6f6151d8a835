//! The statements that pipelines have prepared on one connection.

use std::{collections::HashMap, io};

use bytes::BytesMut;
use postgres_protocol::message::frontend;
use sqlx::SqlStr;

/// Statements with a time window in their text are replaced every hour, so the set has to be bounded.
const MAX_STATEMENTS: usize = 64;

#[derive(Default)]
pub(super) struct PreparedStatements {
    names: HashMap<SqlStr, String>,
    /// Parsed by the running pipeline. After an error, the server may have skipped any of them.
    unconfirmed: Vec<SqlStr>,
    /// Names to close before the next Parse.
    obsolete: Vec<String>,
}

impl PreparedStatements {
    /// The statement's name. On its first use, appends the messages that prepare it to `output`.
    pub(super) fn name(&mut self, sql: &SqlStr, types: &[u32], output: &mut BytesMut) -> io::Result<&str> {
        if !self.names.contains_key(sql) {
            if self.names.len() >= MAX_STATEMENTS {
                self.discard_all();
            }
            for name in self.obsolete.drain(..) {
                frontend::close(b'S', &name, output)?;
            }
            // A pooler's session may still contain the statements of an earlier client.
            let name = format!("pgqueue_{:016x}", rand::random::<u64>());
            frontend::parse(&name, sql.as_str(), types.iter().copied(), output)?;
            self.names.insert(sql.clone(), name);
            self.unconfirmed.push(sql.clone());
        }
        Ok(&self.names[sql])
    }

    /// `failure` is the SQLSTATE of the pipeline's error.
    pub(super) fn pipeline_ended(&mut self, failure: Option<&str>) {
        match failure {
            None => {}
            // A statement's result type has changed, or the statement was deallocated.
            Some("0A000" | "26000") => self.discard_all(),
            Some(_) => self.obsolete.extend(self.unconfirmed.iter().filter_map(|sql| self.names.remove(sql))),
        }
        self.unconfirmed.clear();
    }

    fn discard_all(&mut self) {
        self.obsolete.extend(self.names.drain().map(|(_, name)| name));
    }
}
