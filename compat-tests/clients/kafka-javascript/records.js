// The verbs produce and consume, with the package's callback interface: the other one, which is like that of
// kafkajs, neither assigns partitions nor keeps the order of headers.

import { createReadStream } from 'node:fs'
import { createInterface } from 'node:readline'
import { promisify } from 'node:util'
import rdkafka from '@confluentinc/kafka-javascript'

const { KafkaConsumer, Producer } = rdkafka

// Milliseconds in which a broker on this machine must have answered whatever was asked.
export const PATIENCE = 60_000

export const CODECS = ['none', 'gzip', 'snappy', 'lz4', 'zstd']

export const call = (client, method, ...args) => promisify(client[method]).apply(client, args)

export async function produce(bootstrap, topic, codec, file) {
  const producer = new Producer({
    'bootstrap.servers': bootstrap,
    'compression.type': codec,
    // Long enough for records to gather in batches.
    'linger.ms': 50,
    'message.timeout.ms': PATIENCE,
    'dr_cb': true,
  })
  producer.on('delivery-report', (error, { opaque }) => (error ? opaque.reject(error) : opaque.resolve()))
  await call(producer, 'connect', {})
  producer.setPollInBackground(true)
  const sends = []
  for await (const line of createInterface({ input: createReadStream(file) })) {
    const { partition, key, value, headers, timestamp } = JSON.parse(line)
    const named = headers.map(([name, hex]) => ({ [name]: bytes(hex) }))
    sends.push(new Promise((resolve, reject) => {
      producer.produce(topic, partition, bytes(value), bytes(key), timestamp, { resolve, reject }, named)
    }))
  }
  await Promise.all(sends)
  await call(producer, 'disconnect')
}

export async function consume(bootstrap, topic) {
  const consumer = new KafkaConsumer({
    'bootstrap.servers': bootstrap,
    // The class needs one; with an assignment and without commits no group comes to be.
    'group.id': 'compat-reader',
    'enable.auto.commit': false,
  }, { 'auto.offset.reset': 'error' })
  await call(consumer, 'connect', {})
  const { topics } = await call(consumer, 'getMetadata', { topic, timeout: PATIENCE })
  const ends = new Map()
  const assignment = []
  for (const { id: partition } of topics.find(({ name }) => name === topic).partitions) {
    const { lowOffset, highOffset } = await call(consumer, 'queryWatermarkOffsets', topic, partition, PATIENCE)
    if (highOffset > lowOffset) {
      ends.set(partition, highOffset)
      assignment.push({ topic, partition, offset: lowOffset })
    }
  }
  consumer.assign(assignment)
  consumer.setDefaultConsumeTimeout(PATIENCE)
  consumer.setDefaultIsTimeoutOnlyForFirstMessage(true)
  while (ends.size > 0) {
    const messages = await call(consumer, 'consume', 100)
    if (messages.length === 0) {
      throw new Error(`no record for ${PATIENCE} ms, still waiting for partitions ${[...ends.keys()]}`)
    }
    for (const message of messages.filter(({ partition, offset }) => offset < ends.get(partition))) {
      await write(toJson(message))
      if (message.offset + 1 === ends.get(message.partition)) ends.delete(message.partition)
    }
  }
  await call(consumer, 'disconnect')
}

function toJson({ partition, offset, key, value, headers = [], timestamp }) {
  return JSON.stringify({
    partition,
    offset,
    key: hex(key),
    value: hex(value),
    headers: headers.flatMap(Object.entries).map(([name, value]) => [name, hex(value)]),
    timestamp,
  })
}

// It takes an empty buffer for null unless there is memory behind it.
const bytes = hex => (hex === null ? null : Buffer.from(`${hex}00`, 'hex').subarray(0, -1))

const hex = buffer => buffer?.toString('hex') ?? null

const write = line => new Promise((resolve, reject) => {
  process.stdout.write(line + '\n', error => (error ? reject(error) : resolve()))
})
