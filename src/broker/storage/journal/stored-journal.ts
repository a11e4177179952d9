/**
 * Reads the journal of a log directory one file at a time.
 *
 * A first pass finds the order of the files, damage, and the entries that are not cancelled. It keeps one number for
 * each segment. Then `entriesOf` reads a file again. All reads share one buffer, so the memory does not grow with the
 * journal. A broker may write the journal meanwhile: files that it gives up count as empty. Rejects with DiskError.
 */
import { type Disk, DiskError } from "../../../core/env/env.js"
import { journalLimits } from "./contract.js"
import {
  allSegments,
  firstRoundNumber,
  isJournalFile,
  placesIn,
  roundHeaderBytes,
  roundNumberAt,
  visitEntries,
} from "./format.js"

export interface StoredFile {
  readonly name: string
  /** The number of its first round, if it has one. */
  readonly firstRound: number
  /** The end of its last round. 0: it has none. */
  readonly end: number
  /** The sum of `end` over all older files. With a position in this file, it orders all entries of the journal. */
  readonly bytesBefore: number
}

/** The entries that one file of the journal has for one segment. */
export interface SegmentEntries {
  readonly folder: string
  readonly baseOffset: number
  /** Creates views of the shared buffer, in the order of their positions. They are valid until the next read. */
  read(): { readonly position: number; readonly bytes: Buffer }[]
}

export class StoredJournal {
  /** The oldest first. Those without rounds come before all others. */
  readonly files: StoredFile[] = []
  /** A file with a round whose predecessor is missing. It means nothing while a broker writes the journal. */
  damagedAt: string | undefined
  /** See `firstRoundNumber`. */
  isOfEarlierVersion = false
  /** By folder and base offset: where the first entry is that is not cancelled, counted as `bytesBefore`. */
  readonly #liveFrom = new Map<string, Map<number, number>>()
  #memory = Buffer.alloc(0)

  private constructor(
    private readonly disk: Disk,
    private readonly path: string,
  ) {}

  /** `names`: those in the log directory. */
  static async scan(disk: Disk, path: string, names: readonly string[]): Promise<StoredJournal> {
    const journal = new StoredJournal(disk, path)
    await journal.#scan(names.filter(isJournalFile))
    return journal
  }

  /** The folders with entries that are not cancelled. */
  get folders(): Set<string> {
    return new Set(this.#liveFrom.keys())
  }

  async #scan(names: readonly string[]): Promise<void> {
    const ordered: { name: string; first: number }[] = []
    for (const name of names) {
      const first = roundNumberAt(name, await this.#read(name, roundHeaderBytes), 0)
      ordered.push({ name, first: first ?? Number.MAX_VALUE })
    }
    let bytesBefore = 0
    let nextNumber: number | undefined
    for (const { name, first: firstRound } of ordered.sort((a, b) => a.first - b.first)) {
      const content = await this.#read(name)
      let end = 0
      for (const round of placesIn(name, content)) {
        if (round.at !== end || round.number !== (nextNumber ?? round.number)) this.damagedAt ??= name
        this.isOfEarlierVersion = round.number < firstRoundNumber
        nextNumber = round.number + 1
        end = round.end
        visitEntries(content, round, (folder, baseOffset, _position, from, to) => {
          if (from === to) this.#cancel(folder, baseOffset)
          else this.#add(folder, baseOffset, bytesBefore + from)
        })
      }
      if (end === 0) this.files.unshift({ name, firstRound, end, bytesBefore: 0 })
      else this.files.push({ name, firstRound, end, bytesBefore })
      bytesBefore += end
    }
  }

  #add(folder: string, baseOffset: number, at: number): void {
    let segments = this.#liveFrom.get(folder)
    if (segments === undefined) this.#liveFrom.set(folder, (segments = new Map()))
    if (!segments.has(baseOffset)) segments.set(baseOffset, at)
  }

  #cancel(folder: string, baseOffset: number): void {
    const segments = this.#liveFrom.get(folder)
    segments?.delete(baseOffset)
    if (baseOffset === allSegments || segments?.size === 0) this.#liveFrom.delete(folder)
  }

  /** The entries of `folders` in one file, without the cancelled ones. */
  async entriesOf({ name, end, bytesBefore }: StoredFile, folders: ReadonlySet<string>): Promise<SegmentEntries[]> {
    if (end === 0) return []
    const content = await this.#read(name, end)
    const segments: SegmentEntries[] = []
    /** Three numbers for each entry, by the segment's value in `#liveFrom`, which no other segment has. */
    const places = new Map<number, number[]>()
    let readTo = 0
    for (const round of placesIn(name, content)) {
      if (round.at !== readTo) break
      readTo = round.end
      visitEntries(content, round, (folder, baseOffset, position, from, to) => {
        const liveFrom = this.#liveFrom.get(folder)?.get(baseOffset)
        if (liveFrom === undefined || bytesBefore + from < liveFrom || !folders.has(folder)) return
        if (!places.has(liveFrom)) {
          places.set(liveFrom, [])
          segments.push({ folder, baseOffset, read: () => viewsOf(content, places.get(liveFrom)!) })
        }
        places.get(liveFrom)!.push(position, from, to)
      })
    }
    if (readTo < end && (await this.disk.stat(`${this.path}/${name}`)) !== undefined)
      throw new DiskError("EIO", "read", `${this.path}/${name}`)
    return segments
  }

  async #read(name: string, bytesMax: number = Number.POSITIVE_INFINITY): Promise<Buffer> {
    const file = await this.disk.open(`${this.path}/${name}`, { readOnly: true }).catch((error: unknown) => {
      if (error instanceof DiskError && error.code === "ENOENT") return undefined
      throw error
    })
    if (file === undefined) return Buffer.alloc(0)
    try {
      const bytes = Math.min(bytesMax, await file.size())
      // Files grow from the smallest size to the largest, which would need a new buffer for each.
      const { fileBytesMin, fileBytesMax } = journalLimits
      if (bytes > this.#memory.length)
        this.#memory = Buffer.allocUnsafeSlow(bytes <= fileBytesMin ? bytes : Math.max(bytes, fileBytesMax))
      return this.#memory.subarray(0, await file.read(this.#memory, 0, bytes, 0))
    } finally {
      await file.close()
    }
  }
}

const viewsOf = (content: Buffer, places: readonly number[]): ReturnType<SegmentEntries["read"]> =>
  Array.from({ length: places.length / 3 }, (_, index) => ({
    position: places[3 * index]!,
    bytes: content.subarray(places[3 * index + 1], places[3 * index + 2]),
  }))
