export const ORDER_AVRO = {
  type: "record",
  name: "Order",
  fields: [
    { name: "item", type: "string" },
    { name: "count", type: "long" },
  ],
};

export const ORDER_PROTOBUF = 'syntax = "proto3";\n\nmessage Order {\n  string item = 1;\n  int32 count = 2;\n}\n';

/** Prefixes bytes with the schema ID, as Confluent's serializers do. */
function framed(schemaId: number, ...parts: (number[] | string)[]): Buffer {
  const header = Buffer.alloc(5);
  header.writeInt32BE(schemaId, 1);
  return Buffer.concat([header, ...parts.map((part) => Buffer.from(part))]);
}

/** The item's length and the count must be below 64, so that each is one zigzag byte. */
export function avroOrder(schemaId: number, item: string, count: number): Buffer {
  return framed(schemaId, [item.length * 2], item, [count * 2]);
}

export function protobufOrder(schemaId: number, item: string, count: number): Buffer {
  const firstMessage = [0];
  return framed(schemaId, firstMessage, [0x0a, item.length], item, [0x10, count]);
}

/** Returns the strings `prefix-0`, `prefix-1` and so on. */
export function numbered(prefix: string, count: number): string[] {
  return Array.from({ length: count }, (_, index) => `${prefix}-${index}`);
}
