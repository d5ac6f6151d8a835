//! Generates `sql/tables.sql` from a migrated database.

use std::fs;

use testkit::TestDatabase;

const PATH: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../sql/tables.sql");

const HEADER: &str = "\
-- The tables and sequences after all migrations, with the default schema and prefix and the lean profile.
-- docs/design/storage.md explains them. This file is for reading: the gateway installs the scripts in migrations/.
-- Generated from a migrated database. Do not edit; see sql/README.md.
";

#[tokio::test]
async fn generated_sql_shows_the_current_tables() {
    let database = TestDatabase::new().await;
    let query = sqlx::query_as::<_, (String, String)>(include_str!("sql/describe_tables.sql"));
    let relations = query.fetch_all(&mut database.connection().await).await.unwrap();
    let current = relations.iter().fold(HEADER.to_owned(), |text, (_, definition)| text + "\n" + definition);
    if std::env::var_os("UPDATE_GENERATED").is_some() {
        fs::write(PATH, &current).unwrap();
    }
    let committed = fs::read_to_string(PATH).unwrap();
    let difference = committed.lines().zip(current.lines()).find(|(committed, current)| committed != current);
    assert!(
        committed.lines().eq(current.lines()),
        "{PATH} is out of date; regenerate it as sql/README.md describes. First difference: {difference:?}"
    );
}
