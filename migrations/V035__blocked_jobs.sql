-- Bounds the cost of listing blocked jobs (docs/design/queues.md section 9). The step may run twice.

-- step: the waiting rows whose first record blocks their other records (SHARE lock on kafka_queue_waiting during the build)
CREATE INDEX IF NOT EXISTS __PREFIX___kafka_queue_waiting_heads
    ON __SCHEMA__.__PREFIX___kafka_queue_waiting (queue_id, priority, first_seq)
    WHERE key_hash IS NOT NULL AND due_at < 'infinity' AND upper(seqs) > first_seq + 1;
