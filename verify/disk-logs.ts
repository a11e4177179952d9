/**
 * Reads the logs on a simulated disk from outside, without asking the node: which batches exist, and which of them are
 * safely on the disk.
 *
 * Reads Kafka's folders and files and the journal, and reads again only those that changed. Data that a node has only
 * in memory is not visible.
 */
import { firstEndingAfter } from "./checkers/cluster/committed-records.js"
import {
  batchBaseOffset,
  batchBytes,
  batchChecksum,
  batchHeaderBytes,
  batchLastOffset,
  batchLeaderEpoch,
} from "../src/core/protocol/batch-header.js"
import { parseSnapshotFileName } from "../src/broker/raft/snapshot-file.js"
import {
  decodeOffsetCheckpoint,
  decodePartitionMetadata,
  logStartOffsetFile,
  partitionMetadataFile,
} from "../src/broker/storage/files/checkpoint-files.js"
import type { SimulatedDisk } from "../src/core/sim/disk.js"
import { Inode } from "../src/core/sim/inode.js"
import { Folder } from "../src/core/sim/names.js"
import type { JournalEntry } from "../src/broker/storage/journal/format.js"
import { asWritten, isBeingRepaired } from "./changed-batches.js"
import { journalOf, placeOf } from "./disk-journal.js"

export interface StoredBatch {
  readonly baseOffset: number
  readonly nextOffset: number
  readonly leaderEpoch: number
  readonly checksum: number
  readonly file: Inode
  readonly from: number
  readonly to: number
  /** For a batch in the journal: the same batch in its segment, once that has it. */
  inSegment?: StoredBatch | undefined
}

interface ReadFile {
  rewrites: number
  readTo: number
  batches: StoredBatch[]
}

const folderName = /^(.+)-(\d+)$/
const logFile = /^\d{20}\.log$/
export const metadataTopic = "__cluster_metadata"

const bytesOf = (batch: StoredBatch): Buffer => asWritten(batch.file, batch.from, batch.to)

/** The log of one replica. */
export class StoredLog {
  constructor(readonly batches: readonly StoredBatch[]) {}

  get startOffset(): number {
    return this.batches[0]?.baseOffset ?? 0
  }

  get endOffset(): number {
    return this.batches.at(-1)?.nextOffset ?? 0
  }

  /** Returns the index of the first batch that ends after the offset. */
  indexOf(offset: number): number {
    return firstEndingAfter(this.batches, offset)
  }

  at(offset: number): StoredBatch | undefined {
    const batch = this.batches[this.indexOf(offset)]
    return batch !== undefined && batch.baseOffset <= offset ? batch : undefined
  }

  bytes(batch: StoredBatch): Buffer {
    return bytesOf(batch)
  }
}

const files = new WeakMap<Inode, ReadFile>()

function batchesOf(file: Inode): readonly StoredBatch[] {
  let known = files.get(file)
  if (known === undefined || known.rewrites !== file.rewrites)
    files.set(file, (known = { rewrites: file.rewrites, readTo: 0, batches: [] }))
  known.readTo = readBatches(file, known.readTo, file.size, known.batches)
  return known.batches
}

/** Adds the complete batches between two positions to `batches`. Returns where they end. */
function readBatches(file: Inode, from: number, end: number, batches: StoredBatch[]): number {
  while (from + batchHeaderBytes <= end) {
    const header = asWritten(file, from, from + batchHeaderBytes)
    const to = from + batchBytes(header)
    if (to < from + batchHeaderBytes || to > end) break
    batches.push({
      baseOffset: batchBaseOffset(header),
      nextOffset: batchLastOffset(header) + 1,
      leaderEpoch: batchLeaderEpoch(header),
      checksum: batchChecksum(header),
      file,
      from,
      to,
      inSegment: undefined,
    })
    from = to
  }
  return from
}

const entryBatches = new WeakMap<JournalEntry, StoredBatch[]>()

function batchesIn(entry: JournalEntry): readonly StoredBatch[] {
  let batches = entryBatches.get(entry)
  if (batches === undefined) {
    const { file, from } = placeOf(entry)
    entryBatches.set(entry, (batches = []))
    readBatches(file, from, from + entry.bytes.length, batches)
  }
  return batches
}

