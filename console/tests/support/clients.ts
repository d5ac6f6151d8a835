import { Kafka, logLevel, Partitioners, type Admin, type Message, type Producer, type ProducerConfig } from "kafkajs";
import type { Gateway } from "./gateway";
import { run } from "./programs";

export interface Credentials {
  username: string;
  password: string;
}

export const ADMIN: Credentials = { username: "admin", password: "admin-secret" };

/** Quotes text as a SQL string. */
export function literal(text: string): string {
  return `'${text.replaceAll("'", "''")}'`;
}

/** Real clients of one gateway, which create a test's data and verify the console's changes. */
export class Clients {
  private readonly kafka: Kafka;
  private readonly connected: { disconnect(): Promise<void> }[] = [];
  private sharedAdmin?: Admin;
  private sharedProducer?: Producer;

  constructor(
    private readonly gateway: Gateway,
    readonly sql: (statements: string) => Promise<string>,
    private readonly credentials?: Credentials,
  ) {
    const sasl = credentials && { mechanism: "scram-sha-256" as const, ...credentials };
    this.kafka = new Kafka({
      clientId: "console-test",
      brokers: [gateway.kafka],
      sasl,
      connectionTimeout: 30_000,
      logLevel: logLevel.NOTHING,
    });
  }

  async close() {
    await Promise.allSettled(this.connected.map((client) => client.disconnect()));
  }

  kcat(args: string[], { input, as = this.credentials }: { input?: string; as?: Credentials } = {}): Promise<string> {
    const sasl = as
      ? [
          "security.protocol=SASL_PLAINTEXT",
          "sasl.mechanism=SCRAM-SHA-512",
          `sasl.username=${as.username}`,
          `sasl.password=${as.password}`,
        ]
      : [];
    const settings = ["fetch.wait.max.ms=10", ...sasl].flatMap((setting) => ["-X", setting]);
    return run("kcat", ["-b", this.gateway.kafka, ...settings, ...args], { input });
  }

  /** Reads a whole topic with kcat, and returns one line in the given format for each record. */
  async consume(topic: string, format = "%s"): Promise<string[]> {
    const output = await this.kcat(["-C", "-t", topic, "-e", "-q", "-Z", "-f", `${format}\n`]);
    return output ? output.split("\n") : [];
  }

  /** Whether SCRAM authentication succeeds. */
  async canAuthenticate(credentials: Credentials): Promise<boolean> {
    const sasl = { mechanism: "scram-sha-512" as const, ...credentials };
    const admin = new Kafka({
      brokers: [this.gateway.kafka],
      sasl,
      connectionTimeout: 30_000,
      retry: { retries: 0 },
      logLevel: logLevel.NOTHING,
    }).admin();
    return this.connect(admin).then(
      () => true,
      () => false,
    );
  }

  async admin(): Promise<Admin> {
    return (this.sharedAdmin ??= await this.connect(this.kafka.admin()));
  }

  async createTopic(topic: string, partitions = 1, configs: Record<string, string> = {}) {
    const configEntries = Object.entries(configs).map(([name, value]) => ({ name, value }));
    await (await this.admin()).createTopics({ topics: [{ topic, numPartitions: partitions, configEntries }] });
  }

  /** Produces records. A string stands for a record with that value and no key. */
  async produce(topic: string, records: (Message | string)[]) {
    this.sharedProducer ??= await this.producer();
    await this.sharedProducer.send({
      topic,
      messages: records.map((record) => (typeof record === "string" ? { value: record } : record)),
    });
  }

  async openTransaction(transactionalId: string, topic: string, value: string) {
    const producer = await this.producer({ transactionalId, transactionTimeout: 600_000, retry: { retries: 5 } });
    const transaction = await producer.transaction();
    await transaction.send({ topic, messages: [{ value, partition: 0 }] });
    return transaction;
  }

  /** Starts a classic consumer that stays at its committed offsets. */
  async joinGroup(groupId: string, topic: string) {
    const consumer = await this.connect(this.kafka.consumer({ groupId, maxWaitTimeInMs: 100 }));
    await consumer.subscribe({ topic, fromBeginning: true });
    await consumer.run({ autoCommit: false, eachBatch: () => Promise.resolve() });
    return consumer;
  }

  /** Commits one offset for each partition, starting at partition 0. */
  async commit(group: string, topic: string, offsets: (number | string)[]) {
    const consumer = await this.joinGroup(group, topic);
    // A fetch past the log end would make the consumer reset the offset.
    consumer.pause([{ topic }]);
    await consumer.commitOffsets(offsets.map((offset, partition) => ({ topic, partition, offset: String(offset) })));
    await consumer.disconnect();
  }

  async committedOffsets(groupId: string, topic: string): Promise<string[]> {
    const [offsets] = await (await this.admin()).fetchOffsets({ groupId, topics: [topic] });
    return (offsets?.partitions ?? []).toSorted((a, b) => a.partition - b.partition).map(({ offset }) => offset);
  }

  /** Receives records as a SQL worker and rejects them. */
  async reject(group: string, topic: string, count: number, reason: string) {
    await this.sql(`SELECT queue.metadata_queue_reject(receipt, ${literal(reason)})
      FROM queue.metadata_queue_receive(${literal(group)}, ${literal(topic)}, ${count})`);
  }

  /** Registers a schema through the registry's REST API and returns its ID. */
  async register(subject: string, schemaType: "AVRO" | "PROTOBUF" | "JSON", schema: string | object): Promise<number> {
    const { username, password } = this.credentials ?? {};
    const response = await fetch(`http://${this.gateway.registry}/subjects/${encodeURIComponent(subject)}/versions`, {
      method: "POST",
      headers: {
        "Content-Type": "application/json",
        ...(username && { Authorization: `Basic ${btoa(`${username}:${password ?? ""}`)}` }),
      },
      body: JSON.stringify({ schemaType, schema: typeof schema === "string" ? schema : JSON.stringify(schema) }),
    });
    if (!response.ok) throw new Error(`registering ${subject} failed: ${await response.text()}`);
    return ((await response.json()) as { id: number }).id;
  }

  /** Allows a user operations on one resource. */
  async allow(user: string, type: string, name: string, ...operations: string[]) {
    const rows = operations.map(
      (operation) => `(${[type, name, "LITERAL", `User:${user}`, operation].map(literal).join()})`,
    );
    await this
      .sql(`INSERT INTO queue.metadata_queue_kafka_acl (resource_type, resource_name, pattern_type, principal, operation)
      VALUES ${rows.join()}`);
  }

  private producer(config: ProducerConfig = {}): Promise<Producer> {
    return this.connect(this.kafka.producer({ createPartitioner: Partitioners.DefaultPartitioner, ...config }));
  }

  private async connect<T extends { connect(): Promise<void>; disconnect(): Promise<void> }>(client: T): Promise<T> {
    this.connected.push(client);
    await client.connect();
    return client;
  }
}
