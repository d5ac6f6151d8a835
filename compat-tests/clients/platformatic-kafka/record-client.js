// The produce, consume, group and admin verbs of the compatibility tests with @platformatic/kafka.

import { randomUUID } from 'node:crypto'
import { createReadStream } from 'node:fs'
import { createInterface } from 'node:readline'
import { Consumer, ListOffsetTimestamps, Producer } from '@platformatic/kafka'
import { admin } from './admin.js'
import { group } from './group.js'

const CODECS = ['none', 'gzip', 'snappy', 'lz4']

// One send makes one batch per partition; so much stays below the server's limit for a batch, and a
// record larger than this goes alone.
const SEND_BYTES = 256 * 1024

// Milliseconds between a record's time and that of its batch's first record: the client writes what is
// more in 32 bits, and the server finds records of the far future.
const MAX_TIME_DELTA = 2n ** 30n

// Milliseconds without a record, while some are missing, after which it gives up.
const PATIENCE = 60_000

async function produce(bootstrap, topic, compression, file) {
  const producer = new Producer({
    clientId: 'compat',
    bootstrapBrokers: [bootstrap],
    autocreateTopics: true,
  })
  for await (const messages of sends(topic, createInterface({ input: createReadStream(file) }))) {
    await producer.send({ messages, compression, acks: -1 })
  }
  await producer.close()
}

async function* sends(topic, lines) {
  let messages = []
  let size = 0
  for await (const line of lines) {
    const message = fromJson(topic, line)
    const more = (message.key?.length ?? 0) + (message.value?.length ?? 0)
    const delta = message.timestamp - (messages[0]?.timestamp ?? message.timestamp)
    const isFar = delta > MAX_TIME_DELTA || delta < -MAX_TIME_DELTA
    if (messages.length > 0 && (isFar || size + more > SEND_BYTES)) {
      yield messages
      messages = []
      size = 0
    }
    messages.push(message)
    size += more
  }
  if (messages.length > 0) yield messages
}

function fromJson(topic, line) {
  const { partition, key, value, headers, timestamp } = JSON.parse(line)
  const named = new Map(headers.map(([name, hex]) => [Buffer.from(name), bytes(hex)]))
  return { topic, partition, key: bytes(key), value: bytes(value), headers: named, timestamp: BigInt(timestamp) }
}

const bytes = hex => (hex === null ? null : Buffer.from(hex, 'hex'))

// The consumer cannot do without a group: each run is the only member of its own.
async function consume(bootstrap, topic) {
  const consumer = new Consumer({
    clientId: 'compat',
    bootstrapBrokers: [bootstrap],
    groupId: `compat-${randomUUID()}`,
    maxWaitTime: 500,
  })
  const ends = (await consumer.listOffsets({ topics: [topic], timestamp: ListOffsetTimestamps.LATEST })).get(topic)
  const missing = new Set([...ends.keys()].filter(partition => ends[partition] > 0n))
  if (missing.size > 0) {
    const stream = await consumer.consume({ topics: [topic], mode: 'earliest', autocommit: false })
    const impatience = setTimeout(() => {
      console.error(`no record for ${PATIENCE} ms before the end of partitions ${[...missing]}`)
      process.exit(1)
    }, PATIENCE)
    for await (const message of stream) {
      impatience.refresh()
      if (message.offset < ends[message.partition]) {
        await write(toJson(message))
      }
      if (message.offset + 1n >= ends[message.partition]) {
        missing.delete(message.partition)
      }
      if (missing.size === 0) break
    }
    clearTimeout(impatience)
  }
  await consumer.close(true)
}

function toJson({ partition, offset, key, value, headers, timestamp }) {
  return JSON.stringify({
    partition,
    offset: Number(offset),
    key: hex(key),
    value: hex(value),
    headers: [...headers].map(([name, value]) => [name.toString(), hex(value)]),
    timestamp: Number(timestamp),
  })
}

const hex = buffer => buffer?.toString('hex') ?? null

const write = line => new Promise((resolve, reject) => {
  process.stdout.write(line + '\n', error => (error ? reject(error) : resolve()))
})

const [verb, ...args] = process.argv.slice(2)
if (verb === 'produce' && args.length === 4 && CODECS.includes(args[2])) {
  await produce(...args)
} else if (verb === 'consume' && args.length === 2) {
  await consume(...args)
} else if (verb === 'group' && args.length === 4 && args[3] === 'uniform') {
  await group(...args)
} else if (verb === 'admin' && args.length === 1) {
  await admin(...args)
} else {
  console.error('usage: produce BOOTSTRAP TOPIC CODEC FILE | consume BOOTSTRAP TOPIC | group BOOTSTRAP TOPIC GROUP uniform | admin BOOTSTRAP')
  process.exitCode = 2
}
