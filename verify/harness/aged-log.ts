/**
 * Appends batches to the files of cleanly stopped nodes, so that days of traffic take seconds.
 *
 * The broker's own code builds the indexes. Unless `storeProducers` is called, the next start replays the new batches.
 */
import * as fs from "node:fs"
import { basename, dirname, join } from "node:path"
import * as files from "../../src/broker/storage/files/checkpoint-files.js"
import { ProducerState } from "../../src/broker/storage/producers/producer-state.js"
import { segmentBases } from "../../src/broker/storage/recovery/missing-files.js"
import { Segment, segmentName, segmentSuffixes } from "../../src/broker/storage/segment/segment.js"
import * as header from "../../src/core/protocol/batch-header.js"
import { batchesIn } from "../../src/core/protocol/record-batch.js"

export const MiB = 2 ** 20
const indexIntervalBytes = 4096

const basesIn = (folder: string): number[] => segmentBases(fs.readdirSync(folder).sort())
const logFile = (folder: string, base: number): string => join(folder, `${segmentName(base)}${segmentSuffixes.log}`)

/** The sizes of the segments in the folder of a partition. The last one is active. */
export const segmentSizes = (folder: string): number[] =>
  basesIn(folder).map((base) => fs.statSync(logFile(folder, base), { throwIfNoEntry: false })?.size ?? 0)

export function batchesOf(folder: string): Buffer[] {
  const bytes = Buffer.concat(basesIn(folder).map((base) => fs.readFileSync(logFile(folder, base))))
  return Array.from(batchesIn(bytes), ({ start, end }) => bytes.subarray(start, end))
}

const readOffsets = (file: string): Map<string, files.OffsetCheckpoint> =>
  files.decodeOffsetCheckpoint(fs.readFileSync(file))!

export const checkpointOf = (folder: string, name: string): number | undefined =>
  fs.existsSync(join(dirname(folder), name))
    ? readOffsets(join(dirname(folder), name)).get(basename(folder))?.offset
    : undefined

export class AgedLog {
  endOffset: number
  #active: Segment
  readonly #leaderEpoch: number
  readonly #pending = Buffer.alloc(4 * MiB)
  #pendingBytes = 0

  /** All folders get the same batches. Their logs must have records, the same end and the same active segment. */
  constructor(private readonly folders: readonly string[]) {
    const [first] = folders as [string]
    const base = basesIn(first).at(-1)!
    const bytes = fs.readFileSync(logFile(first, base))
    if (folders.some((each) => basesIn(each).at(-1) !== base || segmentSizes(each).at(-1) !== bytes.length))
      throw new Error(`the active segments differ: ${folders.join(", ")}`)
    this.#active = new Segment(base, 0, 0).startEmpty()
    this.#active.append(bytes, indexIntervalBytes)
    this.endOffset = checkpointOf(first, files.recoveryPointFile)!
    // A leader may have begun an epoch that has no records, and that the other replicas do not know.
    const epochs = files
      .decodeLeaderEpochs(fs.readFileSync(join(first, files.leaderEpochFile)))!
      .filter(({ startOffset }) => startOffset < this.endOffset)
    this.#leaderEpoch = epochs.at(-1)!.epoch
    this.#writeAll(files.leaderEpochFile, files.encodeLeaderEpochs(epochs))
  }

  get activeBytes(): number {
    return this.#active.size
  }

  /** Sets the offset and the leader epoch in `batch`. */
  append(batch: Buffer): void {
    if (this.#pendingBytes + batch.length > this.#pending.length) this.#flush()
    this.#index(batch)
    this.#pendingBytes += batch.copy(this.#pending, this.#pendingBytes)
  }

  /** Like `append`, but the file gets a hole, which takes no disk space. A node that reads it reports damage. */
  appendHole(batch: Buffer): void {
    this.#flush()
    this.#index(batch)
  }

  /** Appends all the batches as often as they fit into an active segment of this size. */
  repeat(batches: readonly Buffer[], activeBytesMax: number): this {
    const { length } = Buffer.concat(batches)
    while (this.activeBytes + length <= activeBytesMax) for (const batch of batches) this.append(batch)
    return this
  }

  /** Begins a new segment. The folders share the indexes of the full one, so they must be on one file system. */
  roll(): void {
    this.#flush()
    this.#active.seal()
    const [first, ...others] = this.folders as [string, ...string[]]
    for (const [name, bytes] of this.#indexFiles()) {
      fs.writeFileSync(join(first, name), bytes)
      for (const folder of others) {
        fs.rmSync(join(folder, name), { force: true })
        fs.linkSync(join(first, name), join(folder, name))
      }
    }
    this.#active = new Segment(this.endOffset, 0, 0).startEmpty()
  }

  /** Writes the snapshot that a checkpoint leaves in a log without idempotent producers. */
  storeProducers(): void {
    this.#writeAll(`${segmentName(this.endOffset)}${segmentSuffixes.snapshot}`, new ProducerState().encodeSnapshot())
  }

  /** Writes the rest, and marks all records as flushed and committed. */
  close(): void {
    this.#flush()
    for (const [name, bytes] of this.#indexFiles()) this.#writeAll(name, bytes)
    for (const folder of this.folders)
      for (const name of [files.recoveryPointFile, files.highWatermarkFile]) {
        const file = join(dirname(folder), name)
        const offsets = readOffsets(file)
        offsets.set(basename(folder), { ...offsets.get(basename(folder))!, offset: this.endOffset })
        fs.writeFileSync(file, files.encodeOffsetCheckpoint([...offsets.values()]))
      }
  }

  #index(batch: Buffer): void {
    header.setBatchBaseOffset(batch, 0, this.endOffset)
    header.setBatchLeaderEpoch(batch, 0, this.#leaderEpoch)
    this.#active.appendBatch(batch, 0, batch.length, indexIntervalBytes)
    this.endOffset = header.batchLastOffset(batch) + 1
  }

  #indexFiles(): (readonly [name: string, bytes: Buffer])[] {
    const kinds = ["offsetIndex", "timeIndex"] as const
    return kinds.map((kind) => [this.#active.fileName(segmentSuffixes[kind]), this.#active[kind]!.entries.encoded()])
  }

  #flush(): void {
    if (this.#pendingBytes === 0) return
    for (const folder of this.folders) {
      const file = fs.openSync(logFile(folder, this.#active.baseOffset), fs.constants.O_WRONLY | fs.constants.O_CREAT)
      fs.writeSync(file, this.#pending, 0, this.#pendingBytes, this.activeBytes - this.#pendingBytes)
      fs.closeSync(file)
    }
    this.#pendingBytes = 0
  }

  #writeAll(name: string, bytes: Buffer): void {
    for (const folder of this.folders) fs.writeFileSync(join(folder, name), bytes)
  }
}
