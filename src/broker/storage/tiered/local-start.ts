/**
 * Reads and writes the file that says where the local records of a tiered log begin.
 *
 * Without it, a start could not tell records that are in the object store from deleted ones. It is on the disk before a
 * copied segment is removed. It also has the leader epochs of the removed records, which no scan can find again.
 */
import type { Offset } from "../../../core/base/ids.js"
import type { Disk } from "../../../core/env/env.js"
import {
  decodeLeaderEpochs,
  encodeLeaderEpochs,
  leaderEpochFile,
  readDurableFile,
  replaceFile,
} from "../files/checkpoint-files.js"
import type { EpochEntry } from "../log/leader-epoch-cache.js"
import { writeSnapshot } from "../segment/segment-files.js"

export const localStartFile = "local-start-checkpoint"
/** A copy of the first producer snapshot. No local record shows the transactions that began in remote segments. */
const producersFile = "local-start-producers"

export interface LocalStart {
  readonly offset: Offset
  /** Those that begin below `offset`. */
  readonly epochs: readonly EpochEntry[]
}

/** All that a log needs to continue at `offset` without the records before it. */
export interface LocalStartState extends LocalStart {
  readonly logStartOffset: Offset
  /** The producer snapshot at `offset`. */
  readonly producers: Buffer
}

export const writeLocalStart = (disk: Disk, path: string, { offset, epochs }: LocalStart): Promise<void> =>
  replaceFile(disk, path, localStartFile, Buffer.concat([Buffer.from(`${offset}\n`), encodeLeaderEpochs(epochs)]))

/** Undefined: the file is missing or invalid. */
export async function readLocalStart(disk: Disk, path: string): Promise<LocalStart | undefined> {
  const bytes = await readDurableFile(disk, path, localStartFile)
  const [line] = /^\d{1,16}\n/.exec(bytes?.toString("latin1", 0, 17) ?? "") ?? []
  const epochs = line === undefined ? undefined : decodeLeaderEpochs(bytes!.subarray(line.length))
  return epochs && { offset: Number(line), epochs }
}

/** Writes the file again. The epoch file has the epochs, because it is written before local segments are removed. */
export async function repairLocalStart(disk: Disk, path: string, offset: Offset): Promise<LocalStart> {
  const bytes = await readDurableFile(disk, path, leaderEpochFile)
  const epochs = ((bytes && decodeLeaderEpochs(bytes)) ?? []).filter(({ startOffset }) => startOffset < offset)
  await writeLocalStart(disk, path, { offset, epochs })
  return { offset, epochs }
}

export const keepFirstSnapshot = (disk: Disk, path: string, offset: Offset, producers: Buffer): Promise<void> =>
  replaceFile(disk, path, producersFile, Buffer.concat([Buffer.from(`${offset}\n`), producers]))

/** Writes the snapshot at `offset` again, if there is a copy of it. */
export async function repairFirstSnapshot(disk: Disk, path: string, offset: Offset): Promise<void> {
  const bytes = await readDurableFile(disk, path, producersFile)
  const line = `${offset}\n`
  if (bytes?.toString("latin1", 0, line.length) === line)
    await writeSnapshot(disk, path, offset, bytes.subarray(line.length))
}
