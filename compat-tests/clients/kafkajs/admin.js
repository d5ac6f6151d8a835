// The verb admin with kafkajs.

import kafkajs from 'kafkajs'
import protocolErrors from 'kafkajs/src/protocol/error.js'
import { answer } from './answer.js'

const {
  AclOperationTypes, AclPermissionTypes, AclResourceTypes, ConfigResourceTypes, Kafka, ResourcePatternTypes, logLevel,
} = kafkajs
const TOPIC_ALREADY_EXISTS = 36

export async function admin(bootstrap) {
  // It tries again, too, to delete a topic that is not there: not for long.
  const client = new Kafka({ brokers: [bootstrap], logLevel: logLevel.NOTHING }).admin({ retry: { retries: 1 } })
  await client.connect()
  const resource = name => ({ type: ConfigResourceTypes.TOPIC, name })
  const offsets = async (topic, partition) => of(partition, await client.fetchTopicOffsets(topic))

  await answer({
    describe_cluster: async () => (await client.describeCluster()).brokers.map(({ host, port }) => `${host}:${port}`),
    create_topic: async ({ topic, partitions, configs }) => {
      const wanted = { topic, numPartitions: partitions, replicationFactor: 1, configEntries: entries(configs) }
      if (!await client.createTopics({ topics: [wanted], waitForLeaders: false })) {
        throw protocolErrors.createErrorFromCode(TOPIC_ALREADY_EXISTS)
      }
    },
    delete_topic: ({ topic }) => client.deleteTopics({ topics: [topic] }),
    list_topics: () => client.listTopics(),
    describe_topic: async ({ topic }) => (await client.fetchTopicMetadata({ topics: [topic] })).topics[0].partitions.length,
    create_partitions: ({ topic, partitions }) =>
      client.createPartitions({ topicPartitions: [{ topic, count: partitions }] }),
    describe_configs: async ({ topic, names }) => {
      const { resources } = await client.describeConfigs({ resources: [{ ...resource(topic), configNames: names }] })
      return Object.fromEntries(resources[0].configEntries.map(({ configName, configValue }) => [configName, configValue]))
    },
    alter_configs: async ({ topic, configs }) => {
      await client.alterConfigs({ resources: [{ ...resource(topic), configEntries: entries(configs) }] })
    },
    list_offsets: async ({ topic, partition, at }) => {
      const { low, high } = await offsets(topic, partition)
      if (at === 'earliest') return Number(low)
      if (at === 'latest') return Number(high)
      const { offset } = of(partition, await client.fetchTopicOffsetsByTimestamp(topic, at))
      // It tells the end of the partition where no record is so late.
      return offset === high ? -1 : Number(offset)
    },
    delete_records: async ({ topic, partition, offset }) => {
      await client.deleteTopicRecords({ topic, partitions: [{ partition, offset: String(offset) }] })
      // It keeps the server's answer to itself.
      return Number((await offsets(topic, partition)).low)
    },
    list_groups: async () => (await client.listGroups()).groups.map(({ groupId }) => groupId),
    describe_group: async ({ group }) => {
      const [{ errorCode, state, members }] = (await client.describeGroups([group])).groups
      if (errorCode) throw protocolErrors.createErrorFromCode(errorCode)
      return { state, members: members.length }
    },
    delete_group: async ({ group }) => {
      await client.deleteGroups([group])
    },
    list_group_offsets: async ({ group, topic, partition }) => {
      const [{ partitions }] = await client.fetchOffsets({ groupId: group, topics: [topic] })
      const offset = Number(of(partition, partitions).offset)
      return offset < 0 ? null : offset
    },
    alter_group_offsets: ({ group, topic, partition, offset }) =>
      client.setOffsets({ groupId: group, topic, partitions: [{ partition, offset: String(offset) }] }),
    describe_acls: async () => (await client.describeAcls({
      resourceType: AclResourceTypes.ANY,
      resourcePatternType: ResourcePatternTypes.ANY,
      operation: AclOperationTypes.ANY,
      permissionType: AclPermissionTypes.ANY,
    })).resources,
  }, codeOf)
  await client.disconnect()
}

const entries = configs => Object.entries(configs).map(([name, value]) => ({ name, value }))

const of = (number, partitions) => partitions.find(({ partition }) => partition === number)

// The server's answer is inside: the error of the first topic, partition or group, or the cause.
function codeOf(error) {
  if (typeof error.code === 'number') return error.code
  if (error.groups) return error.groups[0].errorCode
  const inner = error.errors?.[0] ?? error.partitions?.[0].error ?? error.cause
  if (inner) return codeOf(inner)
  return ['KafkaJSNonRetriableError', 'KafkaJSTopicMetadataNotLoaded'].includes(error.name) ? null : undefined
}
