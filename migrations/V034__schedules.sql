-- Recurring jobs (docs/design/queues.md section 10). Every step may run twice.

-- step: the headers of a job that is not due yet (brief ACCESS EXCLUSIVE on kafka_job)
-- They follow the header with the job's ID.
ALTER TABLE __SCHEMA__.__PREFIX___kafka_job ADD COLUMN IF NOT EXISTS headers jsonb;

-- step: the schedules
-- The topic is a name, so that a schedule continues when its topic is deleted and created again.
CREATE TABLE IF NOT EXISTS __SCHEMA__.__PREFIX___kafka_schedule (
    name        text        PRIMARY KEY,
    cron        text        NOT NULL,
    time_zone   text        NOT NULL,
    topic       text        NOT NULL,
    key         text,
    value       jsonb       NOT NULL,
    priority    int         NOT NULL,
    -- The next tick if is_tick. Otherwise a gateway has yet to find the first tick after this time.
    due_at      timestamptz NOT NULL,
    is_tick     boolean     NOT NULL,
    last_run_at timestamptz,
    last_error  text
) WITH (autovacuum_vacuum_threshold = 500, autovacuum_vacuum_scale_factor = 0.02);

CREATE INDEX IF NOT EXISTS __PREFIX___kafka_schedule_due ON __SCHEMA__.__PREFIX___kafka_schedule (due_at);

-- step: the privileges of kafka_queue_state
-- A restricted role that runs gateways needs no new grant. It reads the role restrictions when it validates a job.
DO $$
DECLARE
    granted record;
BEGIN
    FOR granted IN
        SELECT a.privilege_type, CASE a.grantee WHEN 0 THEN 'PUBLIC' ELSE a.grantee::regrole::text END AS grantee, name
          FROM pg_class c, aclexplode(coalesce(c.relacl, acldefault('r', c.relowner))) a,
               (VALUES ('schedule', 'SELECT'), ('schedule', 'UPDATE'), ('role_restriction', 'SELECT')) needed(name, privilege)
         WHERE c.oid = '__SCHEMA__.__PREFIX___kafka_queue_state'::regclass AND a.privilege_type = needed.privilege
    LOOP
        EXECUTE format('GRANT %s ON __SCHEMA__.__PREFIX___kafka_%s TO %s', granted.privilege_type, granted.name, granted.grantee);
    END LOOP;
END
$$;
