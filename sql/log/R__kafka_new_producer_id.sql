-- Ids of Kafka's idempotent and transactional producers.

-- step: an id that no producer has had
-- By the second and the sequence: a database that was copied by logical replication has its rows and not its sequences, and a
-- producer with another one's id would be told that its first records are stored already.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_new_producer_id()
RETURNS bigint
LANGUAGE sql VOLATILE
SET search_path = pg_catalog, pg_temp
AS $$
    SELECT greatest(floor(extract(epoch FROM clock_timestamp()))::bigint - 1700000000, 0) * 1048576
         + nextval('__SCHEMA__.__PREFIX___kafka_producer_id_seq') % 1048576
$$;
