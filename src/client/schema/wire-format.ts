/** Reads and writes the id of a schema in a record, as Confluent's serializers do. */
import type { ConsumerRecord } from "../record.js"

export type RecordHeaders = ConsumerRecord["headers"]

const idMagic = 0
const guidMagic = 1
/** The magic byte and the id. */
export const prefixBytes = 5
const guidPrefixBytes = 17

export const schemaHeaderNames = { key: "__key_schema_id", value: "__value_schema_id" } as const

export function writePrefix(bytes: Buffer, id: number): void {
  bytes[0] = idMagic
  bytes[1] = id >>> 24
  bytes[2] = id >>> 16
  bytes[3] = id >>> 8
  bytes[4] = id
}

/** Undefined: the bytes have no such prefix. */
export const idInPrefix = (bytes: Buffer): number | undefined =>
  bytes.length >= prefixBytes && bytes[0] === idMagic
    ? (bytes[1]! << 24) | (bytes[2]! << 16) | (bytes[3]! << 8) | bytes[4]!
    : undefined

/** The last header with this name counts. */
export function lastHeader(headers: RecordHeaders, name: string): Buffer | null {
  for (let at = headers.length - 1; at >= 0; at--) if (headers[at]!.key === name) return headers[at]!.value
  return null
}

export interface Framed {
  /** An id or a guid. */
  readonly schema: number | string
  /** The payload begins at `at`. In Protobuf it includes the path of the message type. */
  readonly bytes: Buffer
  readonly at: number
}

/** `header` is the value of the schema header. Undefined: there is no valid id or guid. */
export function unframe(bytes: Buffer, header: Buffer | null): Framed | undefined {
  const marked = header ?? bytes
  const hasGuid = header !== null && header[0] === guidMagic && header.length >= guidPrefixBytes
  const schema = hasGuid ? guidText(header.toString("hex", 1, guidPrefixBytes)) : idInPrefix(marked)
  if (schema === undefined) return undefined
  const at = hasGuid ? guidPrefixBytes : prefixBytes
  if (header === null) return { schema, bytes, at }
  return { schema, bytes: header.length === at ? bytes : Buffer.concat([header.subarray(at), bytes]), at: 0 }
}

const guidText = (hex: string): string => hex.replace(/^(.{8})(.{4})(.{4})(.{4})/, "$1-$2-$3-$4-")
