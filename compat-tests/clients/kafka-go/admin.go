package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/segmentio/kafka-go"

	records "pgqueue-gateway/compat-tests/clients/go-records"
)

func admin(bootstrap string) (func(records.Question) (any, error), error) {
	// It answers from what it knows of the topics, for six seconds.
	transport := &kafka.Transport{MetadataTTL: 200 * time.Millisecond}
	client := &kafka.Client{Addr: kafka.TCP(bootstrap), Transport: transport}
	return func(question records.Question) (any, error) {
		result, err := operations.Do(client, question)
		if refused := kafka.Error(0); errors.As(err, &refused) {
			code := int16(refused)
			return nil, records.Refused{Code: &code}
		}
		return result, err
	}, nil
}

// Without list_offsets: ListOffsets says 0 of every first offset.
var operations = records.Operations[*kafka.Client]{
	"describe_cluster": func(ctx context.Context, client *kafka.Client, _ records.Question) (any, error) {
		metadata, err := client.Metadata(ctx, &kafka.MetadataRequest{Topics: []string{}})
		if err != nil {
			return nil, err
		}
		var addresses []string
		for _, broker := range metadata.Brokers {
			addresses = append(addresses, fmt.Sprintf("%s:%d", broker.Host, broker.Port))
		}
		return addresses, nil
	},
	"create_topic": func(ctx context.Context, client *kafka.Client, q records.Question) (any, error) {
		topic := kafka.TopicConfig{Topic: q.Topic, NumPartitions: int(q.Partitions), ReplicationFactor: 1}
		for name, value := range q.Configs {
			topic.ConfigEntries = append(topic.ConfigEntries, kafka.ConfigEntry{ConfigName: name, ConfigValue: value})
		}
		answer, err := client.CreateTopics(ctx, &kafka.CreateTopicsRequest{Topics: []kafka.TopicConfig{topic}})
		if err != nil {
			return nil, err
		}
		return nil, answer.Errors[q.Topic]
	},
	"delete_topic": func(ctx context.Context, client *kafka.Client, q records.Question) (any, error) {
		answer, err := client.DeleteTopics(ctx, &kafka.DeleteTopicsRequest{Topics: []string{q.Topic}})
		if err != nil {
			return nil, err
		}
		return nil, answer.Errors[q.Topic]
	},
	"list_topics": func(ctx context.Context, client *kafka.Client, _ records.Question) (any, error) {
		metadata, err := client.Metadata(ctx, &kafka.MetadataRequest{})
		if err != nil {
			return nil, err
		}
		var names []string
		for _, topic := range metadata.Topics {
			names = append(names, topic.Name)
		}
		return names, nil
	},
	"describe_topic": func(ctx context.Context, client *kafka.Client, q records.Question) (any, error) {
		metadata, err := client.Metadata(ctx, &kafka.MetadataRequest{Topics: []string{q.Topic}})
		if err != nil {
			return nil, err
		}
		return len(metadata.Topics[0].Partitions), metadata.Topics[0].Error
	},
	"create_partitions": func(ctx context.Context, client *kafka.Client, q records.Question) (any, error) {
		topics := []kafka.TopicPartitionsConfig{{Name: q.Topic, Count: q.Partitions}}
		answer, err := client.CreatePartitions(ctx, &kafka.CreatePartitionsRequest{Topics: topics})
		if err != nil {
			return nil, err
		}
		return nil, answer.Errors[q.Topic]
	},
	"describe_configs": func(ctx context.Context, client *kafka.Client, q records.Question) (any, error) {
		resource := kafka.DescribeConfigRequestResource{
			ResourceType: kafka.ResourceTypeTopic, ResourceName: q.Topic, ConfigNames: q.Names,
		}
		answer, err := client.DescribeConfigs(ctx, &kafka.DescribeConfigsRequest{
			Resources: []kafka.DescribeConfigRequestResource{resource},
		})
		if err != nil {
			return nil, err
		}
		values := make(map[string]string)
		for _, config := range answer.Resources[0].ConfigEntries {
			values[config.ConfigName] = config.ConfigValue
		}
		return values, answer.Resources[0].Error
	},
	"alter_configs": func(ctx context.Context, client *kafka.Client, q records.Question) (any, error) {
		resource := kafka.AlterConfigRequestResource{ResourceType: kafka.ResourceTypeTopic, ResourceName: q.Topic}
		for name, value := range q.Configs {
			resource.Configs = append(resource.Configs, kafka.AlterConfigRequestConfig{Name: name, Value: value})
		}
		answer, err := client.AlterConfigs(ctx, &kafka.AlterConfigsRequest{
			Resources: []kafka.AlterConfigRequestResource{resource},
		})
		if err != nil {
			return nil, err
		}
		return nil, answer.Errors[kafka.AlterConfigsResponseResource{Type: int8(kafka.ResourceTypeTopic), Name: q.Topic}]
	},
	"incremental_alter_configs": func(ctx context.Context, client *kafka.Client, q records.Question) (any, error) {
		resource := kafka.IncrementalAlterConfigsRequestResource{
			ResourceType: kafka.ResourceTypeTopic, ResourceName: q.Topic,
		}
		for name, value := range q.Set {
			resource.Configs = append(resource.Configs, kafka.IncrementalAlterConfigsRequestConfig{
				Name: name, Value: value.(string), ConfigOperation: kafka.ConfigOperationSet,
			})
		}
		for _, name := range q.Delete {
			resource.Configs = append(resource.Configs, kafka.IncrementalAlterConfigsRequestConfig{
				Name: name, ConfigOperation: kafka.ConfigOperationDelete,
			})
		}
		answer, err := client.IncrementalAlterConfigs(ctx, &kafka.IncrementalAlterConfigsRequest{
			Resources: []kafka.IncrementalAlterConfigsRequestResource{resource},
		})
		if err != nil {
			return nil, err
		}
		return nil, answer.Resources[0].Error
	},
	"list_groups": func(ctx context.Context, client *kafka.Client, _ records.Question) (any, error) {
		answer, err := client.ListGroups(ctx, &kafka.ListGroupsRequest{})
		if err != nil {
			return nil, err
		}
		var names []string
		for _, group := range answer.Groups {
			names = append(names, group.GroupID)
		}
		return names, answer.Error
	},
	"describe_group": func(ctx context.Context, client *kafka.Client, q records.Question) (any, error) {
		answer, err := client.DescribeGroups(ctx, &kafka.DescribeGroupsRequest{GroupIDs: []string{q.Group}})
		if err != nil {
			return nil, err
		}
		group := answer.Groups[0]
		return map[string]any{"state": group.GroupState, "members": len(group.Members)}, group.Error
	},
	"delete_group": func(ctx context.Context, client *kafka.Client, q records.Question) (any, error) {
		answer, err := client.DeleteGroups(ctx, &kafka.DeleteGroupsRequest{GroupIDs: []string{q.Group}})
		if err != nil {
			return nil, err
		}
		return nil, answer.Errors[q.Group]
	},
	"list_group_offsets": func(ctx context.Context, client *kafka.Client, q records.Question) (any, error) {
		answer, err := client.OffsetFetch(ctx, &kafka.OffsetFetchRequest{GroupID: q.Group, Topics: topicPartition(q)})
		if err != nil {
			return nil, err
		}
		partition := answer.Topics[q.Topic][0]
		if partition.CommittedOffset < 0 {
			return nil, cmp.Or(answer.Error, partition.Error)
		}
		return partition.CommittedOffset, cmp.Or(answer.Error, partition.Error)
	},
	"alter_group_offsets": func(ctx context.Context, client *kafka.Client, q records.Question) (any, error) {
		answer, err := client.OffsetCommit(ctx, &kafka.OffsetCommitRequest{
			GroupID:      q.Group,
			GenerationID: -1,
			Topics:       map[string][]kafka.OffsetCommit{q.Topic: {{Partition: int(q.Partition), Offset: q.Offset}}},
		})
		if err != nil {
			return nil, err
		}
		return nil, answer.Topics[q.Topic][0].Error
	},
	"delete_group_offsets": func(ctx context.Context, client *kafka.Client, q records.Question) (any, error) {
		answer, err := client.OffsetDelete(ctx, &kafka.OffsetDeleteRequest{GroupID: q.Group, Topics: topicPartition(q)})
		if err != nil || answer.Error != nil {
			return nil, cmp.Or(err, answer.Error)
		}
		return nil, answer.Topics[q.Topic][0].Error
	},
	"elect_leaders": func(ctx context.Context, client *kafka.Client, q records.Question) (any, error) {
		answer, err := client.ElectLeaders(ctx, &kafka.ElectLeadersRequest{
			Topic: q.Topic, Partitions: []int{int(q.Partition)}, Timeout: time.Minute,
		})
		if err != nil || answer.Error != nil {
			return nil, cmp.Or(err, answer.Error)
		}
		return nil, answer.PartitionResults[0].Error
	},
	"describe_client_quotas": func(ctx context.Context, client *kafka.Client, q records.Question) (any, error) {
		answer, err := client.DescribeClientQuotas(ctx, &kafka.DescribeClientQuotasRequest{
			Components: []kafka.DescribeClientQuotasRequestComponent{{EntityType: "client-id", Match: q.ClientID}},
			Strict:     true,
		})
		if err != nil {
			return nil, err
		}
		values := make(map[string]float64)
		for _, entry := range answer.Entries {
			for _, value := range entry.Values {
				values[value.Key] = value.Value
			}
		}
		return values, answer.Error
	},
	"alter_client_quotas": func(ctx context.Context, client *kafka.Client, q records.Question) (any, error) {
		entry := kafka.AlterClientQuotaEntry{
			Entities: []kafka.AlterClientQuotaEntity{{EntityType: "client-id", EntityName: q.ClientID}},
		}
		for name, value := range q.Set {
			entry.Ops = append(entry.Ops, kafka.AlterClientQuotaOps{Key: name, Value: value.(float64)})
		}
		for _, name := range q.Delete {
			entry.Ops = append(entry.Ops, kafka.AlterClientQuotaOps{Key: name, Remove: true})
		}
		answer, err := client.AlterClientQuotas(ctx, &kafka.AlterClientQuotasRequest{
			Entries: []kafka.AlterClientQuotaEntry{entry},
		})
		if err != nil {
			return nil, err
		}
		return nil, answer.Entries[0].Error
	},
	"describe_user_scram_credentials": func(ctx context.Context, client *kafka.Client, q records.Question) (any, error) {
		answer, err := client.DescribeUserScramCredentials(ctx, &kafka.DescribeUserScramCredentialsRequest{
			Users: []kafka.UserScramCredentialsUser{{Name: q.User}},
		})
		if err != nil || answer.Error != nil {
			return nil, cmp.Or(err, answer.Error)
		}
		return answer.Results[0].CredentialInfos, answer.Results[0].Error
	},
}

func topicPartition(q records.Question) map[string][]int {
	return map[string][]int{q.Topic: {int(q.Partition)}}
}
