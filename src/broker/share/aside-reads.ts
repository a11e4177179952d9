/** Reads chosen ranges of a partition's log in steps, for `generations.ts`. The ranges can change between the steps. */
import type { Offset } from "../../core/base/ids.js"
import { pause } from "../../core/env/waiting.js"
import { errorByCode, Errors } from "../../core/protocol/errors.js"
import type { RecordView } from "../../core/protocol/record-batch.js"
import { Chunk } from "./chunk.js"
import type { LoadedPartition } from "./loaded-partition.js"
import type { StateBatch } from "./state-client.js"

const readBytes = 256 << 10
/** Above the step of `key-scan.ts`, so that a read reaches the end of a growing log. */
const recordsPerStep = 4000
export const rangesPerLookup = 256
/** After a longer gap, the records before the next range are not decoded. */
const decodedGapMax = 256
const failedReadPauseMs = 200

export type Range = Pick<StateBatch, "firstOffset" | "lastOffset">

export interface Reading<R extends Range> {
  /** The next few ranges that end at or after the offset, in their order. None: the read is complete. */
  rangesFrom(offset: Offset): R[]
  /** `record` is undefined if it is damaged. The call must not finish a later record. */
  visit(offset: Offset, record: RecordView | undefined, range: R): void
  stepped?(): void
  /** Called at once when no range is left. */
  ended?(): void
}

/** It lasts for several steps, because a batch can be decoded only from its start. */
interface OpenChunk {
  readonly chunk: Chunk
  records: ReturnType<Chunk["recordsFrom"]>
}

/** Its ranges are valid for one step. */
class Cursor<R extends Range> {
  /** In descending order. */
  #ranges: R[] = []

  constructor(private readonly reading: Reading<R>) {}

  get range(): R {
    return this.#ranges.at(-1)!
  }

  /** The first offset of a range from this one on. Infinite: there is none. */
  from(offset: Offset): Offset {
    while ((this.#ranges.at(-1)?.lastOffset ?? offset) < offset) this.#ranges.pop()
    if (this.#ranges.length === 0) this.#ranges = this.reading.rangesFrom(offset).reverse()
    return Math.max(offset, this.#ranges.at(-1)?.firstOffset ?? Infinity)
  }
}

/** Why the keys from an offset on are not known. Undefined: there is nothing to read now. */
export const readFailureOf = (offset: Offset, code: number): string | undefined =>
  code === Errors.NONE ? undefined : `the keys at offset ${offset} cannot be read (${errorByCode(code)?.name})`

export const pauseAfterFailedRead = ({ env }: LoadedPartition): Promise<void> => pause(env.timers, failedReadPauseMs)

export class AsideReads {
  failure: string | undefined
  isStopped = false

  constructor(private readonly loaded: LoadedPartition) {}

  /** A failed read is repeated until it succeeds. */
  async read<R extends Range>(reading: Reading<R>): Promise<void> {
    const { env, window, writer } = this.loaded
    let open: OpenChunk | undefined
    for (let offset = window.runs.start; !this.isStopped;) {
      const cursor = new Cursor(reading)
      const wanted = cursor.from(offset)
      if (wanted === Infinity) return reading.ended?.()
      if (!open?.chunk.has(wanted)) {
        offset = wanted
        open = await this.#openAt(offset)
        continue
      }
      offset = this.#step(open, offset, cursor, reading)
      reading.stepped?.()
      if (new Cursor(reading).from(offset) === Infinity) return reading.ended?.()
      // A read from memory does not let other requests run.
      await (window.hasManyChanges ? writer.flush() : env.longWork.pause())
    }
  }

  async #openAt(offset: Offset): Promise<OpenChunk | undefined> {
    const chunk = await this.loaded.read(offset, readBytes)
    this.failure = chunk instanceof Chunk ? undefined : readFailureOf(offset, chunk)
    if (chunk instanceof Chunk) return { chunk, records: chunk.recordsFrom(offset) }
    await pauseAfterFailedRead(this.loaded)
    return undefined
  }

  /** `open` has the records from `first` on. Returns the offset below which all ranges are visited. */
  #step<R extends Range>(open: OpenChunk, first: Offset, cursor: Cursor<R>, reading: Reading<R>): Offset {
    const { chunk } = open
    let [from, wanted] = [first, cursor.from(first)]
    for (let left = recordsPerStep; left > 0 && wanted <= chunk.last; left--) {
      if (wanted - from > decodedGapMax && chunk.indexAt(wanted) > chunk.indexAt(from))
        open.records = chunk.recordsFrom(wanted)
      const { done, value } = open.records.next()
      const offset = done ? chunk.last + 1 : value.offset
      // The log lacks these jobs.
      for (; wanted < offset; wanted = cursor.from(wanted + 1)) this.loaded.window.drop(wanted)
      from = done ? offset : offset + 1
      if (done || wanted > offset) continue
      reading.visit(offset, value.record, cursor.range)
      wanted = cursor.from(from)
    }
    return from
  }
}
