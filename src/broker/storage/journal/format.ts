/**
 * Encodes and decodes the rounds in the files of a journal.
 *
 * Numbers are little-endian. A round begins at a multiple of `mediumBlockBytes`:
 *   round: id of the file (8 bytes), CRC-32C of the rest (u32), bytes with this header (u32), number (f64), entries
 *   entry: base offset of the segment (f64), position (u32), bytes (u32), length of folder (u16), folder, bytes
 * An entry without bytes cancels the earlier entries of its segment.
 */
import { crc32c } from "../../../core/base/crc32c.js"
import { mediumBlockBytes } from "../../../core/env/env.js"

/** The id is random, so that neither an old round nor the content of a record can look like a round of the file. */
export const fileIdBytes = 8
export const roundHeaderBytes = 24
const [checksumAt, lengthAt, numberAt] = [8, 12, 16]
const [positionAt, bytesAt, nameLengthAt, entryHeaderBytes] = [8, 12, 16, 18]

/** The base offset in a cancellation for all segments of a folder. */
export const allSegments = -1

/**
 * The number of a journal's first round. Release 0.2 has counted from 0, and its journals keep the entries of folders
 * that the broker has deleted or set aside.
 */
export const firstRoundNumber = 2 ** 48

export const journalFileName = (id: Buffer): string => `${id.toString("hex")}.journal`
export const fileIdOf = (name: string): Buffer => Buffer.from(name.slice(0, 2 * fileIdBytes), "hex")
export const isJournalFile = (name: string): boolean => /^[0-9a-f]{16}\.journal$/.test(name)

const inBlocks = (bytes: number): number => Math.ceil(bytes / mediumBlockBytes) * mediumBlockBytes

/** What an entry needs in addition to its bytes. */
export const entryOverheadBytes = (folder: string): number => entryHeaderBytes + folder.length

/** Collects the entries of one round. Its memory is used again for later rounds. */
export class RoundBuilder {
  #memory = Buffer.allocUnsafeSlow(mediumBlockBytes)
  #bytes = roundHeaderBytes

  get bytes(): number {
    return this.#bytes
  }

  get isEmpty(): boolean {
    return this.#bytes === roundHeaderBytes
  }

