/**
 * Remembers the directories of the nodes that `ottla cluster remove-node` has removed, so that they cannot join again.
 *
 * Each directory is a ConfigRecord with a resource type of its own: the name is its id, and the value is the id of its
 * broker or voter.
 */
import type { BrokerId, Uuid } from "../../core/base/ids.js"
import { configOverrides, type MetadataImage } from "./image.js"
import type { MetadataRecord } from "./records.js"

const resourceType = 110
const resourceName = "removed-directories"
/** Beyond this number, the oldest directories are forgotten. */
export const removedDirectoriesMax = 1000

const record = (name: Uuid, value: string | null): MetadataRecord => ({
  type: "ConfigRecord",
  value: { resourceType, resourceName, name, value },
})

export function removalRecords(image: MetadataImage, id: BrokerId, directories: readonly Uuid[]): MetadataRecord[] {
  const known = configOverrides(image, resourceType, resourceName)
  const added = [...new Set(directories)].filter((directory) => !known.has(directory))
  const forgotten = [...known.keys(), ...added].slice(0, -removedDirectoriesMax)
  return [...added.map((each) => record(each, String(id))), ...forgotten.map((each) => record(each, null))]
}

const removal =
  "this node was removed with `ottla cluster remove-node`, and cannot join the cluster with its old disk. To add it again, empty all its data directories (log.dirs, and metadata.log.dir if that is set), and start it. After `ottla security remove-node`, it also needs a new folder from `ottla security add-node`. Otherwise disable its service"

/** Whether a node has ended because of `removalProblem`. The reason passes nodes and threads as a text. */
export const isRemoval = (reason: string): boolean => reason.includes(removal)

/** Returns why a node with these directories may not join the cluster. Undefined: it may. */
export function removalProblem(image: MetadataImage, directories: readonly Uuid[]): string | undefined {
  const known = configOverrides(image, resourceType, resourceName)
  return directories.some((directory) => known.has(directory)) ? removal : undefined
}
