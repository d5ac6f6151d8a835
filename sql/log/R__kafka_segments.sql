-- Segments: rows of message that are a whole record batch, as its producer sent it (storage.md D14). kafka_flags has the bit
-- 16, enqueue_seq is the seq of the last record, kafka_batch_records says how many there are, and the priority is -1, which no
-- client of pgQueue asks for.

-- step: how many records a row is
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_row_records(kafka_flags smallint, kafka_batch_records int)
RETURNS int
LANGUAGE sql IMMUTABLE PARALLEL SAFE AS $$
    SELECT CASE WHEN kafka_flags & {FLAG_BATCH} <> 0 THEN kafka_batch_records ELSE 1 END
$$;

-- step: topics that get segments are known by it
-- Whoever sets the configuration. They are until convert has made rows of all.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_expect_segments()
RETURNS trigger
LANGUAGE plpgsql
SET search_path = pg_catalog, pg_temp
AS $$
BEGIN
    NEW.kafka_has_segments := true;
    RETURN NEW;
END
$$;

CREATE OR REPLACE TRIGGER __PREFIX___kafka_expect_segments
    BEFORE INSERT OR UPDATE OF kafka_config ON __SCHEMA__.__PREFIX___topic
    FOR EACH ROW WHEN (NEW.kafka_config->>'pgqueue.storage.format' = 'batches')
    EXECUTE FUNCTION __SCHEMA__.__PREFIX___kafka_expect_segments();
