package kfake

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// SetGroupConfigs returns when the server reports the configurations. Apache Kafka applies them after it responds.
func (c *Cluster) SetGroupConfigs(group string, configs map[string]string) {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	resource := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: group}
	for name, value := range configs {
		resource.Configs = append(resource.Configs, kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: name, Value: &value})
	}
	request := kmsg.NewPtrIncrementalAlterConfigsRequest()
	request.Resources = append(request.Resources, resource)
	response, err := request.RequestWith(ctx, c.client)
	if err == nil {
		err = kerr.ErrorForCode(response.Resources[0].ErrorCode)
	}
	if err != nil {
		panic(err)
	}
	for !c.hasGroupConfigs(ctx, group, configs) {
		time.Sleep(20 * time.Millisecond)
	}
}

func (c *Cluster) hasGroupConfigs(ctx context.Context, group string, configs map[string]string) bool {
	request := kmsg.NewPtrDescribeConfigsRequest()
	request.Resources = []kmsg.DescribeConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: group}}
	response, err := request.RequestWith(ctx, c.client)
	if err != nil {
		panic(err)
	}
	matches := 0
	for _, config := range response.Resources[0].Configs {
		if value, ok := configs[config.Name]; ok && config.Value != nil && *config.Value == value {
			matches++
		}
	}
	return matches == len(configs)
}

// WaitGroupInfo waits until the description of a share group satisfies the condition. A missing group is nil.
func (c *Cluster) WaitGroupInfo(ctx context.Context, group string, condition func(*GroupInfo) bool) (*GroupInfo, error) {
	for {
		info := c.describeShareGroup(ctx, group)
		if condition(info) {
			return info, nil
		}
		select {
		case <-ctx.Done():
			return info, ctx.Err()
		case <-time.After(50 * time.Millisecond):
		}
	}
}

func (c *Cluster) describeShareGroup(ctx context.Context, group string) *GroupInfo {
	request := kmsg.NewPtrShareGroupDescribeRequest()
	request.GroupIDs = []string{group}
	response, err := request.RequestWith(ctx, c.client)
	if err != nil || response.Groups[0].ErrorCode != 0 {
		return nil
	}
	info := &GroupInfo{Epoch: response.Groups[0].GroupEpoch}
	for _, member := range response.Groups[0].Members {
		info.Members = append(info.Members, GroupMember{MemberID: member.MemberID, SubscribedTopics: member.SubscribedTopicNames})
	}
	return info
}

// TopicInfo identifies a topic.
type TopicInfo struct{ TopicID [16]byte }

// TopicInfo panics if the server does not respond.
func (c *Cluster) TopicInfo(topic string) TopicInfo {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	topics, err := c.admin.ListTopics(ctx, topic)
	if err != nil {
		panic(err)
	}
	return TopicInfo{topics[topic].ID}
}
