import type { components } from "./schema";

type Schemas = components["schemas"];

export type Acl = Schemas["Acl"];
export type Config = Schemas["Config"];
export type Connector = Schemas["Connector"];
export type Finding = Schemas["Finding"];
export type Group = Schemas["Group"];
export type GroupSummary = Schemas["GroupSummary"];
export type Input = Schemas["Input"];
export type Job = Schemas["Job"];
export type KafkaRecord = Schemas["Record"];
export type OffsetChange = Schemas["OffsetChange"];
export type Overview = Schemas["Overview"];
export type Payload = Schemas["Payload"];
export type Produced = Schemas["Produced"];
export type Queue = Schemas["Queue"];
export type RecordPage = Schemas["RecordPage"];
export type RecordQuery = Schemas["RecordQuery"];
export type Session = Schemas["Session"];
export type Topic = Schemas["Topic"];
export type TopicSummary = Schemas["TopicSummary"];
export type Transaction = Schemas["Transaction"];
