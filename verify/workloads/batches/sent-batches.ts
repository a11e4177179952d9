/** Writes valid and malformed batches for the workload `batches`, and remembers what was acknowledged. */
import { Errors } from "../../../src/core/protocol/errors.js"
import { malformations, malformedBatch } from "../../../src/core/protocol/fixtures/malformed-batches.js"
import { buildBatch } from "../../../src/core/protocol/record-batch.js"
import type { SeededRandom } from "../../../src/core/sim/random.js"
import type { MirrorSite } from "../../../src/programs/node/fixtures/mirror-site.js"
import { expect } from "../mirror/model.js"

export interface SentBatch {
  readonly partition: number
  readonly keys: readonly string[]
  /** The value of each record begins with this number and a colon. */
  readonly id: number
  readonly timestamp: number
  readonly isMalformed: boolean
  readonly bytes: Buffer
  /** Undefined: it was not acknowledged. */
  baseOffset: number | undefined
}

const codecs = ["gzip", "snappy", "lz4", "zstd"] as const

export const idOf = (value: Uint8Array | null): number => Number.parseInt(String(value?.subarray(0, 12)), 10)

export class SentBatches {
  readonly all: SentBatch[] = []
  /** What every broker has had as its setting since the start. Undefined: it has changed. */
  validation: string | undefined

  constructor(
    private readonly site: MirrorSite,
    private readonly random: SeededRandom,
    private readonly firstTimestamp: number,
  ) {}

  acknowledged(partition: number): (SentBatch & { readonly baseOffset: number })[] {
    const own = this.all.filter((each) => each.partition === partition && each.baseOffset !== undefined)
    return own.toSorted((a, b) => a.baseOffset! - b.baseOffset!) as (SentBatch & { baseOffset: number })[]
  }

  /** One attempt. A batch with `paddingBytes` is not compressed, so it keeps its size. */
  async write(partition: number, isMalformed: boolean, paddingBytes = 0): Promise<void> {
    const { random } = this
    const id = this.all.length
    const timestamp = this.firstTimestamp + id
    const keys = Array.from({ length: random.between(2, 5) }, () => `k${random.int(6)}`)
    const value = Buffer.from(`${id}:`.padEnd(Math.floor(paddingBytes / keys.length)))
    const records = keys.map((key) => ({ key: Buffer.from(key), value }))
    const codec = random.pick(codecs)
    const bytes = isMalformed
      ? malformedBatch(random.pick(malformations), records, codec, timestamp)
      : buildBatch({ records, timestamp, compression: paddingBytes > 0 ? "none" : codec })
    const sent: SentBatch = { partition, keys, id, timestamp, isMalformed, bytes, baseOffset: undefined }
    this.all.push(sent)
    const answer = await this.site.write(partition, bytes)
    if (answer?.errorCode === Errors.NONE) sent.baseOffset = answer.baseOffset
    const isRefused = answer?.errorCode === Errors.INVALID_RECORD
    expect(!isRefused || (isMalformed && this.validation !== "header"), `batch ${id} is refused`)
    expect(!isMalformed || this.validation !== "records" || sent.baseOffset === undefined, `batch ${id} is stored`)
  }
}
