// The verb admin, with the package's callback interface, which has more operations than the other one.

import rdkafka from '@confluentinc/kafka-javascript'
import { answer } from './answer.js'
import { PATIENCE, call } from './records.js'

const { AdminClient, CODES, ConsumerGroupStates, OffsetSpec } = rdkafka

const STATES = {
  [ConsumerGroupStates.STABLE]: 'Stable',
  [ConsumerGroupStates.EMPTY]: 'Empty',
  [ConsumerGroupStates.DEAD]: 'Dead',
}
const OFFSETS = { earliest: OffsetSpec.EARLIEST, latest: OffsetSpec.LATEST }

// The second: it found no such topic when it looked for the leader.
const REFUSED_BY_ITSELF = [CODES.ERRORS.ERR__INVALID_ARG, CODES.ERRORS.ERR__NOENT]

export async function admin(bootstrap) {
  const client = AdminClient.create({ 'bootstrap.servers': bootstrap })
  const options = () => ({ timeout: PATIENCE })
  await answer({
    create_topic: ({ topic, partitions, configs }) => {
      const wanted = { topic, num_partitions: partitions, replication_factor: 1, config: configs }
      return call(client, 'createTopic', wanted, PATIENCE)
    },
    delete_topic: ({ topic }) => call(client, 'deleteTopic', topic, PATIENCE),
    create_partitions: ({ topic, partitions }) => call(client, 'createPartitions', topic, partitions, PATIENCE),
    list_topics: () => call(client, 'listTopics', options()),
    describe_topic: async ({ topic }) => only(await call(client, 'describeTopics', [topic], options())).partitions.length,
    list_offsets: async ({ topic, partition, at }) => {
      const asked = { topic, partition, offset: OFFSETS[at] ?? new OffsetSpec(at) }
      return only(await call(client, 'listOffsets', [asked], options())).offset
    },
    delete_records: async asked => only(await call(client, 'deleteRecords', [asked], options())).lowWatermark,
    list_groups: async () => (await call(client, 'listGroups', options())).groups.map(({ groupId }) => groupId),
    describe_group: async ({ group }) => {
      const { state, members } = only((await call(client, 'describeGroups', [group], options())).groups)
      return { state: STATES[state], members: members.length }
    },
    delete_group: async ({ group }) => {
      only(await call(client, 'deleteGroups', [group], options()))
    },
    list_group_offsets: async ({ group, topic, partition }) => {
      const asked = { groupId: group, partitions: [{ topic, partition }] }
      const { offset } = only(only(await call(client, 'listConsumerGroupOffsets', [asked], options())).partitions)
      return offset >= 0 ? offset : null
    },
  }, codeOf)
  client.disconnect()
}

// Each thing that was asked for has an error of its own.
function only([result]) {
  if (result.error) throw result.error
  return result
}

const codeOf = ({ code }) => (code > 0 ? code : REFUSED_BY_ITSELF.includes(code) ? null : undefined)
