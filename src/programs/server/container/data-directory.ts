/**
 * Chooses the log directory of a container whose settings name none.
 *
 * New data goes to the image's volume. A folder that has data stays in use, and so does a folder of the image
 * apache/kafka that exists: Ottla's image does not have these, so they are mounts.
 */
import { posix } from "node:path"
import { metaPropertiesFile } from "../../../broker/storage/files/checkpoint-files.js"
import { UsageError } from "../../command/errors.js"

export interface Folders {
  exists(path: string): boolean
  /** False if it does not exist. */
  isWritable(path: string): boolean
}

export const imageVolume = "/var/lib/kafka/data"
/** The image apache/kafka uses the first with settings, and the second without. */
const kafkaFolders = ["/tmp/kafka-logs", "/tmp/kraft-combined-logs"] as const

/** `isBare`: the settings have neither roles nor listeners. Errors: UsageError. */
export function dataDirectory(folders: Folders, isBare: boolean, metadataDirectory: string | undefined): string {
  const [own, other] = isBare ? [kafkaFolders[1], kafkaFolders[0]] : kafkaFolders
  const hasData = (path: string): boolean => folders.exists(`${path}/${metaPropertiesFile}`)
  const used = [own, other].find(hasData)
  if (hasData(imageVolume)) {
    if (used === undefined) return imageVolume
    if (posix.resolve(metadataDirectory?.trim() || "/") !== imageVolume)
      throw new UsageError(
        `${imageVolume} and ${used} each have data of a node: set KAFKA_LOG_DIRS to the one that this node should use`,
      )
  }
  if (used !== undefined) return used
  const present = [own, other, imageVolume].filter((path) => folders.exists(path))
  // It may have data that this user cannot see, and any other folder may be lost with the container.
  const closed = present.find((path) => !folders.isWritable(path))
  if (closed !== undefined)
    throw new UsageError(
      `the user ${process.getuid?.()} cannot write to ${closed}: make it the owner of that volume (chown, or fsGroup in Kubernetes), or set KAFKA_LOG_DIRS to another one`,
    )
  // Outside the image there is no volume.
  return present[0] ?? own
}
