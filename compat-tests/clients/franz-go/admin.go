package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	records "pgqueue-gateway/compat-tests/clients/go-records"
)

func admin(bootstrap string) (func(records.Question) (any, error), error) {
	// kadm answers from what the client knows of the topics, for this time; the default is 5 s.
	client, err := kgo.NewClient(kgo.SeedBrokers(bootstrap), kgo.MetadataMinAge(200*time.Millisecond))
	if err != nil {
		return nil, err
	}
	return func(question records.Question) (any, error) {
		result, err := operations.Do(kadm.NewClient(client), question)
		if refused := (*kerr.Error)(nil); errors.As(err, &refused) {
			return nil, records.Refused{Code: &refused.Code}
		}
		return result, err
	}, nil
}

var operations = records.Operations[*kadm.Client]{
	"describe_cluster": func(ctx context.Context, admin *kadm.Client, _ records.Question) (any, error) {
		var addresses []string
		brokers, err := admin.ListBrokers(ctx)
		for _, broker := range brokers {
			addresses = append(addresses, fmt.Sprintf("%s:%d", broker.Host, broker.Port))
		}
		return addresses, err
	},
	"create_topic": func(ctx context.Context, admin *kadm.Client, q records.Question) (any, error) {
		configs := make(map[string]*string)
		for name, value := range q.Configs {
			configs[name] = &value
		}
		_, err := admin.CreateTopic(ctx, q.Partitions, 1, configs, q.Topic)
		return nil, err
	},
	"delete_topic": func(ctx context.Context, admin *kadm.Client, q records.Question) (any, error) {
		_, err := admin.DeleteTopic(ctx, q.Topic)
		return nil, err
	},
	"list_topics": func(ctx context.Context, admin *kadm.Client, _ records.Question) (any, error) {
		topics, err := admin.ListTopics(ctx)
		return topics.Names(), err
	},
	"describe_topic": func(ctx context.Context, admin *kadm.Client, q records.Question) (any, error) {
		topics, err := admin.ListTopics(ctx, q.Topic)
		return len(topics[q.Topic].Partitions), either(err, topics)
	},
	"create_partitions": func(ctx context.Context, admin *kadm.Client, q records.Question) (any, error) {
		answers, err := admin.UpdatePartitions(ctx, int(q.Partitions), q.Topic)
		return nil, either(err, answers)
	},
	"describe_configs": func(ctx context.Context, admin *kadm.Client, q records.Question) (any, error) {
		resources, err := admin.DescribeTopicConfigs(ctx, q.Topic)
		if err != nil {
			return nil, err
		}
		values := make(map[string]*string)
		for _, config := range resources[0].Configs {
			if slices.Contains(q.Names, config.Key) {
				values[config.Key] = config.Value
			}
		}
		return values, resources[0].Err
	},
	"alter_configs": func(ctx context.Context, admin *kadm.Client, q records.Question) (any, error) {
		var configs []kadm.AlterConfig
		for name, value := range q.Configs {
			configs = append(configs, kadm.AlterConfig{Name: name, Value: &value})
		}
		return altered(admin.AlterTopicConfigsState(ctx, configs, q.Topic))
	},
	"incremental_alter_configs": func(ctx context.Context, admin *kadm.Client, q records.Question) (any, error) {
		var configs []kadm.AlterConfig
		for name, value := range q.Set {
			configs = append(configs, kadm.AlterConfig{Op: kadm.SetConfig, Name: name, Value: kadm.StringPtr(value.(string))})
		}
		for _, name := range q.Delete {
			configs = append(configs, kadm.AlterConfig{Op: kadm.DeleteConfig, Name: name})
		}
		return altered(admin.AlterTopicConfigs(ctx, configs, q.Topic))
	},
	"list_offsets": func(ctx context.Context, admin *kadm.Client, q records.Question) (any, error) {
		list := func(ctx context.Context, topics ...string) (kadm.ListedOffsets, error) {
			return admin.ListOffsetsAfterMilli(ctx, q.Timestamp(), topics...)
		}
		switch q.At {
		case "earliest":
			list = admin.ListStartOffsets
		case "latest":
			list = admin.ListEndOffsets
		}
		offsets, err := list(ctx, q.Topic)
		return offsets[q.Topic][q.Partition].Offset, either(err, offsets)
	},
	"delete_records": func(ctx context.Context, admin *kadm.Client, q records.Question) (any, error) {
		answers, err := admin.DeleteRecords(ctx, offsets(q))
		return answers[q.Topic][q.Partition].LowWatermark, either(err, answers)
	},
	"list_groups": func(ctx context.Context, admin *kadm.Client, _ records.Question) (any, error) {
		groups, err := admin.ListGroups(ctx)
		return groups.Groups(), err
	},
	"describe_group": func(ctx context.Context, admin *kadm.Client, q records.Question) (any, error) {
		groups, err := admin.DescribeGroups(ctx, q.Group)
		group := groups[q.Group]
		return map[string]any{"state": group.State, "members": len(group.Members)}, either(err, groups)
	},
	"delete_group": func(ctx context.Context, admin *kadm.Client, q records.Question) (any, error) {
		_, err := admin.DeleteGroup(ctx, q.Group)
		return nil, err
	},
	"list_group_offsets": func(ctx context.Context, admin *kadm.Client, q records.Question) (any, error) {
		committed, err := admin.FetchOffsets(ctx, q.Group)
		if offset, ok := committed.Lookup(q.Topic, q.Partition); ok {
			return offset.At, either(err, committed)
		}
		return nil, err
	},
	"alter_group_offsets": func(ctx context.Context, admin *kadm.Client, q records.Question) (any, error) {
		return nil, admin.CommitAllOffsets(ctx, q.Group, offsets(q))
	},
	"delete_group_offsets": func(ctx context.Context, admin *kadm.Client, q records.Question) (any, error) {
		answers, err := admin.DeleteOffsets(ctx, q.Group, partitions(q))
		return nil, either(err, answers)
	},
	"describe_log_dirs": func(ctx context.Context, admin *kadm.Client, q records.Question) (any, error) {
		var found []int32
		brokers, err := admin.DescribeAllLogDirs(ctx, nil)
		for _, dirs := range brokers {
			for _, dir := range dirs {
				found = slices.AppendSeq(found, maps.Keys(dir.Topics[q.Topic]))
			}
		}
		slices.Sort(found)
		return found, err
	},
	"elect_leaders": func(ctx context.Context, admin *kadm.Client, q records.Question) (any, error) {
		answers, err := admin.ElectLeaders(ctx, kadm.ElectPreferredReplica, partitions(q))
		if err != nil {
			return nil, err
		}
		return nil, answers[q.Topic][q.Partition].Err
	},
	"describe_client_quotas": func(ctx context.Context, admin *kadm.Client, q records.Question) (any, error) {
		quotas, err := admin.DescribeClientQuotas(ctx, true, []kadm.DescribeClientQuotaComponent{
			{Type: "client-id", MatchName: &q.ClientID},
		})
		values := make(map[string]float64)
		for _, quota := range quotas {
			for _, value := range quota.Values {
				values[value.Key] = value.Value
			}
		}
		return values, err
	},
	"alter_client_quotas": func(ctx context.Context, admin *kadm.Client, q records.Question) (any, error) {
		entry := kadm.AlterClientQuotaEntry{Entity: kadm.ClientQuotaEntity{{Type: "client-id", Name: &q.ClientID}}}
		for name, value := range q.Set {
			entry.Ops = append(entry.Ops, kadm.AlterClientQuotaOp{Key: name, Value: value.(float64)})
		}
		for _, name := range q.Delete {
			entry.Ops = append(entry.Ops, kadm.AlterClientQuotaOp{Key: name, Remove: true})
		}
		answers, err := admin.AlterClientQuotas(ctx, []kadm.AlterClientQuotaEntry{entry})
		if err != nil {
			return nil, err
		}
		return nil, answers[0].Err
	},
	"describe_user_scram_credentials": func(ctx context.Context, admin *kadm.Client, q records.Question) (any, error) {
		users, err := admin.DescribeUserSCRAMs(ctx, q.User)
		return nil, either(err, users)
	},
}

// either is the error of the call, or the first one in its answers.
func either(err error, answers interface{ Error() error }) error {
	if err != nil {
		return err
	}
	return answers.Error()
}

func altered(answers kadm.AlterConfigsResponses, err error) (any, error) {
	if err != nil {
		return nil, err
	}
	return nil, answers[0].Err
}

func offsets(q records.Question) kadm.Offsets {
	var offsets kadm.Offsets
	offsets.AddOffset(q.Topic, q.Partition, q.Offset, -1)
	return offsets
}

func partitions(q records.Question) kadm.TopicsSet {
	var partitions kadm.TopicsSet
	partitions.Add(q.Topic, q.Partition)
	return partitions
}
