// A job worker for pgx.
package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"log"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
)

func work(value []byte) (string, error) {
	var job struct{ Text string }
	if err := json.Unmarshal(value, &job); err != nil || job.Text == "" {
		return "", cmp.Or(err, errors.New("the job has no text"))
	}
	return strings.ToUpper(job.Text), nil
}

func handle(db *pgxpool.Pool, receipt string, value []byte) {
	ctx, done := context.WithCancel(context.Background())
	defer done()
	go func() {
		for time.Sleep(10 * time.Second); ctx.Err() == nil; time.Sleep(10 * time.Second) {
			if _, err := db.Exec(ctx, "SELECT queue.metadata_queue_extend($1, '30 seconds')", receipt); err != nil {
				log.Print("extend failed: ", err)
			}
		}
	}()
	result, err := work(value)
	if err == nil {
		var transaction pgx.Batch // A batch commits or rolls back as a whole.
		transaction.Queue("INSERT INTO results (text) VALUES ($1)", result)
		transaction.Queue("SELECT queue.metadata_queue_ack($1)", receipt)
		err = db.SendBatch(ctx, &transaction).Close()
	}
	if err != nil {
		_, err = db.Exec(ctx, "SELECT queue.metadata_queue_nack($1, '10 seconds', reason => $2)", receipt, err.Error())
	}
	if failure := new(pgconn.PgError); errors.As(err, &failure) && failure.Code == "55000" {
		log.Print("stale receipt; the result was discarded")
	} else if err != nil {
		log.Fatal(err)
	}
}

func main() {
	ctx := context.Background()
	running, _ := signal.NotifyContext(ctx, syscall.SIGTERM, syscall.SIGINT) // Ends the wait, but never a job.
	poll := must(time.ParseDuration(cmp.Or(os.Getenv("POLL_SECONDS"), "5") + "s"))
	db, wake := must(pgxpool.New(ctx, os.Getenv("DATABASE_URL"))), make(chan any, 1)
	listener := must(db.Acquire(ctx)).Hijack()
	must(listener.Exec(ctx, "LISTEN queue_metadata_queue_ready"))
	go func() {
		for {
			select {
			case wake <- must(listener.WaitForNotification(ctx)):
			default:
			}
		}
	}()
	for running.Err() == nil {
		receipt, value := "", []byte{}
		// Outside a transaction, receive commits before the work starts.
		row := db.QueryRow(ctx, "SELECT receipt, value FROM queue.metadata_queue_receive('workers', 'texts', 1, '30 seconds')")
		if err := row.Scan(&receipt, &value); !errors.Is(err, pgx.ErrNoRows) {
			handle(db, must(receipt, err), value)
			continue
		}
		select {
		case <-wake:
		case <-running.Done():
		case <-time.After(poll):
		}
	}
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}
