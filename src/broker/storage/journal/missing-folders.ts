/**
 * Refuses a replay while a folder is missing whose records the journal has (invariant J8).
 *
 * The broker cancels the entries of a folder before it sets it aside, and before it removes a deleted one. So any other
 * missing folder was moved or removed by hand, or by a repair of the file system.
 */
import { type TopicPartition, topicPartitionName } from "../../../core/base/ids.js"
import type { Disk } from "../../../core/env/env.js"
import { decodeOffsetCheckpoint, readSmallFile, recoveryPointFile } from "../files/checkpoint-files.js"
import { DirectoryError } from "../directory/directory-identity.js"
import { nameBeforeRetirement, namesAfterRetirement, parseFolderName } from "../directory/folder-names.js"
import type { StoredJournal } from "./stored-journal.js"

/** An operator creates this file in the log directory to give up the missing folders. It counts for one replay. */
export const acceptMissingFile = "accept-missing-folders"

/** Largest number of folders in a message. */
const namedMax = 5

/**
 * Resolves with the partitions whose missing folders the operator has given up. `names`: those in the log directory,
 * as the entries spell them.
 *
 * Errors: DirectoryError, DiskError.
 */
export async function refuseMissingFolders(
  disk: Disk,
  path: string,
  names: readonly string[],
  journal: StoredJournal,
): Promise<TopicPartition[]> {
  const missing = await missingFolders(disk, path, names, journal)
  if (missing.length === 0 || names.includes(acceptMissingFile)) return missing
  const named = missing.slice(0, namedMax).map(({ topic, partition }) => topicPartitionName(topic, partition))
  const more = missing.length > namedMax ? ` and ${missing.length - namedMax} more` : ""
  throw new DirectoryError(
    `the journal of ${path} has acknowledged records of folders that are missing there: ${named.join(", ")}${more}. Move these folders back to ${path}; they can be moved after a start and a clean stop. If they are lost, create the empty file ${path}/${acceptMissingFile}: the broker then copies their records from other replicas, if there are any`,
  )
}

async function missingFolders(
  disk: Disk,
  path: string,
  names: readonly string[],
  { folders, isOfEarlierVersion }: StoredJournal,
): Promise<TopicPartition[]> {
  const listed = new Set(names)
  // A crash may come between the rename of a deleted log and its cancellation. Some file systems list lower case.
  const retiredKinds = isOfEarlierVersion ? ["delete", "stray"] : ["delete"]
  const retired = new Set(
    names
      .filter((name) => retiredKinds.includes(parseFolderName(name)?.kind ?? ""))
      .map((name) => nameBeforeRetirement(name).toLowerCase()),
  )
  const missing = [...folders].flatMap((name): TopicPartition[] => {
    const folder = parseFolderName(name)
    // A future log is a copy, and is synced before it gets the name of the original.
    if (listed.has(name) || folder?.kind !== "log") return []
    const { topic, partition } = folder
    const isRetired = namesAfterRetirement(topic, partition).some((each) => retired.has(each.toLowerCase()))
    return isRetired ? [] : [{ topic, partition }]
  })
  if (missing.length === 0 || !isOfEarlierVersion) return missing
  // Without cancellations, only the checkpoint shows that the broker has not deleted a log.
  const checkpoint = await readSmallFile(disk, `${path}/${recoveryPointFile}`)
  const known = checkpoint && decodeOffsetCheckpoint(checkpoint)
  return missing.filter(({ topic, partition }) => known?.has(topicPartitionName(topic, partition)))
}
