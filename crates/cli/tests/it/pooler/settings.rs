//! A pooler may run any transaction in a session that the gateway has not set up.

use sqlx::{AssertSqlSafe, Connection};
use testkit::TestDatabase;

use super::{PgBouncer, keeps_track_of_statements};

const SHOW: &str = "SELECT concat_ws(', ', current_setting('synchronous_commit'), current_setting('transaction_isolation'), \
    current_setting('statement_timeout'), current_setting('plan_cache_mode')) FROM pg_sleep(3.1)";

#[tokio::test(flavor = "multi_thread")]
async fn settings_hold_in_a_session_that_the_gateway_has_not_set_up() {
    let database = TestDatabase::empty().await;
    let mut admin = database.connection().await;
    let (_, name) = database.url().rsplit_once('/').unwrap();
    let mut defaults =
        vec!["synchronous_commit = off", "default_transaction_isolation = serializable", "statement_timeout = 3000"];
    if admin.server_version_num().unwrap() >= 170_000 {
        defaults.push("transaction_timeout = 3000");
    }
    for default in defaults {
        sqlx::raw_sql(AssertSqlSafe(format!("ALTER DATABASE {name} SET {default}"))).execute(&mut admin).await.unwrap();
    }
    let mode: &[&str] = match keeps_track_of_statements() {
        true => &[
            "pool_mode = transaction",
            "max_prepared_statements = 100",
            "server_reset_query = DISCARD ALL",
            "server_reset_query_always = 1",
        ],
        false => &["pool_mode = session"],
    };
    let pooler = PgBouncer::start(&database, mode).await;
    let store = database.store_with(|config| config.postgres.database_url = Some(pooler.url(&database)));
    let mut connection = store.acquire().await.unwrap();
    // Gives a session-mode pooler's session the state of a new one.
    sqlx::raw_sql("RESET ALL").execute(&mut *connection).await.unwrap();

    let alone: String = sqlx::query_scalar(SHOW).fetch_one(&mut *connection).await.unwrap();
    assert_eq!(alone, "on, read committed, 30s, force_generic_plan");
    let mut transaction = connection.begin().await.unwrap();
    sqlx::raw_sql("SET LOCAL statement_timeout = '10min'").execute(&mut *transaction).await.unwrap();
    let in_block: String = sqlx::query_scalar(SHOW).fetch_one(&mut *transaction).await.unwrap();
    assert_eq!(in_block, "on, read committed, 10min, force_generic_plan");
}
