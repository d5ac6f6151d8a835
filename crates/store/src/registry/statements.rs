use crate::database::statements;

/// The columns of `SchemaKey`, from `s`.
const KEY: &str = "s.context, s.id, (extract(epoch FROM s.created_at) * 1000000)::bigint AS created_at_us";

/// The columns of `SchemaVersion`, from `v` and `s`.
const VERSION: &str =
    "{key}, v.subject, v.version, v.deleted, (extract(epoch FROM v.registered_at) * 1000)::bigint AS registered_at_ms";

/// Joins the schema of `v`. `OFFSET 0` forces index lookups, also in a plan that was cached while the table was empty.
const SCHEMA: &str =
    "CROSS JOIN LATERAL (SELECT * FROM {kafka_schema} WHERE id = v.schema_id AND context = v.context OFFSET 0) s";

/// ($1 context or null, $2 subject prefix)
const PREFIXED: &str = "v.context = ANY (CASE WHEN $1::text IS NULL THEN ARRAY(SELECT context FROM {kafka_schema_context}) \
        ELSE ARRAY[$1] END) AND v.subject >= $2 AND starts_with(v.subject, $2)";

statements! {
    pub(super) struct RegistryStatements where key = KEY, version = VERSION, schema = SCHEMA, prefixed = PREFIXED;

    /// Locks the row without changing it.
    lock: "INSERT INTO {kafka_schema_context} AS c (context) VALUES ('.') \
        ON CONFLICT (context) DO UPDATE SET last_id = c.last_id WHERE false";

    deletion_token: "SELECT deletion_token FROM {kafka_schema_context} WHERE context = '.'";

    /// The token is a version 7 UUID, which starts with the time in milliseconds.
    replace_deletion_token: "UPDATE {kafka_schema_context} SET deletion_token = \
            (lpad(to_hex(floor(extract(epoch FROM clock_timestamp()) * 1000)::bigint), 12, '0') || '7' \
             || right(replace(gen_random_uuid()::text, '-', ''), 19))::uuid \
        WHERE context = '.'";

    /// ($1 whether an empty registry counts) → may_have_lost.
    may_have_lost_schemas: "SELECT CASE WHEN EXISTS (SELECT FROM {kafka_schema}) THEN EXISTS (SELECT FROM {kafka_epoch}) \
        ELSE $1 AND EXISTS (SELECT FROM {kafka_epoch} WHERE NOT is_restart) END AS may_have_lost";

    /// → context, last_id, is_used.
    contexts: "SELECT c.context, c.last_id, \
            (SELECT true FROM {kafka_schema_version} v WHERE v.context = c.context LIMIT 1) IS NOT NULL AS is_used \
        FROM {kafka_schema_context} c ORDER BY c.context";

    /// ($1 context, $2 the last ID reserved for DataHub) → last_id, recovery_epoch, now_ms since 2025. Tables that the lean
    /// script did not create are DataHub's.
    id_state: "SELECT greatest(c.last_id, CASE WHEN $1 <> '.' \
                OR EXISTS (SELECT FROM {kafka_migration} WHERE script = 'V001__pgqueue.sql') THEN 0 ELSE $2 END) AS last_id, \
            c.recovery_epoch, floor((extract(epoch FROM clock_timestamp()) - 1735689600) * 1000)::bigint AS now_ms \
        FROM (SELECT) one LEFT JOIN {kafka_schema_context} c ON c.context = $1";

    /// ($1 context, $2 id, $3 recovery epoch)
    assign_id: "INSERT INTO {kafka_schema_context} (context, last_id, recovery_epoch) VALUES ($1, $2, $3) \
        ON CONFLICT (context) DO UPDATE SET last_id = $2, recovery_epoch = $3";

    /// ($1 context, $2 the lowest ID that `last_id` may not cover) → max_id.
    max_id: "SELECT coalesce(greatest((SELECT last_id FROM {kafka_schema_context} WHERE context = $1), \
        (SELECT id FROM {kafka_schema} WHERE id >= $2 AND context = $1 ORDER BY id DESC LIMIT 1)), 0) AS max_id";

    /// ($1 context, $2 id, $3 recovery epoch)
    reserve_ids: "INSERT INTO {kafka_schema_context} AS c (context, last_id, recovery_epoch) VALUES ($1, $2, $3) \
        ON CONFLICT (context) DO UPDATE SET last_id = greatest(c.last_id, $2), recovery_epoch = coalesce(c.recovery_epoch, $3)";

    /// ($1 context, $2 id) → `SchemaKey`, `SchemaRow` and `SchemaHashes`.
    schema: "SELECT {key}, s.guid, s.schema_type, s.schema, s.refs, s.metadata, s.rule_set, s.canonical_hash, \
            s.normalized_hash FROM {kafka_schema} s WHERE s.context = $1 AND s.id = $2";

    /// ($1 ids) → `SchemaVersion`.
    versions_of_ids: "SELECT {version} FROM unnest($1::int[]) w(id) \
        CROSS JOIN LATERAL (SELECT * FROM {kafka_schema_version} WHERE schema_id = w.id OFFSET 0) v {schema}";

    /// ($1 guid) → `SchemaVersion`.
    versions_of_guid: "SELECT {version} FROM {kafka_schema} s CROSS JOIN LATERAL \
            (SELECT * FROM {kafka_schema_version} WHERE schema_id = s.id AND context = s.context OFFSET 0) v \
        WHERE s.guid = $1";

    /// ($1 context, $2 subject, $3 deleted or null, $4 limit or null) → `SchemaVersion`, the latest first.
    versions: "SELECT {version} FROM (SELECT * FROM {kafka_schema_version} \
            WHERE context = $1 AND subject = $2 AND deleted = coalesce($3, deleted) ORDER BY version DESC LIMIT $4) v \
        {schema} ORDER BY v.version DESC";

    /// ($1 contexts, $2 subjects, $3 versions) → `SchemaVersion`, in the order of the arrays.
    versions_at: "SELECT {version} FROM unnest($1::text[], $2::text[], $3::int[]) WITH ORDINALITY w(context, subject, version, n) \
        CROSS JOIN LATERAL (SELECT * FROM {kafka_schema_version} \
            WHERE context = w.context AND subject = w.subject AND version = w.version OFFSET 0) v \
        {schema} ORDER BY w.n";

    /// ($1 context or null, $2 prefix, $3 deleted or null, $4 latest only, $5 offset, $6 limit or null) → `SchemaVersion`.
    list_versions: "SELECT {version} FROM (SELECT * FROM {kafka_schema_version} v \
            WHERE {prefixed} AND v.deleted = coalesce($3, v.deleted) \
              AND (NOT $4 OR v.version = (SELECT max(l.version) FROM {kafka_schema_version} l \
                    WHERE l.context = v.context AND l.subject = v.subject AND l.deleted = coalesce($3, l.deleted))) \
            ORDER BY v.context, v.subject, v.version OFFSET $5 LIMIT $6) v \
        {schema} ORDER BY v.context, v.subject, v.version";

    /// ($1 context or null, $2 prefix, $3 deleted or null, $4 offset, $5 limit or null) → context, subject.
    list_subjects: "SELECT v.context, v.subject FROM {kafka_schema_version} v WHERE {prefixed} GROUP BY 1, 2 \
        HAVING $3::boolean IS NULL OR bool_and(v.deleted) = $3 ORDER BY 1, 2 OFFSET $4 LIMIT $5";

    /// ($1 context, $2 subject, $3 normalized hash) → `SchemaMatch`; live versions first, then the latest.
    matches: "SELECT {version}, s.canonical_hash, s.metadata, s.rule_set \
        FROM (SELECT * FROM {kafka_schema} WHERE normalized_hash = $3 OFFSET 0) s LEFT JOIN LATERAL \
            (SELECT * FROM {kafka_schema_version} WHERE schema_id = s.id AND context = s.context AND subject = $2 OFFSET 0) v ON true \
        WHERE s.context = $1 ORDER BY v.deleted, v.version DESC, s.id";

    /// ($1 context, $2 subject, $3 versions) → `SchemaVersion` of the schemas that reference them.
    referrers: "SELECT {version} FROM (SELECT DISTINCT schema_id, context FROM {kafka_schema_reference} \
            WHERE target_context = $1 AND target_subject = $2 AND target_version = ANY ($3)) r \
        CROSS JOIN LATERAL (SELECT * FROM {kafka_schema_version} WHERE schema_id = r.schema_id AND context = r.context OFFSET 0) v \
        {schema} ORDER BY s.id, v.context, v.subject, v.version";

    /// ($1 context, $2 subject) → `SettingRow` of the subject, its context, the default context and the global context.
    settings: "SELECT t.* FROM (VALUES ($1, $2), ($1, ''), ('.', ''), ('.__GLOBAL', '')) w(context, subject) \
        CROSS JOIN LATERAL (SELECT * FROM {kafka_schema_setting} WHERE context = w.context AND subject = w.subject OFFSET 0) t";

    all_settings: "SELECT * FROM {kafka_schema_setting} ORDER BY context, subject";

    /// ($1 context, $2 subject, $3 config, $4 mode)
    put_setting: "INSERT INTO {kafka_schema_setting} VALUES ($1, $2, $3::json, $4) \
        ON CONFLICT (context, subject) DO UPDATE SET config = excluded.config, mode = excluded.mode";

    /// ($1 context, $2 subject)
    delete_setting: "DELETE FROM {kafka_schema_setting} WHERE context = $1 AND subject = $2";

    /// ($1 context, $2 id, $3 to $10 columns, $11 microseconds since 1970 or null, $12 to $14 referenced versions)
    insert_schema: "WITH s AS (INSERT INTO {kafka_schema} \
            (context, id, guid, schema_type, schema, refs, metadata, rule_set, canonical_hash, normalized_hash, created_at) \
            VALUES ($1, $2, $3, $4, $5, $6::json, $7::json, $8::json, $9, $10, \
                coalesce('epoch'::timestamptz + $11::bigint * interval '1 microsecond', clock_timestamp())) RETURNING id, context) \
        INSERT INTO {kafka_schema_reference} \
        SELECT DISTINCT s.id, s.context, r.* FROM s, unnest($12::text[], $13::text[], $14::int[]) r";

    /// ($1 context, $2 subject, $3 version, $4 id, $5 deleted, $6 milliseconds since 1970 or null) → `SchemaVersion`.
    insert_version: "WITH v AS (INSERT INTO {kafka_schema_version} \
            VALUES ($1, $2, $3, $4, $5, coalesce(to_timestamp($6::bigint / 1000.0), clock_timestamp())) RETURNING *) \
        SELECT {version} FROM v {schema}";

    /// ($1 context, $2 subject, $3 versions)
    soft_delete: "UPDATE {kafka_schema_version} SET deleted = true WHERE context = $1 AND subject = $2 AND version = ANY ($3)";

    /// ($1 context, $2 subject, $3 versions) → schema_id.
    delete_versions: "DELETE FROM {kafka_schema_version} WHERE context = $1 AND subject = $2 AND version = ANY ($3) \
        RETURNING schema_id";

    /// ($1 context, $2 ids)
    delete_unused_schemas: "DELETE FROM {kafka_schema} s WHERE s.context = $1 AND s.id = ANY ($2) \
        AND NOT EXISTS (SELECT FROM {kafka_schema_version} v WHERE v.schema_id = s.id AND v.context = s.context)";
}
