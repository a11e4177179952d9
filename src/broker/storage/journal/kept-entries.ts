/**
 * Keeps the entries of the journal that a replay cannot bring into their segments, in the folder of their log.
 *
 * So one unreadable block neither holds back the journal of all logs nor costs a record (invariant J9). The files have
 * the names and the format of the journal's, with one round each. All functions reject with DiskError.
 */
import type { Disk, Env } from "../../../core/env/env.js"
import { replaceFile } from "../files/checkpoint-files.js"
import { fileIdOf, isJournalFile, RoundBuilder } from "./format.js"
import { removeFile } from "./presence.js"
import { SegmentWriter } from "./segment-writer.js"
import { type StoredFile, StoredJournal } from "./stored-journal.js"

/** Resolves when the `folders` of the log directory `path` have their entries from these files on the disk. */
export async function keepEntries(
  disk: Disk,
  path: string,
  journal: StoredJournal,
  files: readonly StoredFile[],
  folders: ReadonlySet<string>,
): Promise<void> {
  if (folders.size === 0) return
  const round = new RoundBuilder()
  for (const file of files) {
    const segments = await journal.entriesOf(file, folders)
    for (const folder of new Set(segments.map((segment) => segment.folder))) {
      const name = Buffer.from(folder, "latin1")
      for (const { baseOffset, read } of segments.filter((segment) => segment.folder === folder))
        for (const { position, bytes } of read()) round.add(name, baseOffset, position, bytes)
      await replaceFile(disk, `${path}/${folder}`, file.name, round.finish(fileIdOf(file.name), file.firstRound))
    }
  }
}

/** `names`: those in the folder of a log. */
export const hasKeptEntries = (names: readonly string[]): boolean => names.some(isJournalFile)

/**
 * Writes the kept entries of the log in `path` to its segments, and removes their files. Resolves with the reason if
 * they must stay. Then the log must not be opened, because it may lack acknowledged records.
 */
export async function replayKeptEntries(env: Env, path: string, names: readonly string[]): Promise<string | undefined> {
  const kept = await StoredJournal.scan(env.disk, path, names)
  const damaged = kept.files.find(({ end }) => end === 0)
  if (damaged !== undefined) return `${path}/${damaged.name} is damaged, and had acknowledged records`
  const slash = path.lastIndexOf("/")
  // The folder may have had another name.
  const folder = path.slice(slash + 1)
  let problem: string | undefined
  const writer = new SegmentWriter(env, path.slice(0, slash), async () => {
    problem = "a segment is missing or too short"
    return false
  })
  for (const file of kept.files)
    await writer.write((await kept.entriesOf(file, kept.folders)).map((segment) => ({ ...segment, folder })))
  await writer.sync()
  problem ??= writer.unreadable.get(folder)?.message
  if (problem !== undefined) return `${problem}; its newest records are kept in ${path}/*.journal`
  for (const { name } of kept.files) await removeFile(env.disk, path, name)
  return undefined
}
