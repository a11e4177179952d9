/**
 * Returns a warning if a starting broker lacks a log directory that has replicas according to the metadata.
 *
 * A misspelt path in `log.dirs`, or a disk that is not mounted, leads to a new, empty directory. Only the metadata
 * shows that another one existed.
 */
import type { BrokerId, Uuid } from "../../../core/base/ids.js"
import { type ControllerView, isReservedDirectory } from "./controller-view.js"
import { replicaDirectory } from "./partition-change.js"

/** Largest number of directories in a warning. */
const namedMax = 5

/** Undefined: none is missing. Visits the partitions of the cluster only for a warning. */
export function missingDirectories(
  { image, index }: ControllerView,
  { brokerId, logDirs }: { readonly brokerId: BrokerId; readonly logDirs: readonly Uuid[] },
): string | undefined {
  const missing = index.directoriesOf(brokerId).filter((id) => !isReservedDirectory(id) && !logDirs.includes(id))
  if (missing.length === 0) return undefined
  const partitions = new Map<Uuid, number>()
  for (const topic of image.topics.values())
    for (const partition of topic.partitions) {
      const directory = replicaDirectory(partition, brokerId)
      if (directory === undefined || !missing.includes(directory)) continue
      partitions.set(directory, (partitions.get(directory) ?? 0) + 1)
    }
  const named = [...partitions].slice(0, namedMax).map(([directory, count]) => `${directory} (partitions: ${count})`)
  const more = partitions.size > namedMax ? ` and ${partitions.size - namedMax} more` : ""
  return `broker ${brokerId} has started without log directories that have partitions of it: ${named.join(", ")}${more}. If these directories were replaced, or were used by mistake, there is nothing to do: the broker copies the records from other replicas. If a disk is not mounted or log.dirs is wrong, stop the broker, correct this and start it again (the file meta.properties in a directory has its id). Partitions without another replica then get a leader from \`ottla cluster recover\``
}
