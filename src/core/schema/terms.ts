/** Defines types of schemas, references and compatibility levels. Browsers load it too, so it does not use Node. */

export const schemaTypes = ["JSON", "PROTOBUF", "AVRO"] as const
export type SchemaType = (typeof schemaTypes)[number]

export interface SchemaReference {
  /** The name in the text: a full name in Avro, a `$ref` without fragment in JSON Schema, an import in Protobuf. */
  readonly name: string
  readonly subject: string
  readonly version: number
}

export const compatibilityLevels = [
  ...["NONE", "BACKWARD", "FORWARD", "FULL"],
  ...["BACKWARD_TRANSITIVE", "FORWARD_TRANSITIVE", "FULL_TRANSITIVE"],
] as const
export type CompatibilityLevel = (typeof compatibilityLevels)[number]
