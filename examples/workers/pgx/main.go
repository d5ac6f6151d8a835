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
		_, err = db.Exec(ctx, "WITH r AS (INSERT INTO results (text) VALUES ($1)) SELECT queue.metadata_queue_ack($2)", result, receipt)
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
	pool := must(pgxpool.New(ctx, os.Getenv("DATABASE_URL")))
	db := must(pool.Acquire(ctx)).Hijack()
	must(db.Exec(ctx, "LISTEN queue_metadata_queue_ready"))
	for receipt, value := "", []byte{}; running.Err() == nil; {
		wait, stop := context.WithTimeout(running, poll)
		row := db.QueryRow(ctx, "SELECT receipt, value FROM queue.metadata_queue_receive('workers', 'texts', 1, '30 seconds')")
		if err := row.Scan(&receipt, &value); !errors.Is(err, pgx.ErrNoRows) {
			handle(pool, must(receipt, err), value)
			stop()
		}
		// After a job, this only discards the buffered notifications.
		for _, err := db.WaitForNotification(wait); err == nil; _, err = db.WaitForNotification(wait) {
			stop()
		}
		stop()
	}
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}
