package main

import (
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/IBM/sarama"

	records "pgqueue-gateway/compat-tests/clients/go-records"
)

func admin(bootstrap string) (func(records.Question) (any, error), error) {
	config := sarama.NewConfig()
	config.Version = sarama.MaxVersion
	// Whoever asks for the leader of a topic would make the topic.
	config.Metadata.AllowAutoTopicCreation = false
	client, err := sarama.NewClusterAdmin([]string{bootstrap}, config)
	if err != nil {
		return nil, err
	}
	return func(question records.Question) (any, error) {
		result, err := operations.Do(client, question)
		if refused := sarama.ErrNoError; errors.As(err, &refused) {
			if refused == sarama.ErrNoError {
				return result, nil
			}
			code := int16(refused)
			return nil, records.Refused{Code: &code}
		}
		return result, err
	}, nil
}

var operations = records.Operations[sarama.ClusterAdmin]{
	"describe_cluster": func(_ context.Context, admin sarama.ClusterAdmin, _ records.Question) (any, error) {
		var addresses []string
		brokers, _, err := admin.DescribeCluster()
		for _, broker := range brokers {
			addresses = append(addresses, broker.Addr())
		}
		return addresses, err
	},
	"create_topic": func(_ context.Context, admin sarama.ClusterAdmin, q records.Question) (any, error) {
		detail := sarama.TopicDetail{NumPartitions: q.Partitions, ReplicationFactor: 1, ConfigEntries: pointers(q.Configs)}
		return nil, admin.CreateTopic(q.Topic, &detail, false)
	},
	"delete_topic": func(_ context.Context, admin sarama.ClusterAdmin, q records.Question) (any, error) {
		return nil, admin.DeleteTopic(q.Topic)
	},
	"list_topics": func(_ context.Context, admin sarama.ClusterAdmin, _ records.Question) (any, error) {
		topics, err := admin.ListTopics()
		return slices.Collect(maps.Keys(topics)), err
	},
	"describe_topic": func(_ context.Context, admin sarama.ClusterAdmin, q records.Question) (any, error) {
		topics, err := admin.DescribeTopics([]string{q.Topic})
		if err != nil {
			return nil, err
		}
		return len(topics[0].Partitions), topics[0].Err
	},
	"create_partitions": func(_ context.Context, admin sarama.ClusterAdmin, q records.Question) (any, error) {
		return nil, admin.CreatePartitions(q.Topic, q.Partitions, nil, false)
	},
	"describe_configs": func(_ context.Context, admin sarama.ClusterAdmin, q records.Question) (any, error) {
		resource := sarama.ConfigResource{Type: sarama.TopicResource, Name: q.Topic, ConfigNames: q.Names}
		values := make(map[string]string)
		configs, err := admin.DescribeConfig(resource)
		for _, config := range configs {
			values[config.Name] = config.Value
		}
		return values, err
	},
	"alter_configs": func(_ context.Context, admin sarama.ClusterAdmin, q records.Question) (any, error) {
		return nil, admin.AlterConfig(sarama.TopicResource, q.Topic, pointers(q.Configs), false)
	},
	"incremental_alter_configs": func(_ context.Context, admin sarama.ClusterAdmin, q records.Question) (any, error) {
		entries := make(map[string]sarama.IncrementalAlterConfigsEntry)
		for name, value := range q.Set {
			text := value.(string)
			entries[name] = sarama.IncrementalAlterConfigsEntry{Operation: sarama.IncrementalAlterConfigsOperationSet, Value: &text}
		}
		for _, name := range q.Delete {
			entries[name] = sarama.IncrementalAlterConfigsEntry{Operation: sarama.IncrementalAlterConfigsOperationDelete}
		}
		return nil, admin.IncrementalAlterConfig(sarama.TopicResource, q.Topic, entries, false)
	},
	"list_offsets": func(_ context.Context, admin sarama.ClusterAdmin, q records.Question) (any, error) {
		return offset(admin, q, q.Timestamp())
	},
	"delete_records": func(_ context.Context, admin sarama.ClusterAdmin, q records.Question) (any, error) {
		if err := admin.DeleteRecords(q.Topic, map[int32]int64{q.Partition: q.Offset}); err != nil {
			return nil, err
		}
		// It keeps the server's answer to itself.
		return offset(admin, q, sarama.OffsetOldest)
	},
	"list_groups": func(_ context.Context, admin sarama.ClusterAdmin, _ records.Question) (any, error) {
		groups, err := admin.ListConsumerGroups()
		return slices.Collect(maps.Keys(groups)), err
	},
	"describe_group": func(_ context.Context, admin sarama.ClusterAdmin, q records.Question) (any, error) {
		groups, err := admin.DescribeConsumerGroups([]string{q.Group})
		if err != nil {
			return nil, err
		}
		return map[string]any{"state": groups[0].State, "members": len(groups[0].Members)}, groups[0].Err
	},
	"delete_group": func(_ context.Context, admin sarama.ClusterAdmin, q records.Question) (any, error) {
		return nil, admin.DeleteConsumerGroup(q.Group)
	},
	"list_group_offsets": func(_ context.Context, admin sarama.ClusterAdmin, q records.Question) (any, error) {
		committed, err := admin.ListConsumerGroupOffsets(q.Group, map[string][]int32{q.Topic: {q.Partition}})
		if err != nil {
			return nil, err
		}
		block := committed.GetBlock(q.Topic, q.Partition)
		if block == nil || block.Offset < 0 {
			return nil, committed.Err
		}
		return block.Offset, block.Err
	},
	"alter_group_offsets": func(_ context.Context, admin sarama.ClusterAdmin, q records.Question) (any, error) {
		offset := sarama.OffsetAndMetadata{Offset: q.Offset, LeaderEpoch: -1}
		asked := map[string]map[int32]sarama.OffsetAndMetadata{q.Topic: {q.Partition: offset}}
		answer, err := admin.AlterConsumerGroupOffsets(q.Group, asked, nil)
		if err != nil {
			return nil, err
		}
		return nil, answer.Errors[q.Topic][q.Partition]
	},
	"delete_group_offsets": func(_ context.Context, admin sarama.ClusterAdmin, q records.Question) (any, error) {
		return nil, admin.DeleteConsumerGroupOffset(q.Group, q.Topic, q.Partition)
	},
	"describe_log_dirs": func(_ context.Context, admin sarama.ClusterAdmin, q records.Question) (any, error) {
		brokers, _, err := admin.DescribeCluster()
		if err != nil {
			return nil, err
		}
		dirs, err := admin.DescribeLogDirs([]int32{brokers[0].ID()})
		var found []int32
		for _, dir := range dirs[brokers[0].ID()] {
			for _, topic := range dir.Topics {
				for _, partition := range topic.Partitions {
					if topic.Topic == q.Topic {
						found = append(found, partition.PartitionID)
					}
				}
			}
		}
		slices.Sort(found)
		return found, err
	},
	"elect_leaders": func(_ context.Context, admin sarama.ClusterAdmin, q records.Question) (any, error) {
		answer, err := admin.ElectLeaders(sarama.PreferredElection, map[string][]int32{q.Topic: {q.Partition}})
		if err != nil {
			return nil, err
		}
		return nil, answer[q.Topic][q.Partition].ErrorCode
	},
	"describe_client_quotas": func(_ context.Context, admin sarama.ClusterAdmin, q records.Question) (any, error) {
		exactly := sarama.QuotaFilterComponent{EntityType: sarama.QuotaEntityClientID, MatchType: sarama.QuotaMatchExact, Match: q.ClientID}
		quotas, err := admin.DescribeClientQuotas([]sarama.QuotaFilterComponent{exactly}, true)
		values := make(map[string]float64)
		for _, quota := range quotas {
			maps.Copy(values, quota.Values)
		}
		return values, err
	},
	"alter_client_quotas": func(_ context.Context, admin sarama.ClusterAdmin, q records.Question) (any, error) {
		var changes []sarama.ClientQuotasOp
		for name, value := range q.Set {
			changes = append(changes, sarama.ClientQuotasOp{Key: name, Value: value.(float64)})
		}
		for _, name := range q.Delete {
			changes = append(changes, sarama.ClientQuotasOp{Key: name, Remove: true})
		}
		client := sarama.QuotaEntityComponent{EntityType: sarama.QuotaEntityClientID, MatchType: sarama.QuotaMatchExact, Name: q.ClientID}
		for _, change := range changes {
			if err := admin.AlterClientQuotas([]sarama.QuotaEntityComponent{client}, change, false); err != nil {
				return nil, err
			}
		}
		return nil, nil
	},
	"describe_acls": func(_ context.Context, admin sarama.ClusterAdmin, _ records.Question) (any, error) {
		return admin.ListAcls(sarama.AclFilter{
			ResourceType: sarama.AclResourceAny, ResourcePatternTypeFilter: sarama.AclPatternAny,
			Operation: sarama.AclOperationAny, PermissionType: sarama.AclPermissionAny,
		})
	},
	"describe_user_scram_credentials": func(_ context.Context, admin sarama.ClusterAdmin, q records.Question) (any, error) {
		users, err := admin.DescribeUserScramCredentials([]string{q.User})
		if err != nil {
			return nil, err
		}
		return users[0].CredentialInfos, users[0].ErrorCode
	},
}

func offset(admin sarama.ClusterAdmin, q records.Question, timestamp int64) (any, error) {
	offsets, err := admin.ListOffsets(map[string]map[int32]int64{q.Topic: {q.Partition: timestamp}}, nil)
	if err != nil {
		return nil, err
	}
	return offsets[q.Topic][q.Partition].Offset, offsets[q.Topic][q.Partition].Err
}

func pointers(configs map[string]string) map[string]*string {
	pointers := make(map[string]*string)
	for name, value := range configs {
		pointers[name] = &value
	}
	return pointers
}
