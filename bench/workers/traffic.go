package main

import (
	"context"
	"log"
	"slices"
	"sync"
	"time"
)

const (
	// Lets the consumer finish its acknowledgment and wait again.
	pingPause = 10 * time.Millisecond
	// The size of a flow's batches, and of the SQL workers' calls during it.
	flowRecords = 10
	flowIdle    = 50 * time.Millisecond
)

// ping measures the time from the start of each produce call until a worker has the record.
func ping(producer *producer, pool *pool, count int) result {
	arrivals := make(chan time.Time, 1)
	running, stop := context.WithCancel(context.Background())
	wait := pool.start(running, batchRecords, 0, func(int) { arrivals <- time.Now() })
	var milliseconds []float64
	for range count {
		time.Sleep(pingPause)
		start := time.Now()
		producer.addBatch(1)
		producer.flush()
		select {
		case arrival := <-arrivals:
			milliseconds = append(milliseconds, arrival.Sub(start).Seconds()*1000)
		case <-time.After(waitTimeout):
			log.Fatal("timed out waiting for a record")
		}
	}
	stop()
	wait()
	slices.Sort(milliseconds)
	return result{"p50_ms": milliseconds[count/2], "p95_ms": milliseconds[count*95/100]}
}

// flow produces at a steady rate while all pools work. Its result is the rate of the slowest pool.
func flow(producer *producer, pools map[string]*pool, rate int) (stop func() result) {
	running, cancel := context.WithCancel(context.Background())
	start, first := time.Now(), producer.count
	var group sync.WaitGroup
	for _, pool := range pools {
		group.Go(pool.start(running, flowRecords, flowIdle, func(int) {}))
	}
	group.Go(func() {
		for running.Err() == nil {
			time.Sleep(time.Until(start.Add(time.Duration(producer.count-first) * time.Second / time.Duration(rate))))
			producer.addBatch(flowRecords)
			producer.flush()
		}
	})
	return func() result {
		cancel()
		seconds := time.Since(start).Seconds()
		group.Wait()
		received := producer.count
		for _, pool := range pools {
			received = min(received, pool.received)
		}
		return result{"flow_per_s": float64(received-first) / seconds}
	}
}
