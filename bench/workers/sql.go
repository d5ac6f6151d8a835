package main

import (
	"context"
	"encoding/binary"
	"log"
	"slices"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
)

// A sqlWorker runs prepared statements, each in its own transaction. R is the type of a receipt, which is in the first
// column. Both acknowledging statements return the number of records.
type sqlWorker[R any] struct {
	connection               *pgx.Conn
	receive, ackOne, ackMany string
	valueColumn              string
	decodeReceipt            func(column []byte) R
}

func newSQLWorker(int) worker {
	return &sqlWorker[string]{
		connection:    connect(),
		receive:       "SELECT * FROM queue.metadata_queue_receive('sql-" + *topic + "', '" + *topic + "', $1, '60 s')",
		ackOne:        "SELECT queue.metadata_queue_ack($1::text)",
		ackMany:       "SELECT queue.metadata_queue_ack($1::text[])",
		valueColumn:   "value",
		decodeReceipt: func(column []byte) string { return string(column) },
	}
}

func newPgmqWorker(int) worker {
	return &sqlWorker[int64]{
		connection:    connect(),
		receive:       "SELECT * FROM pgmq.read('" + *topic + "', 60, $1)",
		ackOne:        "SELECT pgmq.delete('" + *topic + "', $1::bigint)::int",
		ackMany:       "SELECT count(*) FROM pgmq.delete('" + *topic + "', $1::bigint[])",
		valueColumn:   "message",
		decodeReceipt: func(column []byte) int64 { return int64(binary.BigEndian.Uint64(column)) },
	}
}

func connect() *pgx.Conn {
	return must(pgx.Connect(context.Background(), *database))
}

func (worker *sqlWorker[R]) work(_ context.Context, perCall int, handle func(ids []int)) {
	rows := must(worker.connection.Query(context.Background(), worker.receive, perCall))
	value := slices.IndexFunc(rows.FieldDescriptions(), func(field pgconn.FieldDescription) bool {
		return field.Name == worker.valueColumn
	})
	receipts, ids := make([]R, 0, perCall), make([]int, 0, perCall)
	for rows.Next() {
		columns := rows.RawValues()
		receipts, ids = append(receipts, worker.decodeReceipt(columns[0])), append(ids, idOf(columns[value]))
	}
	check(rows.Err())
	handle(ids)
	if len(ids) == 0 {
		return
	}
	statement, argument := worker.ackMany, any(receipts)
	if perCall == 1 {
		statement, argument = worker.ackOne, receipts[0]
	}
	var acknowledged int
	check(worker.connection.QueryRow(context.Background(), statement, argument).Scan(&acknowledged))
	if acknowledged != len(ids) {
		log.Fatalf("only %d of %d records were acknowledged", acknowledged, len(ids))
	}
}

func (*sqlWorker[R]) flush() {}

func fillPgmq(first, count int) {
	connection := connect()
	for start, end := first, first+count; start < end; start += 10_000 {
		messages := payloads(start, min(start+10_000, end))
		must(connection.Exec(context.Background(), "SELECT count(*) FROM pgmq.send_batch($1, $2::text[]::jsonb[])", *topic, messages))
	}
	check(connection.Close(context.Background()))
}
