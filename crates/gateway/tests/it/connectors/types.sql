-- A table with all common types. compat-tests/applications/debezium compares its events with Debezium's.
CREATE TYPE mood AS ENUM ('sad', 'very "happy"');
CREATE DOMAIN price AS numeric(8,3);
CREATE TABLE typed (
    id int PRIMARY KEY, flag boolean, small smallint, big bigint, single real, double double precision,
    exact numeric(10,2), whole numeric(20), free numeric, price price, cash money,
    note text, short varchar(20), padded char(4), bytes bytea, one_bit bit(1), bits bit(10), some_bits varbit(12),
    day date, clock time, clock_ms time(3), zoned_clock timetz, stamp timestamp, stamp_ms timestamp(3), stamp_s timestamp(0),
    instant timestamptz, span interval,
    document json, binary_document jsonb, markup xml, uuid uuid, mood mood,
    address inet, network cidr, mac macaddr, numbers int4range, period tstzrange, spot point,
    integers int[], notes text[], exacts numeric(6,2)[], days date[], instants timestamptz[], uuids uuid[], moods mood[]
);
-- rows
INSERT INTO typed VALUES
    (1, true, 7, 9007199254740993, 1.5, 0.1, 12.34, 12345678901234567890, 1.5, 9.125, 1234.56,
     E'a "quoted", (nested) \\ line\nwith ü and 😀', 'short', 'ab', '\x00ff10', B'1', B'1000000101', B'101',
     '2026-01-02', '03:04:05.678901', '03:04:05.678', '03:04:05.6+02', '2026-01-02 03:04:05.678901', '2026-01-02 03:04:05.678',
     '2026-01-02 03:04:05', '2026-01-02 03:04:05.6+02', '3 days 04:05:06.7',
     '{"b": 1,  "a": [null]}', '{"b": 1.50, "a": "x"}', '<a>b</a>', 'a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11', 'very "happy"',
     '192.0.2.1', '192.0.2.0/24', '08:00:2b:01:02:03', '[1,5)', '[2026-01-02 03:04:05+00,)', '(1.5,-2)',
     '{1,NULL,3}', '{a,"b,c","NULL",NULL,""}', '{1.25,-3}', '{2026-01-02}', '{2026-01-02 03:04:05+00}',
     '{a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11}', '{sad}'),
    (2, false, -32768, -9223372036854775808, -3, 1e300, -0.01, -1, -100, 0, -0.05,
     '', '', '', '', B'0', B'0000000000', B'1',
     '1969-12-31', '00:00', '23:59:59.999', '00:30+01', '1969-12-31 23:59:59.999999', '1600-01-01', '9999-12-31 23:59:59',
     '1969-12-31 23:59:59+00', '-00:00:01.5',
     '"text"', '[]', 'text', '00000000-0000-0000-0000-000000000000', 'sad',
     '2001:db8::1/64', '2001:db8::/32', '00:00:00:00:00:00', 'empty', 'empty', '(0,0)',
     '{}', '{}', '{}', '{}', '{}', '{}', '{}');
INSERT INTO typed (id) VALUES (3);
INSERT INTO typed (id, single, double, stamp, instant) VALUES (4, 'NaN', '-Infinity', 'infinity', '-infinity');
