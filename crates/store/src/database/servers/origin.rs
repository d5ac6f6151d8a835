//! Updates of `kafka_origin`, which pass this process's knowledge on to processes that see only some of the hosts.

use postgres_transport::Server;
use sqlx::{AssertSqlSafe, Connection};

use super::status::Status;
use crate::database::tables::Tables;

/// An update of the row on one host. It has no effect if the row has changed since the host reported it.
pub(super) struct Update {
    pub(super) host: usize,
    assignments: String,
    xmin: i64,
}

/// The first update that is due while `primary` is in use. `None` in `hosts`: the host does not respond.
pub(super) fn due_update(primary: usize, hosts: &[Option<&Status>]) -> Option<Update> {
    let status = hosts[primary].filter(|status| !status.is_subscriber)?;
    let origin = status.origin.as_ref()?;
    if status.is_copy {
        let identifier = status.system_identifier.map_or("NULL".to_owned(), |identifier| format!("'{identifier}'"));
        let assignments = format!(", id = gen_random_uuid(), system_identifier = {identifier}");
        return Some(Update { host: primary, assignments, xmin: origin.xmin });
    }
    hosts.iter().enumerate().find_map(|(host, other)| {
        let other = other.filter(|other| other.is_writable && !other.is_copy && !other.is_superseded())?;
        let xmin = other.origin.as_ref()?.xmin;
        if other.is_subscriber {
            // A subscriber that began as a physical copy has an intact row until an update is replicated to it.
            (xmin == origin.xmin).then(|| Update { host: primary, assignments: String::new(), xmin })
        } else {
            status.supersedes(other).then(|| Update { host, assignments: ", is_superseded = true".to_owned(), xmin })
        }
    })
}

impl Update {
    /// Does not wait for a synchronous standby, which a former primary no longer has.
    pub(super) async fn apply(&self, server: &Server, tables: &Tables) -> Result<(), sqlx::Error> {
        let sql = format!(
            "BEGIN; SET LOCAL synchronous_commit = local; SET LOCAL lock_timeout = '2s'; \
             UPDATE {} SET written_by = pg_current_xact_id()::xid{} WHERE xmin = '{}'; COMMIT",
            tables.kafka_origin, self.assignments, self.xmin
        );
        let mut connection = server.connect().await?;
        sqlx::raw_sql(AssertSqlSafe(sql)).execute(&mut connection).await?;
        connection.close().await
    }
}
