-- Adds each new payment to its balance exactly once. Run this periodically, for example as a pg_cron job.
INSERT INTO balance AS b (customer, amount)
SELECT key, sum(value::numeric) FROM read_records('balances', 'payments') GROUP BY key
ON CONFLICT (customer) DO UPDATE SET amount = b.amount + excluded.amount;
