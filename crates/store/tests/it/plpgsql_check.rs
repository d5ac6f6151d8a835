//! Static analysis of the installed PL/pgSQL functions, whose statements PostgreSQL otherwise checks only when they run.

use testkit::TestDatabase;

use crate::{run, texts};

const FINDINGS: &str = include_str!("sql/plpgsql_check.sql");

/// The extension cannot follow a parameter of type `record`, so it checks a copy with the row type that callers pass.
const TYPE_RECORD_PARAMETER: &str = "DO $$
    BEGIN
        EXECUTE (SELECT format('CREATE TYPE fast_state AS (%s)', string_agg(a.name || ' ' || a.type::regtype, ', '))
                   FROM pg_proc p, unnest(p.proargnames, p.proallargtypes, p.proargmodes) a(name, type, mode)
                  WHERE p.oid = 'queue.metadata_queue_kafka_queue_fast_state'::regproc AND a.mode = 'o');
        EXECUTE (SELECT string_agg(replace(replace(pg_get_functiondef(p.oid), 'state record', 'state public.fast_state'),
                                           p.proname || '(', p.proname || '_typed('), ';')
                   FROM pg_proc p WHERE pg_get_function_arguments(p.oid) LIKE '%state record%');
    END $$";

const FAULTY: &str = "CREATE FUNCTION queue.faulty() RETURNS void LANGUAGE plpgsql AS $$
    DECLARE spare int; BEGIN PERFORM t.no_such_column FROM queue.metadata_queue_topic t; END $$";

#[tokio::test]
async fn plpgsql_check_finds_no_fault_in_any_function() {
    let database = TestDatabase::new().await;
    let mut sql = database.connection().await;
    run(&mut sql, "CREATE EXTENSION plpgsql_check; -- scripts/setup.sh test installs it").await;
    run(&mut sql, TYPE_RECORD_PARAMETER).await;
    assert_eq!(texts(&mut sql, FINDINGS).await, [""; 0]);

    // A new function is checked without being listed anywhere.
    run(&mut sql, FAULTY).await;
    let findings = texts(&mut sql, FINDINGS).await.join("\n");
    assert!(findings.contains("no_such_column") && findings.contains("spare"), "{findings}");
}
