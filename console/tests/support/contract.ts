import { Ajv2020 } from "ajv/dist/2020.js";
import { readFileSync } from "node:fs";
import { parse } from "yaml";

interface Description {
  paths: Partial<Record<string, Partial<Record<string, { responses: Partial<Record<string, { content?: object }>> }>>>>;
}

const description = parse(readFileSync(new URL("../../openapi.yaml", import.meta.url), "utf8")) as Description;
const ajv = new Ajv2020({ strict: false }).addSchema(description, "openapi");

/** Returns how an API response differs from openapi.yaml, or undefined if it conforms. */
export function contractViolation(method: string, path: string, status: number, body: string): string | undefined {
  const operation = description.paths[path]?.[method];
  if (!operation) return "the operation is not described";
  if (status === 500) return `internal error: ${body}`;

  let pointer = "/components/schemas/Error";
  if (status < 400) {
    const response = operation.responses[status];
    if (!response) return "the status is not described";
    if (!response.content) return body === "" ? undefined : "the body is not empty";
    pointer = `/paths/${path.replaceAll("/", "~1")}/${method}/responses/${status}/content/application~1json/schema`;
  }
  const validate = ajv.getSchema(`openapi#${pointer}`);
  if (!validate) return `${pointer} does not exist`;
  try {
    return validate(JSON.parse(body)) ? undefined : ajv.errorsText(validate.errors);
  } catch {
    return `the body is not JSON: ${body}`;
  }
}
