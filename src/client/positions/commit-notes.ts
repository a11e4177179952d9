/**
 * Adds what a group knows about its own beginning to the metadata of a commit, and takes it out again.
 *
 * The note is `=ottla-began:1:`, the number of partitions that the topic had then, and `:start` for a start mark. It
 * follows the list of finished records, whose base64 ends at the `=` for readers that know no notes. Metadata that a
 * program has set gets no note, and programs do not see notes.
 *
 * Before this note, `=ottla-stored:1:` and a text can say what the database of a handler has stored. Between the
 * two, `=ottla-reader:1` says that the group skips what a redrive has appended for another one. With `:delays`, it also
 * refuses a record before the end of its delay.
 */
import { isFinishedText } from "./finished-records.js"

export interface CommitNote {
  /** The partitions from this number on were added after the group had begun to read the topic. */
  readonly firstPartitions: number
  /** The offset only marks where the group has begun. No record before it was read. */
  readonly isStart: boolean
}

const prefix = "=ottla-began:1:"
const pattern = /=ottla-began:1:([1-9]\d{0,9})(:start)?$/
const storedPattern = /=ottla-stored:1:([\w.-]+)/
const readerNote = "=ottla-reader:1"
const delaysNote = `${readerNote}:delays`
const readerPattern = /=ottla-reader:1(:delays)?/

const takesNotes = (own: string): boolean => own === "" || isFinishedText(own)

export function withNote(metadata: string, { firstPartitions, isStart }: CommitNote): string {
  if (!takesNotes(metadata)) return metadata
  return `${metadata}${prefix}${firstPartitions}${isStart ? ":start" : ""}`
}

/** Call it after `withNote`. */
export function withReaderNote(metadata: string, refusesDelays: boolean): string {
  const own = withoutNote(metadata)
  return takesNotes(own) ? `${own}${refusesDelays ? delaysNote : readerNote}${metadata.slice(own.length)}` : metadata
}

/** Takes the place of the reader's note in the JSON of the HTTP API, and in the base64 of Kafka Streams. */
export const readerName = "@1reader"

export const hasReaderNote = (metadata: string): boolean =>
  metadata.includes(readerNote) || metadata.includes(readerName) || Buffer.from(metadata, "base64").includes(readerName)

export const hasDelaysNote = (metadata: string): boolean => metadata.includes(delaysNote)

/** Call it last. */
export function withStored(metadata: string, stored: string | undefined): string {
  const own = withoutNote(metadata)
  if (stored === undefined || !takesNotes(own)) return metadata
  return `${own}=ottla-stored:1:${stored}${metadata.slice(own.length)}`
}

export const storedIn = (metadata: string): string | undefined => storedPattern.exec(metadata)?.[1]

export const withoutNote = (metadata: string): string =>
  metadata.replace(pattern, "").replace(storedPattern, "").replace(readerPattern, "")

export function noteIn(metadata: string): CommitNote | undefined {
  const found = pattern.exec(metadata)
  return found === null ? undefined : { firstPartitions: Number(found[1]), isStart: found[2] !== undefined }
}
