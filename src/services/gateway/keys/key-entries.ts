/** Declares the entries of an idempotency key. Each is stored as a version (one byte) and the message. */
import { Buffer } from "node:buffer"
import { Reader } from "../../../core/base/reader.js"
import { array, bool, bytes, type InputOf, int16, int32, int64, string, uint32 } from "../../../core/protocol/field.js"
import { message, type MessageValue } from "../../../core/protocol/message.js"

const version = 0
const optional = (tag: number) => ({ taggedVersions: "0+", tag }) as const

const keyEntry = message({
  name: "KeyEntry",
  versions: "0",
  flexible: "0+",
  fields: {
    // Batches that may be stored from now on. All batches of a key are numbered in this order.
    begun: array({
      partition: int32(),
      // of the records in the body
      indexes: array(int32()),
      // for lines: one for each index
      digests: array(uint32()),
      // in a transaction, where it is known before the commit
      baseOffset: int64({ ...optional(0), default: -1 }),
    }),
    // Of each batch, `count` records after `skipped` are stored. Its others never will be.
    ended: array({ batch: int32(), skipped: int32(), count: int32(), baseOffset: int64(), logAppendTimeMs: int64() }),
    // a second request continues the batches that have not ended
    joins: bool(optional(0)),
    // The rest describes `begun`.
    bodyDigest: bytes(optional(1)),
    producerId: int64(optional(2)),
    producerEpoch: int16(optional(3)),
    transactionalId: string(optional(4)),
    // for records without a timestamp, and the start of delays
    timeMs: int64(optional(5)),
    // the transaction version of the producer
    isVersion2: bool(optional(6)),
    // A batch must have the same size in every request, so it keeps the trace context of the first one.
    traceParent: string(optional(7)),
    traceState: string(optional(8)),
  },
})

export type KeyEntry = MessageValue<typeof keyEntry>
export type NewEntry = Partial<InputOf<typeof keyEntry.fields>>
export type BatchEnd = KeyEntry["ended"][number]

export const encodeEntry = (entry: NewEntry): Buffer =>
  Buffer.concat([Buffer.of(version), keyEntry.encodeToBuffer({ begun: [], ended: [], ...entry }, version)])

export const decodeEntry = (stored: Buffer): KeyEntry => keyEntry.decode(new Reader(stored, 1), stored[0]!)
