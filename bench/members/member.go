package main

import (
	"context"
	"log"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// member is a franz-go client with its own connections.
type member struct {
	id        int
	topic     string
	events    *eventLog
	client    *kgo.Client
	owned     atomic.Int64
	hasRecord atomic.Bool
}

func startMember(id int, bootstrap, topic string, events *eventLog) *member {
	m := &member{id: id, topic: topic, events: events}
	events.add(event{Kind: "started", Member: id})
	m.client = must(kgo.NewClient(
		kgo.SeedBrokers(bootstrap),
		kgo.ConsumerGroup(topic),
		kgo.ConsumeTopics(topic),
		kgo.ServerSideBalancer(),
		kgo.WithHooks(m),
		kgo.AdjustFetchOffsetsFn(rewindOneRecord),
		kgo.OnPartitionsAssigned(func(_ context.Context, _ *kgo.Client, topics map[string][]int32) {
			m.changed("assigned", 1, topics)
		}),
		kgo.OnPartitionsRevoked(func(ctx context.Context, client *kgo.Client, topics map[string][]int32) {
			m.changed("revoked", -1, topics)
			// This callback replaces the default one, which commits. After a failed commit, records are only repeated.
			if err := client.CommitUncommittedOffsets(ctx); err != nil {
				log.Printf("member %d cannot commit: %v", id, err)
			}
		}),
		kgo.OnPartitionsLost(func(_ context.Context, _ *kgo.Client, topics map[string][]int32) {
			m.changed("lost", -1, topics)
		}),
	))
	go m.poll()
	return m
}

// OnBrokerWrite implements kgo.HookBrokerWrite.
func (m *member) OnBrokerWrite(_ kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, _ error) {
	if key == kmsg.ConsumerGroupHeartbeat.Int16() {
		m.events.add(event{Kind: "heartbeat", Member: m.id})
	}
}

func (m *member) changed(kind string, sign int, topics map[string][]int32) {
	if partitions := topics[m.topic]; len(partitions) > 0 {
		m.events.add(event{Kind: kind, Member: m.id, Partitions: partitions})
		m.owned.Add(int64(sign * len(partitions)))
	}
}

func (m *member) poll() {
	for {
		fetches := m.client.PollFetches(context.Background())
		if fetches.IsClientClosed() {
			return
		}
		check(fetches.Err())
		fetches.EachRecord(func(record *kgo.Record) {
			if !m.hasRecord.Swap(true) {
				m.events.add(event{Kind: "first-record", Member: m.id})
			}
			m.events.received(m.id, sendTime(record))
		})
	}
}

// rewindOneRecord ensures that a newly assigned partition has a record to fetch, so that the time to the first record
// does not include a wait for the producer.
func rewindOneRecord(_ context.Context, topics map[string]map[int32]kgo.Offset) (map[string]map[int32]kgo.Offset, error) {
	for _, partitions := range topics {
		for partition, offset := range partitions {
			if committed := offset.EpochOffset().Offset; committed > 0 {
				partitions[partition] = offset.At(committed - 1)
			}
		}
	}
	return topics, nil
}
