package main

import (
	"context"
	"encoding/binary"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

const recordBytes = 100

// produce sends records that contain their send time, until the returned function is called.
func produce(bootstrap, topic string, partitions, rate int, events *eventLog) (stop func()) {
	client := must(kgo.NewClient(
		kgo.SeedBrokers(bootstrap),
		kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProducerBatchCompression(kgo.NoCompression()),
	))
	// In numeric order, a member with adjacent partitions would receive its records in bursts.
	order := rand.New(rand.NewPCG(0, 0)).Perm(partitions)
	running, cancel := context.WithCancel(context.Background())
	var sender sync.WaitGroup
	sender.Go(func() {
		start := now()
		for count := 0; running.Err() == nil; count++ {
			// The scheduled time counts as the send time, so a stalled producer cannot hide latency.
			sent := start + time.Duration(count)*time.Second/time.Duration(rate)
			time.Sleep(sent - now())
			value := make([]byte, recordBytes)
			binary.BigEndian.PutUint64(value, uint64(sent))
			events.produced(sent)
			record := &kgo.Record{Topic: topic, Partition: int32(order[count%partitions]), Value: value}
			client.Produce(context.Background(), record, func(_ *kgo.Record, err error) { check(err) })
		}
	})
	return func() {
		cancel()
		sender.Wait()
	}
}

func sendTime(record *kgo.Record) time.Duration {
	return time.Duration(binary.BigEndian.Uint64(record.Value))
}
