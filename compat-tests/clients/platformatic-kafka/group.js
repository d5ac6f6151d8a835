// The group command with @platformatic/kafka, for the consumer protocol (KIP-848) only.
//
// Version 1.35 leaves three things to the application:
// - It has no rebalance callback, so the member observes the property `assignments`.
// - It delivers records of revoked partitions and repeats records after a rebalance, so the member discards those.
// - It never looks up the coordinator again and does not rejoin after UNKNOWN_MEMBER_ID, so the member replaces the
//   consumer after an error.

import { setTimeout as sleep } from 'node:timers/promises'
import { Consumer } from '@platformatic/kafka'

const POLL_MS = 100
const RESTART_MS = 500

const print = (event, fields) => console.log(JSON.stringify({ event, ...fields }))

class Member {
  /** By partition: the next offset to print, the last committed offset, and the messages that are not printed yet. */
  #owned = new Map()
  #error = null
  #closed = false

  constructor(bootstrap, topic, groupId, groupRemoteAssignor) {
    this.topic = topic
    this.consumer = new Consumer({
      clientId: 'compat',
      bootstrapBrokers: bootstrap.split(','),
      groupId,
      groupProtocol: 'consumer',
      groupRemoteAssignor,
      rebalanceTimeout: 15_000,
      // Not sent with this protocol, but the client compares it with the rebalance timeout.
      sessionTimeout: 15_000,
      maxWaitTime: 250,
      // A retried commit would carry the newest member epoch, even if its partition was revoked in the meantime.
      retries: 0,
    })
    this.consumer.on('consumer:heartbeat:error', ({ error }) => (this.#error ??= error))
    // The client sets this property before it acknowledges the assignment.
    let assignments = null
    Object.defineProperty(this.consumer, 'assignments', {
      get: () => assignments,
      set: value => {
        assignments = value
        if (!this.#closed) this.#assign(value.flatMap(({ partitions }) => partitions))
      },
    })
  }

  async run(inputEnded) {
    const options = { topics: [this.topic], mode: 'committed', fallbackMode: 'earliest', autocommit: false }
    this.stream = await this.consumer.consume(options)
    this.stream.on('error', error => (this.#error ??= error))
    this.stream.on('data', message => this.#owned.get(message.partition)?.messages.push(message))
    while (!inputEnded()) {
      await sleep(POLL_MS)
      if (this.#error) throw this.#error
      await this.#fetchPositions()
      this.#process()
      await this.#commit()
    }
  }

  async close(event) {
    this.#closed = true
    this.#assign([], event)
    this.stream?.destroy()
    await this.consumer.close(true)
  }

  #assign(partitions, event = 'revoked') {
    const removed = [...this.#owned.keys()].filter(partition => !partitions.includes(partition))
    const added = partitions.filter(partition => !this.#owned.has(partition))
    for (const partition of removed) this.#owned.delete(partition)
    for (const partition of added) this.#owned.set(partition, { next: null, committed: null, messages: [] })
    if (removed.length > 0) print(event, { partitions: removed })
    if (added.length > 0) print('assigned', { partitions: added })
  }

  async #fetchPositions() {
    const added = [...this.#owned].filter(([, state]) => state.next === null)
    if (added.length === 0) return
    const partitions = added.map(([partition]) => partition)
    const offsets = (await this.consumer.listCommittedOffsets({ topics: [{ topic: this.topic, partitions }] })).get(this.topic)
    for (const [partition, state] of added) {
      state.next = state.committed = offsets[partition] < 0n ? 0n : offsets[partition]
    }
  }

  #process() {
    for (const [partition, state] of this.#owned) {
      if (state.next === null) continue
      for (const { offset, value } of state.messages.splice(0)) {
        if (offset < state.next) continue
        print('record', { partition, offset: Number(offset), value: value.toString('hex') })
        state.next = offset + 1n
      }
    }
  }

  async #commit() {
    const pending = [...this.#owned].filter(([, state]) => state.next !== state.committed)
    if (pending.length === 0) return
    const offsets = pending.map(([partition, { next }]) => ({ topic: this.topic, partition, offset: next, leaderEpoch: -1 }))
    try {
      await this.consumer.commit({ offsets })
    } catch (error) {
      print('commit_failed', { error: describe(error) })
      return
    }
    for (const [partition, state] of pending) {
      state.committed = state.next
      print('committed', { partition, offset: Number(state.next) })
    }
  }
}

const describe = error => [error.message, ...(error.errors ?? []).map(describe)].join(' ')

export async function group(...settings) {
  let ended = false
  process.stdin.on('end', () => (ended = true)).resume()
  while (!ended) {
    const member = new Member(...settings)
    try {
      await member.run(() => ended)
      await member.close('revoked')
    } catch (error) {
      console.error(`${new Date().toISOString()} replacing the consumer: ${describe(error)}`)
      await member.close('lost')
      await sleep(RESTART_MS)
    }
  }
  print('closed')
  // The timers of a replaced consumer can keep the event loop alive.
  process.exit(0)
}
