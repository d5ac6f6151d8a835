package main

import (
	"context"
	"log"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
)

// How long a worker waits after an empty call while jobs arrive.
const pollInterval = 10 * time.Millisecond

// A jobSystem has the producers and the workers of a job queue.
type jobSystem interface {
	// enqueue adds the jobs from first to end-1 in one transaction.
	enqueue(first, end int)
	// start runs the workers. They call acknowledged after the commit, at the latest before stop returns.
	start(perCall int, received, acknowledged func(ids []int)) (stop func())
}

// sqlJobs is a jobSystem whose statements take the queue's name and one payload or an array.
type sqlJobs struct {
	producers               *pgxpool.Pool
	workers                 []worker
	enqueueOne, enqueueMany string
}

func newJobSystem(kind string, workers []worker) jobSystem {
	switch kind {
	case "river":
		return newRiver()
	case "pgmq":
		return sqlJobs{connectPool(*producers), workers, "SELECT pgmq.send($1, $2::text::jsonb)",
			"SELECT pgmq.send_batch($1, $2::text[]::jsonb[])"}
	default:
		return sqlJobs{connectPool(*producers), workers, "SELECT queue.metadata_queue_enqueue($1, $2::text::jsonb)",
			"SELECT id FROM queue.metadata_queue_enqueue_many($1, $2::text[]::jsonb[])"}
	}
}

func connectPool(size int) *pgxpool.Pool {
	config := must(pgxpool.ParseConfig(*database))
	config.MaxConns = int32(size)
	return must(pgxpool.NewWithConfig(context.Background(), config))
}

func (jobs sqlJobs) enqueue(first, end int) {
	if end-first == 1 {
		must(jobs.producers.Exec(context.Background(), jobs.enqueueOne, *topic, string(payload(first))))
	} else {
		must(jobs.producers.Exec(context.Background(), jobs.enqueueMany, *topic, payloads(first, end)))
	}
}

func (jobs sqlJobs) start(perCall int, received, acknowledged func(ids []int)) (stop func()) {
	running, cancel := context.WithCancel(context.Background())
	var group sync.WaitGroup
	for _, worker := range jobs.workers {
		group.Go(func() {
			for running.Err() == nil {
				var taken []int
				worker.work(running, perCall, func(ids []int) {
					taken = ids
					received(ids)
				})
				acknowledged(taken)
				if len(taken) == 0 {
					time.Sleep(pollInterval)
				}
			}
		})
	}
	return func() {
		cancel()
		group.Wait()
	}
}

// path enqueues count jobs while the workers work, at rate jobs per second or, with 0, as fast as possible.
func path(producer *producer, pool *pool, count, perCall, rate int) result {
	// Index 0 is an unmeasured job. It shows that the system is working again after its pause.
	base := producer.count
	producer.count += 1 + count
	enqueuedAt, receivedAt, acknowledgedAt := make([]time.Time, 1+count), make([]time.Time, 1+count), make([]time.Time, 1+count)
	stamp := func(times []time.Time, ids []int) {
		now := time.Now()
		for _, id := range ids {
			times[id-base] = now
		}
	}
	var received atomic.Int64
	waitUntilReceived := func(jobs int) {
		for deadline := time.Now().Add(waitTimeout); received.Load() < int64(jobs); time.Sleep(time.Millisecond) {
			if time.Now().After(deadline) {
				log.Fatalf("received only %d of %d jobs", received.Load(), jobs)
			}
		}
	}
	stop := pool.jobs.start(perCall, func(ids []int) {
		stamp(receivedAt, ids)
		pool.record(ids)
		received.Add(int64(len(ids)))
	}, func(ids []int) { stamp(acknowledgedAt, ids) })
	pool.jobs.enqueue(base, base+1)
	waitUntilReceived(1)

	start := time.Now()
	var group sync.WaitGroup
	for index := range *producers {
		group.Go(func() {
			for first := 1 + index*perCall; first <= count; first += *producers * perCall {
				if rate > 0 {
					time.Sleep(time.Until(start.Add(time.Duration(first) * time.Second / time.Duration(rate))))
				}
				end, now := min(first+perCall, 1+count), time.Now()
				for job := first; job < end; job++ {
					enqueuedAt[job] = now
				}
				pool.jobs.enqueue(base+first, base+end)
			}
		})
	}
	group.Wait()
	waitUntilReceived(1 + count)
	stop()
	if job := slices.IndexFunc(acknowledgedAt, time.Time.IsZero); job >= 0 {
		log.Fatalf("job %d was not acknowledged", base+job)
	}
	return result{
		"records":       float64(count),
		"records_per_s": float64(count) / slices.MaxFunc(acknowledgedAt, time.Time.Compare).Sub(start).Seconds(),
		"start_p50_ms":  medianMilliseconds(enqueuedAt[1:], receivedAt[1:]),
		"ack_p50_ms":    medianMilliseconds(enqueuedAt[1:], acknowledgedAt[1:]),
	}
}

func medianMilliseconds(starts, ends []time.Time) float64 {
	milliseconds := make([]float64, len(starts))
	for index, start := range starts {
		milliseconds[index] = ends[index].Sub(start).Seconds() * 1000
	}
	slices.Sort(milliseconds)
	return milliseconds[len(milliseconds)/2]
}
