package main

import (
	"context"
	"encoding/binary"
	"log"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// Longer latencies count as this.
const maxMilliseconds = 10_000

// The number of received records by their latency, in whole milliseconds.
type groupReport map[int]int64

// A group has one member, which reads both topics and fails if it misses an offset.
type group struct {
	assigned chan struct{}

	mutex     sync.Mutex
	latencies [maxMilliseconds + 1]int64
}

func newGroup(name string) *group {
	group := &group{assigned: make(chan struct{})}
	announce := sync.OnceFunc(func() { close(group.assigned) })
	client, err := kgo.NewClient(
		kgo.SeedBrokers(*bootstrap),
		kgo.ConsumerGroup(*expiring+"-"+name),
		kgo.ConsumeTopics(*expiring, *permanent),
		kgo.FetchMaxWait(500*time.Millisecond),
		kgo.OnPartitionsAssigned(func(context.Context, *kgo.Client, map[string][]int32) { announce() }),
	)
	check(err)
	go group.consume(client)
	return group
}

func (group *group) consume(client *kgo.Client) {
	type topicPartition struct {
		topic     string
		partition int32
	}
	next := map[topicPartition]int64{}
	for {
		fetches := client.PollFetches(context.Background())
		check(fetches.Err())
		now := time.Now().UnixMicro()
		group.mutex.Lock()
		fetches.EachPartition(func(fetched kgo.FetchTopicPartition) {
			key := topicPartition{fetched.Topic, fetched.Partition}
			offset := next[key]
			for _, record := range fetched.Records {
				if record.Offset != offset {
					log.Fatalf("%v: received offset %d instead of %d", key, record.Offset, offset)
				}
				offset++
				milliseconds := (now - int64(binary.BigEndian.Uint64(record.Value))) / 1000
				group.latencies[min(max(milliseconds, 0), maxMilliseconds)]++
			}
			next[key] = offset
		})
		group.mutex.Unlock()
	}
}

func (group *group) takeReport() groupReport {
	group.mutex.Lock()
	defer group.mutex.Unlock()
	report := groupReport{}
	for milliseconds, records := range group.latencies {
		if records > 0 {
			report[milliseconds] = records
		}
	}
	clear(group.latencies[:])
	return report
}
