package main

import (
	"context"
	"encoding/json"
	"log/slog"
	"os"
	"sync"

	"github.com/jackc/pgx/v5"
	"github.com/riverqueue/river"
	"github.com/riverqueue/river/riverdriver/riverpgxv5"
	"github.com/riverqueue/river/rivermigrate"
)

// River drops events that do not fit into a subscription's channel.
const riverEvents = 100_000

// A riverJob has the fields of payload.
type riverJob struct {
	ID   int    `json:"id"`
	Text string `json:"text"`
}

func (riverJob) Kind() string { return "job" }

type riverJobs struct {
	producer *river.Client[pgx.Tx]
	workers  *riverpgxv5.Driver
	text     string
}

func newRiver() jobSystem {
	driver := riverpgxv5.New(connectPool(*workers))
	must(must(rivermigrate.New(driver, &rivermigrate.Config{Logger: riverLogger()})).Migrate(context.Background(), rivermigrate.DirectionUp, nil))
	var sample riverJob
	check(json.Unmarshal(payload(0), &sample))
	// The cooldown also limits how often a producer notifies the workers.
	config := &river.Config{FetchCooldown: river.FetchCooldownMin, Logger: riverLogger()}
	return riverJobs{must(river.NewClient(riverpgxv5.New(connectPool(*producers)), config)), driver, sample.Text}
}

// riverLogger keeps standard output free for the responses.
func riverLogger() *slog.Logger {
	return slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelError}))
}

func (jobs riverJobs) enqueue(first, end int) {
	batch := make([]river.InsertManyParams, 0, end-first)
	for id := first; id < end; id++ {
		batch = append(batch, river.InsertManyParams{Args: riverJob{idBase + id, jobs.text}})
	}
	must(jobs.producer.InsertMany(context.Background(), batch))
}

// start allows as many jobs in flight as the workers of the other systems can hold.
func (jobs riverJobs) start(perCall int, received, acknowledged func(ids []int)) (stop func()) {
	handlers := river.NewWorkers()
	river.AddWorker(handlers, river.WorkFunc(func(_ context.Context, job *river.Job[riverJob]) error {
		received([]int{job.Args.ID - idBase})
		return nil
	}))
	client := must(river.NewClient(jobs.workers, &river.Config{
		FetchCooldown:     river.FetchCooldownMin,
		FetchPollInterval: pollInterval,
		Logger:            riverLogger(),
		Queues:            map[string]river.QueueConfig{river.QueueDefault: {MaxWorkers: *workers * perCall}},
		Workers:           handlers,
	}))
	events, _ := client.SubscribeConfig(&river.SubscribeConfig{ChanSize: riverEvents, Kinds: []river.EventKind{river.EventKindJobCompleted}})
	var group sync.WaitGroup
	group.Go(func() {
		for event := range events {
			acknowledged([]int{idOf(event.Job.EncodedArgs)})
		}
	})
	check(client.Start(context.Background()))
	// Stopping writes the pending completions without waiting for River's timer, and closes the channel.
	return func() {
		check(client.Stop(context.Background()))
		group.Wait()
	}
}
