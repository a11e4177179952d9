/**
 * Copies the logs of a log directory, even while a broker writes them.
 *
 * Of each log it copies the segments, oldest first, the producer snapshots, the aborted transactions, the topic's id,
 * and the entries of `kept-entries.ts`. The log start offsets are copied before all logs, so records that are deleted
 * meanwhile may exist in the copy again, but none are missing. Without indexes, leader epochs and recovery points, the
 * broker that gets the copy checks every batch, creates these files again, and removes an incomplete batch at the end.
 * If retention deletes files during the copy, they are left out, or the log is copied again. Rejects with DiskError.
 *
 * The copy has no journal. The journal is read before the logs, and what the copied segments lack is added from it.
 */
import { DiskError, type Disk } from "../../../core/env/env.js"
import { cleanerOffsetFile, logStartOffsetFile, readSmallFile, replaceFile } from "../files/checkpoint-files.js"
import {
  isJournalFile,
  type JournalEntry,
  type LiveEntries,
  type Round,
  roundsIn,
  takeInRound,
} from "../journal/format.js"
import { hasJournal } from "../journal/presence.js"
import { spelledAsIn } from "../journal/replay.js"
import { runsOf, withSegmentOf } from "../journal/segment-writer.js"
import { parseFolderName } from "./folder-names.js"
import { FolderTakenError } from "./folder-holders.js"

const chunkBytes = 4 * 1024 * 1024
/** Tries to copy a log whose first segments are deleted each time. */
const triesMax = 5
/** The log may be replacing segments after compaction. The broker that gets the copy finishes this. */
const copiedFile =
  /^(\d{20}\.((log|txnindex)(\.swap)?|snapshot)|partition\.metadata|never-in-sync|incomplete|local-start-checkpoint)$/

export interface CopiedLogs {
  readonly logs: number
  readonly bytes: number
}

/**
 * `without`: the topic whose log is copied in another way. `to` is created, and must be empty. Resolves when the copy
 * is on the disk.
 */
export async function copyLogs(disk: Disk, from: string, to: string, without: string): Promise<CopiedLogs> {
  await disk.makeDirectory(to)
  // These are read first: then records that are deleted later reappear in the copy, but none are missing. The second
  // file also tells which logs may have gaps.
  for (const name of [logStartOffsetFile, cleanerOffsetFile]) {
    const offsets = await readSmallFile(disk, `${from}/${name}`)
    if (offsets !== undefined) await replaceFile(disk, to, name, offsets)
  }
  const copied = new Map<string, number>()
  let entries = await entriesIn(disk, from)
  const journaled = new Set([...entries.keys()].filter((name) => entries.get(name)!.size > 0))
  let waiting = (await spelledAsIn(journaled, disk, from, await disk.list(from))).filter((name) => {
    const folder = parseFolderName(name)
    return folder?.kind === "log" && folder.topic !== without
  })
  // Each pass has fewer entries than the one before it.
  while (waiting.length > 0) {
    const completed: string[] = []
    for (const name of waiting) {
      if (copied.delete(name)) await disk.removeDirectory(`${to}/${name}`)
      await refuseTakenFolder(disk, to, name)
      const bytes = await copyLog(disk, `${from}/${name}`, `${to}/${name}`)
      if (bytes === undefined) continue
      const added = await addEntries(disk, to, name, entries)
      copied.set(name, bytes + (added ?? 0))
      if (added !== undefined) completed.push(name)
    }
    // An entry that is gone is in its segment by now, or its records were removed. Then the log is copied again.
    const before = entries
    if (completed.length > 0) entries = stillPresent(before, await entriesIn(disk, from))
    waiting = completed.filter((name) => countOf(entries, name) < countOf(before, name))
  }
  await disk.syncDirectory(to)
  return { logs: copied.size, bytes: [...copied.values()].reduce((sum, bytes) => sum + bytes, 0) }
}