/** The batches that a segment has after a replay of these entries. */
function replayed(stored: readonly StoredBatch[], entries: readonly JournalEntry[] = []): readonly StoredBatch[] {
  if (entries.length === 0) return stored
  const batches: StoredBatch[] = []
  let next = 0
  let position = 0
  const takeStored = (end: number) => {
    for (; next < stored.length && stored[next]!.from === position && position < end; next++) {
      batches.push(stored[next]!)
      position = stored[next]!.to
    }
  }
  for (const entry of entries) {
    takeStored(entry.position)
    if (position !== entry.position) return batches
    for (const batch of batchesIn(entry)) {
      const twin = stored[next]?.from === position ? stored[next++] : undefined
      batch.inSegment = twin?.checksum === batch.checksum ? twin : undefined
      batches.push(batch)
      position += batch.to - batch.from
    }
  }
  takeStored(Number.POSITIVE_INFINITY)
  return batches
}

const topicIds = new WeakMap<
  Inode,
  { readonly rewrites: number; readonly size: number; readonly topicId: string | undefined }
>()

function topicIdIn(file: Inode): string | undefined {
  let known = topicIds.get(file)
  if (known === undefined || known.rewrites !== file.rewrites || known.size !== file.size) {
    const { rewrites, size } = file
    topicIds.set(file, (known = { rewrites, size, topicId: decodePartitionMetadata(file.contents()) }))
  }
  return known.topicId
}

export const isDurable = ({ file, from, to, inSegment }: StoredBatch): boolean =>
  file.isDurable(from, to) || isBeingRepaired(file, from, to) || (inSegment !== undefined && isDurable(inSegment))

export class DiskLogs {
  readonly #folders = new Map<string, string>()

  constructor(readonly disk: SimulatedDisk) {}

  /**
   * Returns all logs by topic id and partition, as `<id>/<n>`; the metadata log is `__cluster_metadata/0`. A partition
   * has several logs if its replica was created again in another directory after a disk failure. Only the node knows
   * which one is valid.
   */
  logs(): Map<string, StoredLog[]> {
    const found = new Map<string, StoredLog[]>()
    for (const directory of this.disk.names.root.cached.values()) {
      if (!(directory instanceof Folder)) continue
      for (const [name, folder] of directory.cached) {
        const match = folderName.exec(name)
        if (match === null || !(folder instanceof Folder)) continue
        const topicId = topicIdOf(match[1]!, folder)
        if (topicId === undefined) continue
        const key = `${topicId}/${match[2]}`
        const log = logIn(directory, name, folder)
        const others = found.get(key)
        if (others === undefined) found.set(key, [log])
        else others.push(log)
      }
    }
    return found
  }

  /** Returns the logs of one partition. */
  copies(key: string, topic: string): StoredLog[] {
    const found: StoredLog[] = []
    const name = this.#folderOf(key, topic)
    for (const directory of this.disk.names.root.cached.values()) {
      const folder = directory instanceof Folder ? directory.cached.get(name) : undefined
      if (!(folder instanceof Folder)) continue
      const topicId = topicIdOf(topic, folder)
      if (topicId !== undefined && key.startsWith(topicId)) found.push(logIn(directory as Folder, name, folder))
    }
    return found
  }

