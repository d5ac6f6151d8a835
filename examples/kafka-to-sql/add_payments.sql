-- Adds each new payment to its balance exactly once. Run this periodically, for example as a pg_cron job.
INSERT INTO balance AS b (customer, amount)
SELECT convert_from(key, 'UTF8'), sum(convert_from(value, 'UTF8')::numeric)
FROM queue.metadata_queue_consume('balances', 'payments', 1000) GROUP BY key
ON CONFLICT (customer) DO UPDATE SET amount = b.amount + excluded.amount;
