package main

import (
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// The default of the Java client.
const fetchMaxWait = 500 * time.Millisecond

// A kafkaWorker is a share consumer, or an ordinary consumer for which acknowledging does nothing.
type kafkaWorker struct{ client *kgo.Client }

func shareGroup() string {
	return "share-" + *topic
}

func newShareWorker(int) worker {
	return kafkaWorker{must(kgo.NewClient(
		kgo.SeedBrokers(*bootstrap),
		kgo.ConsumeTopics(*topic),
		kgo.FetchMaxWait(fetchMaxWait),
		kgo.ShareGroup(shareGroup()),
		kgo.ShareMaxRecords(batchRecords),
		kgo.ShareAckCallback(func(_ *kgo.Client, results kgo.ShareAckResults) { check(results.Error()) }),
		// Closing a paused worker's connection would release the records that it has prefetched.
		kgo.ConnIdleTimeout(waitTimeout),
	))}
}

func newConsumer(index int) worker {
	assigned := map[int32]kgo.Offset{}
	for partition := index; partition < *partitions; partition += *workers {
		assigned[int32(partition)] = kgo.NewOffset().AtStart()
	}
	return kafkaWorker{must(kgo.NewClient(
		kgo.SeedBrokers(*bootstrap),
		kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{*topic: assigned}),
		kgo.FetchMaxWait(fetchMaxWait),
	))}
}

func (worker kafkaWorker) work(running context.Context, _ int, handle func(ids []int)) {
	fetches := worker.client.PollFetches(running)
	fetches.EachError(func(_ string, _ int32, err error) {
		if !errors.Is(err, running.Err()) {
			check(err)
		}
	})
	ids := make([]int, 0, fetches.NumRecords())
	fetches.EachRecord(func(record *kgo.Record) { ids = append(ids, idOf(record.Value)) })
	handle(ids)
	worker.client.MarkAcks(kgo.AckAccept)
}

func (worker kafkaWorker) flush() {
	check(worker.client.FlushAcks(context.Background()))
}

// configureShareGroup selects the longest lock that servers allow by default, because paused workers hold records.
func configureShareGroup() {
	client := must(kgo.NewClient(kgo.SeedBrokers(*bootstrap)))
	defer client.Close()
	request := kmsg.NewPtrIncrementalAlterConfigsRequest()
	request.Resources = []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeGroupConfig,
		ResourceName: shareGroup(),
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{
			{Name: "share.auto.offset.reset", Value: kmsg.StringPtr("earliest")},
			{Name: "share.record.lock.duration.ms", Value: kmsg.StringPtr("60000")},
		},
	}}
	check(kerr.ErrorForCode(must(request.RequestWith(context.Background(), client)).Resources[0].ErrorCode))
}

// isStable reports whether every worker has received its part of an assignment that covers the topic.
func isStable(client *kgo.Client) bool {
	request := kmsg.NewPtrShareGroupDescribeRequest()
	request.GroupIDs = []string{shareGroup()}
	response, err := request.RequestWith(context.Background(), client)
	if err != nil || len(response.Groups) != 1 || len(response.Groups[0].Members) != *workers {
		return false
	}
	group, assigned := response.Groups[0], map[int32]bool{}
	for _, member := range group.Members {
		if member.MemberEpoch != group.GroupEpoch || len(member.Assignment.TopicPartitions) == 0 {
			return false
		}
		for _, partition := range member.Assignment.TopicPartitions[0].Partitions {
			assigned[partition] = true
		}
	}
	return len(assigned) == *partitions
}