  /** Stores the folder names, because a newly built string would have to be hashed for every lookup. */
  #folderOf(key: string, topic: string): string {
    let name = this.#folders.get(key)
    if (name === undefined) this.#folders.set(key, (name = `${topic}-${key.slice(key.indexOf("/") + 1)}`))
    return name
  }

  /** Undefined if there is no log, or if there are several and the valid one is unknown. */
  log(key: string, topic: string): StoredLog | undefined {
    const [log, ...others] = this.copies(key, topic)
    return others.length > 0 ? undefined : log
  }

  /**
   * Returns the contents that a file of the metadata log's folder would have after a power cut. Undefined if it may be
   * missing.
   */
  durableMetadataFile(name: string): Buffer | undefined {
    for (const directory of this.disk.names.root.durable.values()) {
      const folder = directory instanceof Folder ? directory.durable.get(`${metadataTopic}-0`) : undefined
      const file = folder instanceof Folder ? folder.durable.get(name) : undefined
      if (file instanceof Inode) return file.isDurable(0, file.size) ? Buffer.from(file.view(0, file.size)) : undefined
    }
    return undefined
  }

  /** Returns the end offset of the newest snapshot of the metadata log; 0 if there is none. */
  snapshotEnd(): number {
    let end = 0
    for (const directory of this.disk.names.root.cached.values()) {
      const folder = directory instanceof Folder ? directory.cached.get(`${metadataTopic}-0`) : undefined
      if (folder instanceof Folder)
        for (const name of folder.cached.keys()) end = Math.max(end, parseSnapshotFileName(name)?.endOffset ?? 0)
    }
    return end
  }

  /** Returns the log start offset after a power cut: the offset of the first file, or the one in the checkpoint. */
  durableStartOf(topic: string, partition: number): number {
    let start = 0
    for (const directory of this.disk.names.root.durable.values()) {
      if (!(directory instanceof Folder)) continue
      const folder = directory.durable.get(`${topic}-${partition}`)
      if (!(folder instanceof Folder)) continue
      const names = [...folder.durable.keys()].filter((name) => logFile.test(name)).sort()
      const file = directory.durable.get(logStartOffsetFile)
      const entries = file instanceof Inode ? decodeOffsetCheckpoint(Buffer.from(file.contents())) : undefined
      start = Math.max(start, Number.parseInt(names[0] ?? "0", 10), entries?.get(`${topic}-${partition}`)?.offset ?? 0)
    }
    return start
  }
}

/** The metadata log has its own key. Undefined if the folder does not contain a topic id. */
function topicIdOf(topic: string, folder: Folder): string | undefined {
  if (topic === metadataTopic) return metadataTopic
  const file = folder.cached.get(partitionMetadataFile)
  return file instanceof Inode ? topicIdIn(file) : undefined
}

interface ReadLog {
  /** The change counter of the folder, and the rewrites and size of each file, at the time of reading. */
  readonly changes: number
  readonly journalVersion: object | undefined
  readonly segments: ReadonlyMap<number, Inode>
  readonly states: readonly number[]
  readonly log: StoredLog
}

const logs = new WeakMap<Folder, ReadLog>()

function logIn(directory: Folder, name: string, folder: Folder): StoredLog {
  const journal = journalOf(directory)
  const journalVersion = journal.versions.get(name)
  const known = logs.get(folder)
  if (known !== undefined && known.journalVersion === journalVersion && isAsRead(known, folder)) return known.log
  const segments = known?.changes === folder.changes ? known.segments : segmentsOf(folder)
  const entries = journal.entries.get(name)
  const bases = [...new Set([...segments.keys(), ...(entries?.keys() ?? [])])].sort((a, b) => a - b)
  const [first, ...others] = bases.map((base) =>
    replayed(segments.has(base) ? batchesOf(segments.get(base)!) : [], entries?.get(base)),
  )
  const log = new StoredLog(others.length === 0 ? (first ?? []) : first!.concat(...others))
  const states = [...segments.values()].flatMap(({ rewrites, size }) => [rewrites, size])
  logs.set(folder, { changes: folder.changes, journalVersion, segments, states, log })
  return log
}

function isAsRead({ changes, segments, states }: ReadLog, folder: Folder): boolean {
  if (changes !== folder.changes) return false
  let at = 0
  for (const { rewrites, size } of segments.values())
    if (states[at++] !== rewrites || states[at++] !== size) return false
  return true
}

/** Returns the files with records by their base offsets. */
function segmentsOf(folder: Folder): ReadonlyMap<number, Inode> {
  const named = [...folder.cached].filter(([name, file]) => logFile.test(name) && file instanceof Inode)
  return new Map(named.map(([name, file]) => [Number.parseInt(name, 10), file as Inode]))
}
