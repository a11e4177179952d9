/**
 * Writes the entries of a log directory's journal to their segments, one file of the journal at a time.
 *
 * An entry has the bytes for a position of a file, so a replay can be repeated. Rejects with DiskError.
 */
import type { TopicPartition } from "../../../core/base/ids.js"
import type { Disk, Env } from "../../../core/env/env.js"
import { metaPropertiesFile } from "../files/checkpoint-files.js"
import { DirectoryError } from "../directory/directory-identity.js"
import { isShortage } from "../files/resource-errors.js"
import { removeFileCount, storedFileCount } from "./file-count.js"
import { hasKeptEntries, keepEntries } from "./kept-entries.js"
import { acceptMissingFile, refuseMissingFolders } from "./missing-folders.js"
import { hasJournal, markJournal, removeFile, removeJournal, shortenFile } from "./presence.js"
import { SegmentWriter } from "./segment-writer.js"
import { StoredJournal } from "./stored-journal.js"

/** Resolves with true when the loss is on the disk. Without `partitions`, any log of the directory may lack records. */
export type RememberLoss = (partitions?: readonly TopicPartition[]) => Promise<boolean>

/**
 * Replays and removes the journal that a crash has left (invariants J5, J8 and J9). The caller has locked the
 * directory.
 *
 * Errors: DiskError; DirectoryError, before anything is changed, if records of the journal would be lost.
 */
export async function replayJournal(env: Env, path: string, rememberLoss: RememberLoss): Promise<void> {
  const { disk } = env
  const names = await disk.list(path)
  const journal = await StoredJournal.scan(disk, path, names)
  if (await hasJournal(disk, path)) await replayFiles(env, path, names, journal, rememberLoss)
  else if (journal.folders.size > 0)
    throw new DirectoryError(
      `the journal of ${path} has acknowledged records, but ${path}/${metaPropertiesFile} does not have version=2: restore this line. Only if Apache Kafka or an older Ottla has written to the directory since, delete ${path}/*.journal instead, which gives up these records`,
    )
  else {
    for (const { name } of journal.files) await disk.unlink(`${path}/${name}`)
    if (storedFileCount(names) > 0) await removeFileCount(disk, path)
  }
  if (names.includes(acceptMissingFile)) await removeFile(disk, path, acceptMissingFile)
}

async function replayFiles(
  env: Env,
  path: string,
  names: readonly string[],
  journal: StoredJournal,
  rememberLoss: RememberLoss,
): Promise<void> {
  const { disk } = env
  const { files, folders, damagedAt } = journal
  if (damagedAt !== undefined)
    throw new DirectoryError(
      `the journal of ${path} is damaged in or before ${damagedAt}, so acknowledged records may be missing. To start without them, delete ${path}/*.journal: the broker then copies them from other replicas, if there are any`,
    )
  const spelled = await spelledAsIn(folders, disk, path, names)
  const givenUp = await refuseMissingFolders(disk, path, spelled, journal)
  if (givenUp.length > 0) {
    env.log.log("warn", "the journal's records of missing folders are given up", { path, count: givenUp.length })
    await rememberLoss(givenUp)
  }
  let reported: Promise<boolean> | undefined
  const reportLoss = (): Promise<boolean> => {
    if (reported === undefined)
      env.log.log("error", "files of the journal or of its segments were deleted: partitions may lack records", {
        path,
      })
    return (reported ??= rememberLoss())
  }
  if (files.length === 0) {
    await removeFileCount(disk, path)
    if (await reportLoss()) await markJournal(disk, path, false)
    return
  }
  if (files.length < storedFileCount(names)) await reportLoss()
  const present = new Set(spelled.filter((name) => folders.has(name)))
  if (present.size > 0) env.log.log("info", "replaying the journal", { path, logs: present.size })
  // A full disk has only the journal's space for the segments. The unused part is free at once.
  for (const { name, end } of files) await shortenFile(disk, `${path}/${name}`, end)
  const writer = new SegmentWriter(env, path, async (folder) => {
    // An interrupted replay may have left the earlier entries in the folder, and removed their file of the journal.
    if (!hasKeptEntries(await disk.list(`${path}/${folder}`))) await reportLoss()
    return true
  })
  let removed = 0
  const settleUpTo = async (count: number): Promise<void> => {
    await writer.sync()
    await keepEntries(disk, path, journal, files.slice(removed, count), new Set(writer.unreadable.keys()))
  }
  for (let written = 0; written < files.length;) {
    try {
      await writer.write(await journal.entriesOf(files[written]!, present))
      written++
    } catch (error) {
      // The files that are written give their space to the next one, which is then written again.
      if (!isShortage(error) || removed === written) throw error
      await settleUpTo(written)
      await removeFileCount(disk, path)
      while (removed < written) await removeFile(disk, path, files[removed++]!.name)
    }
  }
  await settleUpTo(files.length)
  await removeJournal(
    env,
    path,
    files.slice(removed).map(({ name }) => name),
  )
}

/**
 * The listed `names` of a log directory, spelled as the `folders` that have entries. Some file systems list all names
 * in lower case.
 */
export async function spelledAsIn(
  folders: ReadonlySet<string>,
  disk: Disk,
  path: string,
  names: readonly string[],
): Promise<string[]> {
  const listed = new Set(names)
  const spellings = new Map<string, string>()
  for (const name of folders) {
    const lower = name.toLowerCase()
    if (listed.has(name) || !listed.has(lower) || folders.has(lower)) continue
    if ((await disk.stat(`${path}/${name}`)) !== undefined) spellings.set(lower, name)
  }
  return names.map((name) => spellings.get(name) ?? name)
}

/** Writes the entries of one folder whose log cannot do this itself. The journal stays. */
export async function replayFolder(env: Env, path: string, name: string): Promise<void> {
  const journal = await StoredJournal.scan(env.disk, path, await env.disk.list(path))
  const writer = new SegmentWriter(env, path, async () => true)
  for (const file of journal.files) await writer.write(await journal.entriesOf(file, new Set([name])))
  await writer.sync()
  await keepEntries(env.disk, path, journal, journal.files, new Set(writer.unreadable.keys()))
}
