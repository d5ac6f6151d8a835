import type { Clients } from "./clients";
import { numbered, ORDER_AVRO, ORDER_PROTOBUF } from "./payloads";

const ITEMS = ["green tea", "espresso beans", "oat milk", "scones", "marmalade", "teapot", "filter papers"];
const STATUSES = ["paid", "shipped", "paid", "created", "refunded"];

/** Creates a small shop's topics, groups, queue, capture, schemas, transaction and ACLs, so that every view has data. */
export async function createSampleData(clients: Clients) {
  await clients.createTopic("orders", 3, { "retention.ms": "2592000000" });
  await clients.createTopic("customers", 6, { "cleanup.policy": "compact" });
  await clients.createTopic("emails");
  await clients.createTopic("payments", 2);
  await clients.produce(
    "orders",
    numbered("order", 240).map((_, index) => order(index)),
  );
  await clients.produce(
    "customers",
    numbered("customer", 40).map((key) => ({ key, value: '{"plan":"free"}' })),
  );
  await clients.produce("emails", numbered("welcome", 30));

  await clients.commit("billing", "orders", [20, 31, 12]);
  await clients.commit("analytics", "orders", [5000, 0, 0]);
  await clients.commit("shipping", "orders", [70, 70, 70]);
  await clients.joinGroup("shipping", "orders");
  await clients.reject("mailers", "emails", 3, "550 5.1.1 The mailbox does not exist");
  await clients.sql("SELECT FROM queue.metadata_queue_receive('mailers', 'emails', 4, '1 hour')");
  await clients.sql("CREATE TABLE products (id int PRIMARY KEY); SELECT queue.metadata_queue_capture('products')");
  await clients.openTransaction("checkout-7", "payments", "pending");

  const note = { name: "note", type: ["null", "string"], default: null };
  await clients.register("invoices-value", "AVRO", ORDER_AVRO);
  await clients.register("invoices-value", "AVRO", { ...ORDER_AVRO, fields: [...ORDER_AVRO.fields, note] });
  await clients.register("shipments-value", "PROTOBUF", ORDER_PROTOBUF);
  await clients.allow("billing", "TOPIC", "orders", "READ", "DESCRIBE");
  await clients.allow("billing", "GROUP", "billing", "READ");
}

function order(index: number) {
  const id = 48_200 + index;
  const value = {
    id,
    status: STATUSES[index % STATUSES.length],
    item: ITEMS[index % ITEMS.length],
    total: (450 + ((index * 731) % 9000)) / 100,
    currency: "EUR",
    customer: `customer-${(index * 17) % 40}`,
  };
  return {
    key: `order-${id}`,
    value: JSON.stringify(value),
    timestamp: String(Date.now() - (240 - index) * 1371),
    headers: { source: "checkout", "trace-id": (id * 2_654_435_761).toString(16) },
  };
}
