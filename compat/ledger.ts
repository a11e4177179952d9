/**
 * Records what a writer sent to one partition and what was acknowledged, and checks that the log contains it.
 *
 * Used by `kill-loop`, `power-cut` and `small-disk`. Each partition has one writer, which sends batches in the order of
 * their sequence numbers, several at once. A plain writer drops batches whose outcome is unknown. An idempotent writer
 * sends them again, so every sequence number must be in the log exactly once.
 */
import type { RecordView } from "../src/core/protocol/record-batch.js"
import { crc32c } from "../src/core/base/crc32c.js"
import { buildBatch } from "../src/core/protocol/record-batch.js"

export interface SentBatch {
  readonly firstSequence: number
  readonly count: number
  readonly valueBytes: number
  /** The acknowledged offset, or -1 if the batch has not been acknowledged. */
  baseOffset: number
}

export interface Findings {
  records: number
  /** Number of acknowledged records that are not at their offset. */
  lost: number
  /** Number of deleted topics, and of deleted or aborted records, that can be read. */
  returned: number
  /** Number of records whose sequence number is not higher than the previous one, including duplicates. */
  reordered: number
  /** Number of records that were never sent, or whose bytes differ from those that were sent. */
  foreign: number
  /** Number of offsets that are missing between records. */
  gaps: number
  /** Descriptions of the first findings. */
  readonly examples: string[]
}

export const noFindings = (): Findings => ({
  records: 0,
  lost: 0,
  returned: 0,
  reordered: 0,
  foreign: 0,
  gaps: 0,
  examples: [],
})
export const isClean = (findings: Findings): boolean =>
  findings.lost + findings.returned + findings.reordered + findings.foreign + findings.gaps === 0

const valueHeaderBytes = 14
const examplesMax = 5

type FindingKind = Exclude<keyof Findings, "records" | "examples">

export function addFinding(findings: Findings, kind: FindingKind, count: number, text: string): void {
  findings[kind] += count
  if (findings.examples.length < examplesMax) findings.examples.push(text)
}

/** The value consists of a checksum of the rest, the id of the ledger, the sequence number and filler. */
function encodeValue(ledgerId: number, sequence: number, bytes: number): Buffer {
  const value = Buffer.alloc(Math.max(bytes, valueHeaderBytes), (sequence * 31 + ledgerId) & 0xff)
  value.writeInt32BE(ledgerId, 4)
  value.writeUIntBE(sequence, 8, 6)
  value.writeUInt32BE(crc32c(value, 4, value.length), 0)
  return value
}

function sequenceOf(value: Buffer | null, ledgerId: number): number | undefined {
  if (value === null || value.length < valueHeaderBytes) return undefined
  if (value.readUInt32BE(0) !== crc32c(value, 4, value.length) || value.readInt32BE(4) !== ledgerId) return undefined
  return value.readUIntBE(8, 6)
}

export interface IdempotentProducer {
  readonly producerId: number
  readonly producerEpoch: number
}

/** The position that a verification has reached. A new object starts at the beginning of the log. */
export class VerifiedUpTo {
  lastSequence = -1
  acknowledgedIndex = 0

  constructor(public offset: number = 0) {}
}

export class PartitionLedger {
  static #count = 0
  /** With it, the records of a deleted topic are foreign in a new topic of the same name. */
  readonly #id: number = PartitionLedger.#count++
  /** Ordered by sequence number and offset. */
  readonly acknowledged: SentBatch[] = []
  acknowledgedRecords = 0
  #nextSequence = 0
  #unresolved: SentBatch[] = []

  constructor(
    readonly partition: number,
    readonly producer: IdempotentProducer | undefined,
    readonly valueBytes: number,
  ) {}

  nextBatch(count: number, valueBytes: number = this.valueBytes): SentBatch {
    const batch = { firstSequence: this.#nextSequence, count, valueBytes, baseOffset: -1 }
    this.#nextSequence += count
    this.#unresolved.push(batch)
    return batch
  }

  /**
   * Returns the batches that a new connection must send first. The unacknowledged batches of a plain writer are
   * dropped: they may or may not be in the log.
   */
  resend(): SentBatch[] {
    if (this.producer === undefined) this.#unresolved = []
    return [...this.#unresolved]
  }

  encode(batch: SentBatch): Buffer {
    const records = Array.from({ length: batch.count }, (_, i) => ({
      value: encodeValue(this.#id, batch.firstSequence + i, batch.valueBytes),
    }))
    const producer = this.producer === undefined ? {} : { ...this.producer, baseSequence: batch.firstSequence }
    return buildBatch({ records, timestamp: Date.now(), ...producer })
  }

  acknowledge(batch: SentBatch, baseOffset: number): void {
    batch.baseOffset = baseOffset
    this.acknowledged.push(batch)
    this.acknowledgedRecords += batch.count
    this.#resolve(batch)
  }

  /**
   * Called if the broker reports that it already has the batch, without an offset. The verification checks whether this
   * is true.
   */
  alreadyThere(batch: SentBatch): void {
    this.#resolve(batch)
  }

  #resolve(batch: SentBatch): void {
    this.#unresolved = this.#unresolved.filter((one) => one !== batch)
  }

  /** Checks the records from position `at` on and advances it. `records` must end at the high watermark. */
  async verify(
    records: AsyncIterable<RecordView>,
    at: VerifiedUpTo,
    findings: Findings,
    where: string = `partition ${this.partition}`,
  ): Promise<void> {
    const note = (kind: FindingKind, count: number, text: string): void =>
      addFinding(findings, kind, count, `${where}: ${text}`)
    for await (const { offset, value } of records) {
      findings.records += 1
      if (offset !== at.offset) note("gaps", 1, `expected offset ${at.offset}, found ${offset}`)
      at.offset = offset + 1
      const sequence = sequenceOf(value, this.#id)
      if (sequence === undefined || sequence >= this.#nextSequence) {
        note("foreign", 1, `offset ${offset} has a value that was never sent to it`)
        continue
      }
      if (sequence <= at.lastSequence)
        note(
          "reordered",
          1,
          `offset ${offset} has sequence ${sequence}, but the record before it has ${at.lastSequence}`,
        )
      const followsDeleted = at.lastSequence < 0 && offset > 0
      if (this.producer !== undefined && !followsDeleted && sequence !== at.lastSequence + 1) {
        note(
          "lost",
          1,
          `offset ${offset} of an idempotent producer has sequence ${sequence}, expected ${at.lastSequence + 1}`,
        )
      }
      at.lastSequence = sequence
      let due = this.acknowledged[at.acknowledgedIndex]
      // Batches that were sent again and were already stored have offsets that an earlier verification has read.
      while (due !== undefined && due.baseOffset + due.count <= offset) due = this.acknowledged[++at.acknowledgedIndex]
      if (due === undefined || offset < due.baseOffset) continue
      const expected = due.firstSequence + (offset - due.baseOffset)
      if (sequence !== expected)
        note("lost", 1, `offset ${offset} has sequence ${sequence}, but ${expected} was acknowledged there`)
      if (offset === due.baseOffset + due.count - 1) at.acknowledgedIndex += 1
    }
    for (; at.acknowledgedIndex < this.acknowledged.length; at.acknowledgedIndex++) {
      const due = this.acknowledged[at.acknowledgedIndex]!
      const missing = Math.min(due.count, due.baseOffset + due.count - at.offset)
      if (missing > 0)
        note(
          "lost",
          missing,
          `the partition ends at ${at.offset}, but ${due.count} records from offset ${due.baseOffset} on were acknowledged`,
        )
    }
  }
}