/** The file system of the copy may ignore letter case, while that of the logs does not. */
async function refuseTakenFolder(disk: Disk, to: string, name: string): Promise<void> {
  if ((await disk.stat(`${to}/${name}`)) === undefined) return
  const holder = (await disk.list(to)).find((each) => each.toLowerCase() === name.toLowerCase())
  throw new FolderTakenError(`${to}/${name}`, holder ?? name)
}

/** A broker may write the journal meanwhile. Files that it gives up in this time are left out. */
async function entriesIn(disk: Disk, path: string): Promise<LiveEntries> {
  const entries: LiveEntries = new Map()
  if (!(await hasJournal(disk, path))) return entries
  const files: Round[][] = []
  for (const name of (await disk.list(path)).filter(isJournalFile))
    files.push(roundsIn(name, (await readSmallFile(disk, `${path}/${name}`)) ?? Buffer.alloc(0)))
  const present = new Set(await disk.list(path))
  const rounds = files.flat().filter(({ fileName }) => present.has(fileName))
  for (const round of rounds.sort((a, b) => a.number - b.number)) takeInRound(entries, round)
  return entries
}

const countOf = (entries: LiveEntries, name: string): number => [...(entries.get(name)?.values() ?? [])].flat().length

/** The entries of `before` that `now` has too. */
function stillPresent(before: LiveEntries, now: LiveEntries): LiveEntries {
  const keyOf = ({ round }: JournalEntry): string => `${round.fileName} ${round.number}`
  const present: LiveEntries = new Map()
  for (const [name, segments] of before) {
    present.set(name, new Map())
    for (const [baseOffset, entries] of segments) {
      const keys = new Set(now.get(name)?.get(baseOffset)?.map(keyOf))
      const kept = entries.filter((entry) => keys.has(keyOf(entry)))
      if (kept.length > 0) present.get(name)!.set(baseOffset, kept)
    }
  }
  return present
}

/** Writes the entries that the copy of a log lacks. Resolves with the bytes by which it grew. Undefined: it had all. */
async function addEntries(disk: Disk, to: string, name: string, live: LiveEntries): Promise<number | undefined> {
  let added: number | undefined
  for (const entries of live.get(name)?.values() ?? [])
    await withSegmentOf(disk, to, entries[0]!, async (file) => {
      for (const { buffers, position, end } of runsOf(entries)) {
        const found = Buffer.alloc(end - position)
        const count = await file.read(found, 0, found.length, position)
        if (count === found.length && found.equals(Buffer.concat(buffers))) continue
        await file.write(buffers, position)
        added = (added ?? 0) + found.length - count
      }
      if (added !== undefined) await file.sync()
    })
  if (added !== undefined) await disk.syncDirectory(`${to}/${name}`)
  return added
}

/** Copied bytes. Undefined: the log was deleted meanwhile. */
export async function copyLog(disk: Disk, from: string, to: string): Promise<number | undefined> {
  for (let tries = 1; ; tries++) {
    try {
      await disk.makeDirectory(to)
      let bytes = 0
      for (const name of await disk.list(from))
        if (copiedFile.test(name) || isJournalFile(name))
          bytes += await copyFile(disk, `${from}/${name}`, `${to}/${name}`)
      await disk.syncDirectory(to)
      return bytes
    } catch (error) {
      if (!(error instanceof DiskError) || error.code !== "ENOENT") throw error
      await disk.removeDirectory(to)
      if ((await disk.stat(from)) === undefined) return undefined
      if (tries === triesMax) throw error
    }
  }
}

async function copyFile(disk: Disk, from: string, to: string): Promise<number> {
  const source = await disk.open(from, { readOnly: true })
  try {
    const target = await disk.open(to, { exclusive: true })
    try {
      const chunk = Buffer.allocUnsafe(chunkBytes)
      let position = 0
      for (;;) {
        const count = await source.read(chunk, 0, chunk.length, position)
        if (count > 0) await target.write([chunk.subarray(0, count)], position)
        position += count
        if (count < chunk.length) break
      }
      await target.sync()
      return position
    } finally {
      await target.close()
    }
  } finally {
    await source.close()
  }
}
