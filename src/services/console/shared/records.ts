/** Defines the calls for records: reading, searching and producing. */
import type { Call } from "./calls.js"

export const recordFormats = ["auto", "schema", "json", "text", "hex", "integer", "uuid"] as const
export type RecordFormat = (typeof recordFormats)[number]
export type BinaryFormat = "integer" | "uuid" | "internal" | "streams"

/** Records in the response to one call. */
export const pageRecordsMax = 1000
export const filterLengthMax = 2000
export const columnsMax = 20
/** The last sentence of a list of problems that has reached its limit. */
export const furtherProblems = "Further offsets are skipped."

export interface Decoding {
  readonly keyFormat: RecordFormat
  readonly valueFormat: RecordFormat
}

export interface RecordQuery extends Decoding {
  readonly topic: string
  /** Null: all. */
  readonly partition: number | null
  /** Leaves out the records of open and aborted transactions. */
  readonly isCommitted: boolean
  /** Text in the key, the value or a header. A record must match both filters; an empty one matches all. */
  readonly contains: string
  readonly where: string
  /** Paths of fields of the value, such as `lines.0.sku`. */
  readonly columns?: readonly string[] | undefined
}

export type Start =
  | { readonly from: "newest" | "oldest" }
  | { readonly from: "offset"; readonly offset: number }
  /** Only records with a timestamp from `time` up to, but not including, `until`. */
  | { readonly from: "time"; readonly time: number; readonly until?: number | undefined }

/**
 * The offsets of a partition that are still to be read, without `end`. `time` is about that of the next record, if it
 * is known. `span` is the number of offsets of the next backward read; 0: not chosen yet.
 */
export type Remaining = readonly [partition: number, start: number, end: number, time: number | null, span: number]

/** A key or a value. */
export interface Content {
  /** JSON has no spaces, and its numbers are as they were written. */
  readonly form: "json" | "text" | "hex"
  readonly text: string
  /** `text` is only the start. */
  readonly isCut?: true
  /** The id or guid of the schema with which it was decoded. */
  readonly schema?: number | string
  /** The format from which it was decoded without a schema. */
  readonly binary?: BinaryFormat
  /** The JSON of each of the `columns`, in a list only its start. Null: the field is missing. */
  readonly fields?: readonly (string | null)[]
  /** Why it is not decoded. */
  readonly error?: string
}

export interface ShownRecord {
  readonly partition: number
  readonly offset: number
  readonly timestamp: number | null
  /** Of the key, the value and the headers, without compression. */
  readonly bytes: number
  readonly key: Content | null
  readonly value: Content | null
  readonly headers: readonly { readonly name: string; readonly value: Content | null }[]
}

export interface Findings {
  readonly records: readonly ShownRecord[]
  readonly scannedRecords: number
  readonly scannedBytes: number
  /** Records for which the expression has no result. */
  readonly failedRecords: number
  readonly firstFailure: string | null
  /** One sentence for each part of the topic that was left out. */
  readonly problems: readonly string[]
}

export interface ReadInput extends RecordQuery {
  readonly start: Start
  /** Null: the first call. */
  readonly cursor: readonly Remaining[] | null
  /** Of the page that the cursor comes from. A topic that was created again is refused. */
  readonly topicId?: string | undefined
  readonly limit: number
  /** Keys, values and headers are not cut, and JSON without a schema is the stored text. */
  readonly isComplete?: boolean | undefined
}

/** A call ends after a short time, so it can have fewer records than `limit` although more follow. */
export interface RecordPage extends Findings {
  readonly topicId: string
  /** Empty: all is read. */
  readonly cursor: readonly Remaining[]
  /** For the first call: the cursor with which it began. */
  readonly opened: readonly Remaining[] | null
  /** For the first call: the partitions that are read only up to an open transaction. */
  readonly heldPartitions: readonly number[]
}

/** The next offset of each partition, by its index. Null: not known; it continues at its end. */
export type TailCursor = readonly (number | null)[]

/** The records are the newest ones, the newest first. */
export interface TailPage extends Findings {
  readonly topicId: string
  readonly cursor: TailCursor
  /** New offsets that were not read, because there are too many. */
  readonly skipped: number
  readonly workMs: number
}

export interface SchemaPlace {
  readonly subject: string
  readonly version: number
  /** The record has another Protobuf message than the first of the schema. */
  readonly isOtherMessage: boolean
}

export interface RecordDetail extends ShownRecord {
  readonly isAppendTime: boolean
  /** The stored bytes as base64. */
  readonly stored: {
    readonly key: string | null
    readonly value: string | null
    readonly headers: readonly (string | null)[]
  }
  readonly schemas: { readonly key: SchemaPlace | null; readonly value: SchemaPlace | null }
}

export interface SchemaChoice {
  readonly subject: string
  /** Default: the latest. */
  readonly version?: number | undefined
  readonly messageName?: string | undefined
}

export type Payload =
  | { readonly form: "text" | "base64"; readonly text: string }
  | ({ readonly form: "schema"; readonly text: string } & SchemaChoice)

export interface NewRecord {
  readonly topic: string
  /** Null: the producer chooses it. */
  readonly partition: number | null
  readonly key: Payload | null
  readonly value: Payload | null
  readonly headers: readonly { readonly name: string; readonly value: Payload | null }[]
}

export type Produced =
  | { readonly stored: "yes"; readonly partition: number; readonly offset: number }
  | { readonly stored: "no" | "maybe"; readonly reason: string }

export interface RecordCalls {
  "records.describe": Call<{ readonly topic: string }, { readonly partitions: number; readonly mayWrite: boolean }>
  /** Whether the registry has the subjects TOPIC-key and TOPIC-value. */
  "records.subjects": Call<{ readonly topic: string }, { readonly key: boolean; readonly value: boolean }>
  /** JSON for the schema. */
  "records.example": Call<SchemaChoice, { readonly text: string }>
  "records.read": Call<ReadInput, RecordPage>
  /** Without a cursor it returns the newest present records. */
  "records.tail": Call<RecordQuery & { readonly cursor: TailCursor | null }, TailPage>
  "records.get": Call<
    Decoding & { readonly topic: string; readonly partition: number; readonly offset: number },
    RecordDetail
  >
  /** If it fails with a status from 400 to 499, the record is not stored. */
  "records.produce": Call<NewRecord, Produced>
}
