// The verb admin with @platformatic/kafka.

import {
  AclOperations, AclPermissionTypes, Admin, ClientQuotaEntityTypes, ClientQuotaMatchTypes, ConfigResourceTypes,
  IncrementalAlterConfigOperationTypes, ListOffsetTimestamps, ResourcePatternTypes, ResourceTypes, UserError,
} from '@platformatic/kafka'
import { answer } from './answer.js'

const STATES = { STABLE: 'Stable', EMPTY: 'Empty', DEAD: 'Dead' }
const OFFSETS = { earliest: ListOffsetTimestamps.EARLIEST, latest: ListOffsetTimestamps.LATEST }

export async function admin(bootstrap) {
  // It tries again, too, where there is no such topic: not for long.
  const client = new Admin({ clientId: 'compat', bootstrapBrokers: [bootstrap], retryDelay: 50 })
  const metadata = topics => client.metadata({ topics, forceUpdate: true })
  const resource = topic => ({ resourceType: ConfigResourceTypes.TOPIC, resourceName: topic })
  const quotaOf = clientId => ({ entityType: ClientQuotaEntityTypes.CLIENT_ID, entityName: clientId })

  await answer({
    describe_cluster: async () => [...(await metadata([])).brokers.values()].map(({ host, port }) => `${host}:${port}`),
    create_topic: async ({ topic, partitions, configs }) => {
      await client.createTopics({ topics: [topic], partitions, replicas: 1, configs: entries(configs) })
    },
    delete_topic: ({ topic }) => client.deleteTopics({ topics: [topic] }),
    list_topics: () => client.listTopics(),
    describe_topic: async ({ topic }) => (await metadata([topic])).topics.get(topic).partitionsCount,
    create_partitions: ({ topic, partitions }) => client.createPartitions({ topics: [{ name: topic, count: partitions }] }),
    describe_configs: async ({ topic, names }) => {
      const [{ configs }] = await client.describeConfigs({ resources: [{ ...resource(topic), configurationKeys: names }] })
      return Object.fromEntries(configs.map(({ name, value }) => [name, value]))
    },
    alter_configs: ({ topic, configs }) =>
      client.alterConfigs({ resources: [{ ...resource(topic), configs: entries(configs) }] }),
    incremental_alter_configs: ({ topic, set, delete: names }) => {
      const { SET, DELETE } = IncrementalAlterConfigOperationTypes
      const configs = [
        ...entries(set).map(entry => ({ ...entry, configOperation: SET })),
        ...names.map(name => ({ name, configOperation: DELETE })),
      ]
      return client.incrementalAlterConfigs({ resources: [{ ...resource(topic), configs }] })
    },
    list_offsets: async ({ topic, partition, at }) => {
      const asked = { partitionIndex: partition, timestamp: OFFSETS[at] ?? BigInt(at) }
      const [{ partitions }] = await client.listOffsets({ topics: [{ name: topic, partitions: [asked] }] })
      return Number(partitions[0].offset)
    },
    delete_records: async ({ topic, partition, offset }) => {
      const asked = { name: topic, partitions: [{ partition, offset: BigInt(offset) }] }
      const [{ partitions }] = await client.deleteRecords({ topics: [asked] })
      return Number(partitions[0].lowWatermark)
    },
    list_groups: async () => [...(await client.listGroups()).keys()],
    describe_group: async ({ group }) => {
      const { state, members } = (await client.describeGroups({ groups: [group] })).get(group)
      return { state: STATES[state], members: members.size }
    },
    delete_group: ({ group }) => client.deleteGroups({ groups: [group] }),
    list_group_offsets: async ({ group, topic, partition }) => {
      const asked = { groupId: group, topics: [{ name: topic, partitionIndexes: [partition] }] }
      const [{ topics }] = await client.listConsumerGroupOffsets({ groups: [asked] })
      const offset = Number(topics[0].partitions[0].committedOffset)
      return offset < 0 ? null : offset
    },
    alter_group_offsets: ({ group, topic, partition, offset }) => {
      const partitionOffsets = [{ partition, offset: BigInt(offset) }]
      return client.alterConsumerGroupOffsets({ groupId: group, topics: [{ name: topic, partitionOffsets }] })
    },
    delete_group_offsets: async ({ group, topic, partition }) => {
      await client.deleteConsumerGroupOffsets({ groupId: group, topics: [{ name: topic, partitionIndexes: [partition] }] })
    },
    describe_log_dirs: async ({ topic }) => {
      const { partitionsCount } = (await metadata([topic])).topics.get(topic)
      const asked = { name: topic, partitions: [...Array(partitionsCount).keys()] }
      const brokers = await client.describeLogDirs({ topics: [asked] })
      const partitions = brokers.flatMap(({ results }) => results).flatMap(({ topics }) => topics).flatMap(t => t.partitions)
      return partitions.map(({ partitionIndex }) => partitionIndex).sort()
    },
    describe_client_quotas: async ({ client_id: clientId }) => {
      const { entityType, entityName: match } = quotaOf(clientId)
      const components = [{ entityType, matchType: ClientQuotaMatchTypes.EXACT, match }]
      const found = await client.describeClientQuotas({ components, strict: true })
      return Object.fromEntries(found.flatMap(({ values }) => values).map(({ key, value }) => [key, value]))
    },
    alter_client_quotas: async ({ client_id: clientId, set, delete: names }) => {
      const ops = [
        ...Object.entries(set).map(([key, value]) => ({ key, value, remove: false })),
        ...names.map(key => ({ key, remove: true })),
      ]
      await client.alterClientQuotas({ entries: [{ entities: [quotaOf(clientId)], ops }] })
    },
    describe_acls: () => client.describeAcls({
      filter: {
        resourceType: ResourceTypes.ANY,
        resourceName: null,
        resourcePatternType: ResourcePatternTypes.ANY,
        principal: null,
        host: null,
        operation: AclOperations.ANY,
        permissionType: AclPermissionTypes.ANY,
      },
    }),
  }, codeOf)
  await client.close()
}

const entries = configs => Object.entries(configs).map(([name, value]) => ({ name, value }))

// The server's answer is inside, however deep.
function codeOf(error) {
  if (error instanceof UserError) return null
  return error.apiCode ?? error.errors?.map(codeOf).find(code => code !== undefined)
}
