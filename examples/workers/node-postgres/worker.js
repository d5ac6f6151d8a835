// A job worker for node-postgres.

import { setTimeout as sleep } from 'node:timers/promises'
import pg from 'pg'

const pollSeconds = Number(process.env.POLL_SECONDS ?? 5)
const pool = new pg.Pool({ connectionString: process.env.DATABASE_URL })
const db = await pool.connect()

async function work(job) {
  if (!job.text) throw new Error('the job has no text')
  return job.text.toUpperCase()
}

async function handle({ receipt, value }) {
  const extending = setInterval(() => {
    pool.query("SELECT queue.metadata_queue_extend($1, '30 seconds')", [receipt])
      .catch((error) => console.warn(`extend failed: ${error.message}`))
  }, 10_000)
  try {
    const result = await work(JSON.parse(value))
    await db.query('BEGIN')
    await db.query('INSERT INTO results (text) VALUES ($1)', [result])
    await db.query('SELECT queue.metadata_queue_ack($1)', [receipt])
    await db.query('COMMIT')
  } catch (error) {
    await db.query('ROLLBACK')
    await db.query("SELECT queue.metadata_queue_nack($1, '10 seconds', reason => $2)", [receipt, String(error)]).catch((failure) => {
      if (failure.code !== '55000') throw failure
      console.warn('stale receipt; the result was discarded')
    })
  } finally {
    clearInterval(extending)
  }
}

let stopping = false
let wake = new AbortController()
for (const signal of ['SIGTERM', 'SIGINT']) {
  process.on(signal, () => {
    stopping = true
    wake.abort()
  })
}
db.on('notification', () => wake.abort())

await db.query('LISTEN queue_metadata_queue_ready')
while (!stopping) {
  // Created before receive, so that a notification during the call ends the wait.
  wake = new AbortController()
  // Outside a transaction, receive commits before the work starts.
  const { rows: [job] } = await db.query("SELECT receipt, value FROM queue.metadata_queue_receive('workers', 'texts', 1, '30 seconds')")
  if (job) await handle(job)
  else await sleep(pollSeconds * 1000, null, { signal: wake.signal }).catch(() => {})
}
db.release()
await pool.end()
