/** Declares the records that readers get, and the parts of records that all folders share. */

/** A record that a consumer returns. Key, value and headers refer to the memory of the response and may be kept. */
export interface ConsumerRecord {
  readonly topic: string
  readonly partition: number
  readonly offset: bigint
  /** Milliseconds since 1970. -1: none. */
  readonly timestamp: number
  /**
   * Set if the timestamp is the time of the broker (`message.timestamp.type`). Otherwise it is the time of the
   * producer.
   */
  readonly timestampType?: "LogAppendTime"
  readonly key: Buffer | null
  /** null: a tombstone. */
  readonly value: Buffer | null
  readonly headers: readonly { readonly key: string; readonly value: Buffer | null }[]
}

export type Bytes = string | Uint8Array | null | undefined

export type HeaderValue = string | Uint8Array | null

export interface Header {
  readonly key: string
  readonly value: HeaderValue
}

/** Headers by name, where a name may have several values, or as a list with a fixed order. */
export type Headers = Readonly<Record<string, HeaderValue | readonly HeaderValue[]>> | readonly Header[]

const isList = (headers: Headers): headers is readonly Header[] => Array.isArray(headers)

export function listOf(headers: Headers): readonly Header[] {
  if (isList(headers)) return headers
  return Object.entries(headers).flatMap(([key, value]): Header[] =>
    typeof value === "object" && value !== null && !(value instanceof Uint8Array)
      ? value.map((each) => ({ key, value: each }))
      : [{ key, value }],
  )
}

export interface RecordMetadata {
  readonly topic: string
  readonly partition: number
  readonly offset: bigint
  readonly timestamp: number
}
