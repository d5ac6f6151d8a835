// `client.js BOOTSTRAP REGISTRY_URL` runs the operations of ../clients.py with @confluentinc/schemaregistry.
import { createInterface } from 'node:readline';
import { SchemaRegistryClient } from '@confluentinc/schemaregistry';
import { Kafka, Partitioners, logLevel } from 'kafkajs';
import { formats } from './formats.js';

const [bootstrap, registryUrl] = process.argv.slice(2);
const kafka = new Kafka({ brokers: [bootstrap], logLevel: logLevel.NOTHING });

// Each operation has a new client, so that no response comes from a cache.
const newRegistry = () => new SchemaRegistryClient({ baseURLs: [registryUrl] });

async function write(request) {
  const value = await formats[request.format].serialize(newRegistry(), request);
  const producer = kafka.producer({ createPartitioner: Partitioners.DefaultPartitioner });
  await producer.connect();
  try {
    await producer.send({ topic: request.topic, messages: [{ value }] });
  } finally {
    await producer.disconnect();
  }
}

async function consume(topic, count) {
  const consumer = kafka.consumer({ groupId: topic, maxWaitTimeInMs: 20 });
  await consumer.connect();
  try {
    await consumer.subscribe({ topic, fromBeginning: true });
    return await new Promise((resolve, reject) => {
      const values = [];
      const eachMessage = async ({ message }) => values.push(message.value) === count && resolve([...values]);
      consumer.run({ autoCommit: false, eachMessage }).catch(reject);
    });
  } finally {
    await consumer.disconnect();
  }
}

async function read({ format, topic, count }) {
  const deserialize = formats[format].deserializer(newRegistry());
  const result = [];
  for (const value of await consume(topic, count)) {
    result.push(await deserialize(topic, value));
  }
  return result;
}

for await (const line of createInterface({ input: process.stdin })) {
  const request = JSON.parse(line);
  const response = await { write, read }[request.do](request).then(
    (result) => ({ result }),
    (error) => ({ error: error.stack, status: error.status, code: error.errorCode }),
  );
  console.log(JSON.stringify(response));
}
