// One member of a consumer group, until standard input ends, with the interface that is like that of kafkajs.

import { writeSync } from 'node:fs'
import rdkafka from '@confluentinc/kafka-javascript'

const { CODES, KafkaJS } = rdkafka

export const ASSIGNORS = ['range', 'roundrobin', 'cooperative-sticky']

// Milliseconds between two commits, where others have their polls.
const COMMIT_INTERVAL = 200
// The answer may come after a rebalance; the member has 10 s for its end.
const COMMIT_TIMEOUT = 5_000

export async function group(bootstrap, topic, groupId, assignor, instanceId) {
  const member = new Member(topic)
  const consumer = new KafkaJS.Kafka().consumer({
    'bootstrap.servers': bootstrap,
    'group.id': groupId,
    ...(instanceId && { 'group.instance.id': instanceId }),
    'partition.assignment.strategy': assignor,
    'auto.offset.reset': 'earliest',
    'enable.auto.commit': false,
    'isolation.level': 'read_uncommitted',
    'session.timeout.ms': instanceId ? 15_000 : 6_000,
    'heartbeat.interval.ms': 500,
    // The package doubles it.
    'max.poll.interval.ms': 7_500,
    // Its log goes to standard output otherwise.
    'log_level': 0,
    'rebalance_cb': (...args) => member.rebalance(...args),
  })
  member.consumer = consumer
  await consumer.connect()
  await consumer.subscribe({ topic })
  await consumer.run({ eachBatch: async ({ batch }) => member.process(batch) })
  const commits = setInterval(() => member.commit(), COMMIT_INTERVAL)

  for await (const _ of process.stdin);
  clearInterval(commits)
  // It refuses commits as soon as it closes.
  member.closing = true
  await member.commitAll()
  await consumer.disconnect()
  tell('closed')
  process.exit(0)
}

class Member {
  closing = false
  owned = new Set()
  // Both are maps of partitions to next offsets: what was printed and not committed yet, and the commit whose
  // answer is awaited.
  next = new Map()
  asked = null

  constructor(topic) {
    this.topic = topic
  }

  process({ partition, messages }) {
    // What was fetched together with a revocation comes after it.
    if (this.closing || !this.owned.has(partition)) return
    for (const { offset, value } of messages) {
      tell('record', { partition, offset: Number(offset), value: value.toString('hex') })
      this.next.set(partition, Number(offset) + 1)
    }
  }

  // The answer may wait for the end of a rebalance, in which a cooperative member reads on.
  async commit() {
    if (this.asked === null) await this.commitAll()
  }

  // The answer to a commit before this one counts no more.
  async commitAll() {
    if (this.next.size === 0) return
    const asked = new Map(this.next)
    this.asked = asked
    const error = await this.ask(asked).then(() => null, error => error)
    if (this.asked !== asked) return
    this.asked = null
    if (error) {
      tell('commit_failed', { error: error.message })
      return
    }
    for (const [partition, offset] of asked) {
      tell('committed', { partition, offset })
      // What came in meanwhile stays.
      if (this.next.get(partition) === offset) this.next.delete(partition)
    }
  }

  // Its promise of a commit is kept when the request is sent, so this asks the server what came of it.
  async ask(asked) {
    const offsets = [...asked].map(([partition, offset]) => ({ topic: this.topic, partition, offset: String(offset) }))
    await this.consumer.commitOffsets(offsets)
    for (const { partition, offset } of await this.consumer.committed(offsets, COMMIT_TIMEOUT)) {
      if (Number(offset) !== asked.get(partition)) {
        throw new Error(`partition ${partition}: ${offset} is committed instead of ${asked.get(partition)}`)
      }
    }
  }

  async rebalance({ code }, assignment, { assignmentLost }) {
    const partitions = assignment.map(({ partition }) => partition).sort((a, b) => a - b)
    if (code === CODES.ERRORS.ERR__ASSIGN_PARTITIONS) {
      tell('assigned', { partitions })
      partitions.forEach(partition => this.owned.add(partition))
      return
    }
    const lost = assignmentLost()
    if (!lost) await this.commitAll()
    this.asked = null
    for (const partition of partitions) {
      this.owned.delete(partition)
      this.next.delete(partition)
    }
    tell(lost ? 'lost' : 'revoked', { partitions })
  }
}

const tell = (event, fields) => writeSync(1, JSON.stringify({ event, ...fields }) + '\n')
