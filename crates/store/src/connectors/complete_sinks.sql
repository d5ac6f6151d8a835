-- ($1 capture, $2 sum of log start offsets, $3 whether the topic may have lacked the keys of deleted rows)
-- A sink that skipped no later record gets every row from the topic. If it may have missed a delete, it checks its table.
UPDATE {kafka_connector} c
   SET differences = CASE WHEN s.is_complete THEN c.differences - 'expired' ELSE c.differences END || CASE WHEN s.is_keyed AND $3
           THEN '{"deletes": "the table can have deleted rows whose keys were no longer in the topic"}'::jsonb ELSE '{}' END,
       state = c.state || CASE WHEN s.is_keyed AND s.is_complete AND ($3 OR c.differences->'unread' IS NOT NULL)
           THEN jsonb_build_object('check_against', $1::bigint) ELSE '{}' END,
       version = DEFAULT
  FROM (SELECT t.id, t.key IS NOT NULL AS is_keyed, coalesce((k.state->'start')::bigint, 0) <= $2 AS is_complete
          FROM {kafka_sink_table} t JOIN {kafka_connector} k USING (id)
         WHERE t.topic = (SELECT topic FROM {kafka_connector} WHERE id = $1)) s
 WHERE c.id = s.id AND ($3 OR c.differences <> '{}')
