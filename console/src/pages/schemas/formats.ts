export const FORMAT_NAMES = { AVRO: "Avro", PROTOBUF: "Protobuf", JSON: "JSON Schema" };
