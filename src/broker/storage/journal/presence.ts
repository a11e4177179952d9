/**
 * Records in `meta.properties` whether a log directory has a journal, and removes a journal (invariant J6).
 *
 * All functions reject with DiskError.
 */
import type { Disk, Env } from "../../../core/env/env.js"
import { metaPropertiesFile, readSmallFile, replaceFile } from "../files/checkpoint-files.js"
import { isShortage, whenHandlesAllow } from "../files/resource-errors.js"
import { removeFileCount } from "./file-count.js"
import { fileIdBytes, journalFileName } from "./format.js"

const versionLine = /^[ \t]*version[ \t]*[=:][ \t]*(\d+)/m
const advice = "# Some records are only in *.journal. To return to version 1, start Ottla and stop it cleanly.\n"

const readProperties = async (disk: Disk, path: string): Promise<string> =>
  (await readSmallFile(disk, `${path}/${metaPropertiesFile}`))?.toString("latin1") ?? ""

/** False: files of a journal in this directory are useless. */
export const hasJournal = async (disk: Disk, path: string): Promise<boolean> =>
  versionLine.exec(await readProperties(disk, path))?.[1] === "2"

export async function markJournal(disk: Disk, path: string, isPresent: boolean): Promise<void> {
  const text = (await readProperties(disk, path))
    .replace(advice, "")
    .replace(versionLine, isPresent ? `${advice}version=2` : "version=1")
  await replaceFile(disk, path, metaPropertiesFile, Buffer.from(text, "latin1"))
}

/** Gives a file a new id, which makes its rounds invalid. Resolves with the id when the name is on the disk. */
export async function renewFile(env: Env, path: string, name: string): Promise<Buffer> {
  const { disk, random } = env
  const id = random.bytes(fileIdBytes)
  await disk.rename(`${path}/${name}`, `${path}/${journalFileName(id)}`)
  await whenHandlesAllow(env, () => disk.syncDirectory(path))
  return id
}

export async function removeFile(disk: Disk, path: string, name: string): Promise<void> {
  await disk.unlink(`${path}/${name}`)
  await disk.syncDirectory(path)
}

export async function shortenFile(disk: Disk, path: string, bytes: number): Promise<void> {
  const file = await disk.open(path)
  try {
    await file.truncate(bytes)
  } finally {
    await file.close()
  }
}

/**
 * Removes a journal whose entries are all in synced segments. `names`: its files, the oldest first. Their space is free
 * before anything is written. If the disk is still full, an empty journal stays.
 */
export async function removeJournal(env: Env, path: string, names: readonly string[]): Promise<void> {
  const { disk } = env
  await removeFileCount(disk, path)
  for (const name of names.slice(0, -1)) await removeFile(disk, path, name)
  const last = `${path}/${journalFileName(await renewFile(env, path, names.at(-1)!))}`
  await shortenFile(disk, last, 0)
  try {
    await markJournal(disk, path, false)
  } catch (error) {
    if (isShortage(error)) return
    throw error
  }
  await disk.unlink(last)
}
