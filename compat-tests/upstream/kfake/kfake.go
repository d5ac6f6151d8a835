// Package kfake stands in the place of franz-go's own broker: the tests that it has from Apache Kafka get the server that
// KAFKA_SEEDS names, through a proxy that lets them observe and intercept requests.
package kfake

import (
	"context"
	"os"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

const patience = 20 * time.Second

// Cluster is the server, and topics on it.
type Cluster struct {
	*proxy
	client *kgo.Client
	admin  *kadm.Client
}

// Opt is an option of a cluster; SeedTopics alone has an effect.
type Opt func(map[string]int32)

// SeedTopics makes topics.
func SeedTopics(partitions int32, names ...string) Opt {
	return func(topics map[string]int32) {
		for _, name := range names {
			topics[name] = partitions
		}
	}
}

// NumBrokers has no effect.
func NumBrokers(int) Opt { return func(map[string]int32) {} }

// BrokerConfigs has no effect: suites.py starts the server with the equivalent options.
func BrokerConfigs(map[string]string) Opt { return func(map[string]int32) {} }

// NewCluster makes the topics anew: some tests share a name, and each is to find nothing.
func NewCluster(opts ...Opt) (*Cluster, error) {
	topics := make(map[string]int32)
	for _, opt := range opts {
		opt(topics)
	}
	seeds := strings.Split(os.Getenv("KAFKA_SEEDS"), ",")
	client, err := kgo.NewClient(kgo.SeedBrokers(seeds...), kgo.MetadataMinAge(50*time.Millisecond))
	if err != nil {
		return nil, err
	}
	cluster := &Cluster{client: client, admin: kadm.NewClient(client)}
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	groups, err := cluster.admin.ListGroups(ctx)
	if err != nil {
		return nil, err
	}
	if _, err := cluster.admin.DeleteGroups(ctx, groups.Groups()...); err != nil {
		return nil, err
	}
	for name, partitions := range topics {
		// Mostly it is not there.
		if _, err := cluster.admin.DeleteTopics(ctx, name); err != nil {
			return nil, err
		}
		if _, err := cluster.admin.CreateTopic(ctx, partitions, 1, nil, name); err != nil {
			return nil, err
		}
		if err := cluster.awaitTopic(ctx, name); err != nil {
			return nil, err
		}
	}
	cluster.proxy, err = startProxy(seeds[0])
	return cluster, err
}

// awaitTopic waits until every partition serves requests. Apache Kafka responds to CreateTopics before they do.
func (c *Cluster) awaitTopic(ctx context.Context, topic string) error {
	for {
		if offsets, err := c.admin.ListEndOffsets(ctx, topic); err == nil && offsets.Error() == nil {
			return nil
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(50 * time.Millisecond):
		}
	}
}

// ListenAddrs returns the proxy's address.
func (c *Cluster) ListenAddrs() []string { return []string{c.listener.Addr().String()} }

// Close leaves the server as it is.
func (c *Cluster) Close() {
	c.admin.Close()
	c.listener.Close()
}

// GroupCommit is a committed offset.
type GroupCommit struct {
	Offset      int64
	LeaderEpoch int32
	Metadata    string
}

// GroupMember is a member of a stable group.
type GroupMember struct {
	MemberID         string
	SubscribedTopics []string
	assigned         int
}

// NumAssigned returns the number of partitions that the member owns.
func (m GroupMember) NumAssigned() int { return m.assigned }

// GroupInfo holds a group's committed offsets, by topic and partition, or its members.
type GroupInfo struct {
	Commits map[string]map[int32]GroupCommit
	Members []GroupMember
	Epoch   int32
}

// NumAssigned returns the number of partitions that all members own.
func (g *GroupInfo) NumAssigned() (total int) {
	for _, member := range g.Members {
		total += member.assigned
	}
	return total
}

// GroupInfo is nil for a group that has committed nothing.
func (c *Cluster) GroupInfo(group string) *GroupInfo {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	offsets, err := c.admin.FetchOffsets(ctx, group)
	if err != nil || len(offsets) == 0 {
		return nil
	}
	commits := make(map[string]map[int32]GroupCommit)
	offsets.Each(func(offset kadm.OffsetResponse) {
		if commits[offset.Topic] == nil {
			commits[offset.Topic] = make(map[int32]GroupCommit)
		}
		commits[offset.Topic][offset.Partition] = GroupCommit{offset.At, offset.LeaderEpoch, offset.Metadata}
	})
	return &GroupInfo{Commits: commits}
}

// WaitGroupStable waits until the group has so many members and nothing to settle.
func (c *Cluster) WaitGroupStable(ctx context.Context, group string, members int) (*GroupInfo, error) {
	for {
		if found, stable := c.describe(ctx, group); stable && len(found) == members {
			return &GroupInfo{Members: found}, nil
		}
		select {
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-time.After(50 * time.Millisecond):
		}
	}
}

// describe returns the members of a consumer or classic group, and whether the group is stable.
func (c *Cluster) describe(ctx context.Context, group string) (members []GroupMember, stable bool) {
	if described, err := c.admin.DescribeConsumerGroups(ctx, group); err == nil && described[group].Err == nil {
		for _, member := range described[group].Members {
			assigned := 0
			member.Assignment.Each(func(string, int32) { assigned++ })
			members = append(members, GroupMember{MemberID: member.MemberID, assigned: assigned})
		}
		return members, described[group].State == "Stable"
	}
	described, err := c.admin.DescribeGroups(ctx, group)
	for _, member := range described[group].Members {
		assigned := 0
		if assignment, ok := member.Assigned.AsConsumer(); ok {
			for _, topic := range assignment.Topics {
				assigned += len(topic.Partitions)
			}
		}
		members = append(members, GroupMember{MemberID: member.MemberID, assigned: assigned})
	}
	return members, err == nil && described[group].State == "Stable"
}
