package main

import (
	"context"
	"log"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

type group struct {
	bootstrap  string
	topic      string
	partitions int
	events     *eventLog
	admin      *kgo.Client
	members    []*member
	nextID     int
}

func newGroup(bootstrap, topic string, partitions int, events *eventLog) *group {
	admin := must(kgo.NewClient(kgo.SeedBrokers(bootstrap)))
	return &group{bootstrap: bootstrap, topic: topic, partitions: partitions, events: events, admin: admin}
}

func (g *group) start() {
	g.members = append(g.members, startMember(g.nextID, g.bootstrap, g.topic, g.events))
	g.nextID++
}

func (g *group) newest() *member {
	return g.members[len(g.members)-1]
}

func (g *group) stop() {
	g.newest().client.Close()
	g.members = g.members[:len(g.members)-1]
}

// isStable uses ConsumerGroupDescribe, which fails if the client has fallen back to the classic protocol.
func (g *group) isStable() bool {
	owned := 0
	for _, member := range g.members {
		count := int(member.owned.Load())
		if count == 0 {
			return false
		}
		owned += count
	}
	if owned != g.partitions {
		return false
	}
	request := kmsg.NewPtrConsumerGroupDescribeRequest()
	request.Groups = []string{g.topic}
	described := must(request.RequestWith(context.Background(), g.admin)).Groups[0]
	if err := kerr.ErrorForCode(described.ErrorCode); err != nil {
		log.Fatalf("ConsumerGroupDescribe failed: %v", err)
	}
	return described.State == "Stable" && len(described.Members) == len(g.members)
}
