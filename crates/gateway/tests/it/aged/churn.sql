-- Jobs pass through the outbox and through the queues of requests.txt, one transaction at a time.
DO $$
DECLARE
    name text;
BEGIN
    FOR i IN 1 .. :rounds LOOP
        SET LOCAL synchronous_commit = off;
        PERFORM @enqueue_many('aged-jobs', '{1,2,3}', '{a,a,b}', ARRAY[NULL, NULL, clock_timestamp() + '1 millisecond']);
        COMMIT;
        SET LOCAL synchronous_commit = off;
        PERFORM @kafka_empty_outbox(5000);
        COMMIT;
        SET LOCAL synchronous_commit = off;
        FOREACH name IN ARRAY '{aged-queue,aged-ordered,aged-keyed}'::text[] LOOP
            PERFORM CASE delivery_count WHEN 1 THEN @nack(receipt, '0')::text ELSE @ack(receipt)::text END FROM @receive(name, 'aged-jobs', 1);
            PERFORM @ack(receipt) FROM generate_series(1, 2) n, @receive(name, 'aged-jobs', 2 + n);
        END LOOP;
        COMMIT;
    END LOOP;
END
$$