  add(folder: Buffer, baseOffset: number, position: number, bytes: Uint8Array): void {
    const at = this.#bytes
    this.#bytes += entryHeaderBytes + folder.length + bytes.length
    if (this.#bytes > this.#memory.length) {
      const grown = Buffer.allocUnsafeSlow(inBlocks(2 * this.#bytes))
      this.#memory.copy(grown, 0, 0, at)
      this.#memory = grown
    }
    const memory = this.#memory
    memory.writeDoubleLE(baseOffset, at)
    memory.writeUInt32LE(position, at + positionAt)
    memory.writeUInt32LE(bytes.length, at + bytesAt)
    memory.writeUInt16LE(folder.length, at + nameLengthAt)
    memory.set(folder, at + entryHeaderBytes)
    memory.set(bytes, at + entryHeaderBytes + folder.length)
  }

  /** Returns the round in whole blocks, valid until the next `add`. The builder is empty again. */
  finish(fileId: Buffer, number: number): Buffer {
    const round = this.#memory.subarray(0, inBlocks(this.#bytes))
    round.set(fileId)
    round.writeUInt32LE(this.#bytes, lengthAt)
    round.writeDoubleLE(number, numberAt)
    round.writeUInt32LE(crc32c(round, lengthAt, this.#bytes), checksumAt)
    // The method of Buffer calls the runtime.
    Uint8Array.prototype.fill.call(round, 0, this.#bytes)
    this.#bytes = roundHeaderBytes
    return round
  }
}

export interface JournalEntry {
  readonly folder: string
  readonly baseOffset: number
  /** In the file of the segment. */
  readonly position: number
  /** A view of the journal's file. */
  readonly bytes: Buffer
  readonly round: Round
}

export interface Round {
  readonly fileName: string
  readonly number: number
  /** Where the next round of the file begins. */
  readonly end: number
  readonly entries: JournalEntry[]
}

/** The number in the header at `at`, whether or not its round is complete. Undefined: it is no header of this file. */
export function roundNumberAt(fileName: string, content: Buffer, at: number): number | undefined {
  if (at + roundHeaderBytes > content.length) return undefined
  if (journalFileName(content.subarray(at, at + fileIdBytes)) !== fileName) return undefined
  return content.readDoubleLE(at + numberAt)
}

/** A valid round in the content of its file. */
export interface RoundPlace {
  readonly number: number
  readonly at: number
  /** Where the next round of the file begins. */
  readonly end: number
}

/** Undefined: no complete round of this file begins at `at`. */
function placeAt(fileName: string, content: Buffer, at: number): RoundPlace | undefined {
  const number = roundNumberAt(fileName, content, at)
  if (number === undefined) return undefined
  const end = at + content.readUInt32LE(at + lengthAt)
  if (end < at + roundHeaderBytes || end > content.length) return undefined
  if (crc32c(content, at + lengthAt, end) !== content.readUInt32LE(at + checksumAt)) return undefined
  let entry = at + roundHeaderBytes
  while (entry + entryHeaderBytes <= end)
    entry += entryHeaderBytes + content.readUInt16LE(entry + nameLengthAt) + content.readUInt32LE(entry + bytesAt)
  return entry === end ? { number, at, end: inBlocks(end) } : undefined
}

/** All valid rounds of a file, also those after other blocks. */
export function* placesIn(fileName: string, content: Buffer): IterableIterator<RoundPlace> {
  for (let at = 0; at < content.length;) {
    const place = placeAt(fileName, content, at)
    if (place !== undefined) yield place
    at = place?.end ?? at + mediumBlockBytes
  }
}

/** The bytes of the entry are between `from` and `to` in the content of the journal's file. */
export type EntryVisitor = (folder: string, baseOffset: number, position: number, from: number, to: number) => void

/** Creates no object for an entry, because a file can have 80,000 of them. */
export function visitEntries(content: Buffer, { at }: RoundPlace, visit: EntryVisitor): void {
  const end = at + content.readUInt32LE(at + lengthAt)
  for (let entry = at + roundHeaderBytes; entry < end;) {
    const from = entry + entryHeaderBytes + content.readUInt16LE(entry + nameLengthAt)
    const to = from + content.readUInt32LE(entry + bytesAt)
    const folder = content.toString("latin1", entry + entryHeaderBytes, from)
    visit(folder, content.readDoubleLE(entry), content.readUInt32LE(entry + positionAt), from, to)
    entry = to
  }
}

function decodeRound(fileName: string, content: Buffer, place: RoundPlace): Round {
  const round: Round = { fileName, number: place.number, end: place.end, entries: [] }
  visitEntries(content, place, (folder, baseOffset, position, from, to) => {
    round.entries.push({ folder, baseOffset, position, bytes: content.subarray(from, to), round })
  })
  return round
}

/** Undefined: no complete round of this file begins at `at`. */
export function roundAt(fileName: string, content: Buffer, at: number): Round | undefined {
  const place = placeAt(fileName, content, at)
  return place && decodeRound(fileName, content, place)
}

/** All valid rounds of a file, with their entries. */
export const roundsIn = (fileName: string, content: Buffer): Round[] =>
  Array.from(placesIn(fileName, content), (place) => decodeRound(fileName, content, place))

/** The entries that are not cancelled, by folder and base offset, in the order of their positions. */
export type LiveEntries = Map<string, Map<number, JournalEntry[]>>

/** Applies the next round. */
export function takeInRound(live: LiveEntries, { entries }: Round): void {
  for (const entry of entries) {
    const { folder, baseOffset, bytes } = entry
    let segments = live.get(folder)
    if (segments === undefined) live.set(folder, (segments = new Map()))
    if (baseOffset === allSegments) segments.clear()
    else if (bytes.length === 0) segments.delete(baseOffset)
    else if (segments.has(baseOffset)) segments.get(baseOffset)!.push(entry)
    else segments.set(baseOffset, [entry])
  }
}
