package main

import (
	"context"
	"log"
	"sync"
	"time"
)

type worker interface {
	// work receives up to perCall records, passes their IDs to handle, and acknowledges them.
	work(running context.Context, perCall int, handle func(ids []int))
	// flush waits until the server has confirmed all acknowledgments.
	flush()
}

// A pool is the workers of one group. They work only during a command, so that several pools can take turns.
type pool struct {
	workers []worker
	jobs    jobSystem
	// The totals of take since the last call of average.
	taken, seconds float64

	mutex    sync.Mutex
	seen     []bool
	received int
	calls    int
}

func newPool(kind string) *pool {
	newWorker := map[string]func(index int) worker{
		"pgmq": newPgmqWorker, "sql": newSQLWorker, "share": newShareWorker, "consumer": newConsumer,
	}[kind]
	if kind == "share" {
		configureShareGroup()
	}
	pool := &pool{}
	if kind != "river" {
		for index := range *workers {
			pool.workers = append(pool.workers, newWorker(index))
		}
	}
	if *database != "" {
		pool.jobs = newJobSystem(kind, pool.workers)
	}
	return pool
}

// record returns the number of records that the pool has received.
func (pool *pool) record(ids []int) int {
	pool.mutex.Lock()
	defer pool.mutex.Unlock()
	if isKeyed() {
		checkOrder(ids, pool.seen)
	}
	for _, id := range ids {
		if id >= len(pool.seen) {
			pool.seen = append(pool.seen, make([]bool, id+1)...)
		}
		if pool.seen[id] {
			log.Fatalf("record %d was received twice", id)
		}
		pool.seen[id] = true
		if isCounted(id) {
			pool.received++
		}
	}
	pool.calls += min(len(ids), 1)
	return pool.received
}

// start runs the workers. They sleep for idle after an empty call, and report the pool's total after any other call.
func (pool *pool) start(running context.Context, perCall int, idle time.Duration, report func(received int)) (wait func()) {
	var group sync.WaitGroup
	for _, worker := range pool.workers {
		group.Go(func() {
			for running.Err() == nil {
				worker.work(running, perCall, func(ids []int) {
					if len(ids) == 0 {
						select {
						case <-time.After(idle):
						case <-running.Done():
						}
					} else {
						report(pool.record(ids))
					}
				})
			}
			worker.flush()
		})
	}
	return group.Wait
}

// take includes the calls in progress when the count is reached, and the confirmation of their acknowledgments.
func (pool *pool) take(count, perCall int) result {
	received, calls, start := pool.received, pool.calls, time.Now()
	running, stop := context.WithTimeout(context.Background(), waitTimeout)
	defer stop()
	var idle time.Duration
	if isKeyed() {
		// A worker that finds only busy keys would wait about this long for a notification.
		idle = 250 * time.Millisecond
	}
	pool.start(running, perCall, idle, func(total int) {
		if total >= received+count {
			stop()
		}
	})()
	seconds, records := time.Since(start).Seconds(), pool.received-received
	pool.taken, pool.seconds = pool.taken+float64(records), pool.seconds+seconds
	if records < count {
		log.Fatalf("received only %d of %d records", records, count)
	}
	return result{
		"records":          float64(records),
		"records_per_s":    float64(records) / seconds,
		"records_per_call": float64(records) / float64(pool.calls-calls),
	}
}

func (pool *pool) drain(produced int) {
	if remaining := produced/recordsPerCounted() - pool.received; remaining > 0 {
		pool.take(remaining, batchRecords)
	}
	for id := range produced {
		if isCounted(id) && (id >= len(pool.seen) || !pool.seen[id]) {
			log.Fatalf("record %d was not received", id)
		}
	}
}

func (pool *pool) average() result {
	rate := pool.taken / pool.seconds
	pool.taken, pool.seconds = 0, 0
	return result{"records_per_s": rate}
}
