// login.js CLIENT SETTINGS: one record to the topic, by kafkajs or @platformatic/kafka.

import { readFileSync } from 'node:fs'

const [client, path] = process.argv.slice(2)
const settings = JSON.parse(readFileSync(path))
const files = { ca: [readFileSync(settings.ca)] }
if (!settings.mechanism) Object.assign(files, { cert: readFileSync(settings.certificate), key: readFileSync(settings.key) })
const tls = settings.protocol === 'SASL_PLAINTEXT' ? undefined : files
const { user: username, password, mechanism } = settings

async function kafkajs() {
  const { Kafka, logLevel } = (await import('kafkajs')).default
  const sasl = mechanism === 'OAUTHBEARER'
    ? { mechanism: 'oauthbearer', oauthBearerProvider: async () => ({ value: settings.token }) }
    : mechanism && { mechanism: mechanism.toLowerCase(), username, password }
  const kafka = new Kafka({ brokers: [settings.bootstrap], ssl: tls, sasl, logLevel: logLevel.NOTHING, retry: { retries: 2 } })
  const producer = kafka.producer()
  await producer.connect()
  await producer.send({ topic: settings.topic, messages: [{ value: settings.value }] })
  await producer.disconnect()
}

async function platformatic() {
  const { Producer, stringSerializers } = await import('@platformatic/kafka')
  const sasl = mechanism && { mechanism, username, password, token: mechanism === 'OAUTHBEARER' ? settings.token : undefined }
  const producer = new Producer({
    clientId: 'login', bootstrapBrokers: [settings.bootstrap], tls, sasl, serializers: stringSerializers, retries: 1,
  })
  await producer.send({ messages: [{ topic: settings.topic, value: settings.value }], acks: -1 })
  await producer.close()
}

try {
  await (client === 'kafkajs' ? kafkajs() : platformatic())
  process.exit(0)
} catch (error) {
  console.error(error)
  process.exit(1)
}
