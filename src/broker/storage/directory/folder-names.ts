/** Builds and parses the names that Kafka gives to the folders of logs. */
import { type TopicPartition, topicPartitionName } from "../../../core/base/ids.js"

const partitionFolder = /^([a-zA-Z0-9._-]{1,249})-(\d{1,10})$/
const uuidSuffix = /\.[0-9a-f]{32}-(delete|future|stray)$/

export type FolderKind = "log" | "delete" | "future" | "stray"

/**
 * What a folder's name tells about its log. Undefined: it is not a log's folder. The name of a folder that is to be
 * deleted may be shortened, so its partition is uncertain.
 */
export function parseFolderName(name: string): (TopicPartition & { readonly kind: FolderKind }) | undefined {
  const suffix = uuidSuffix.exec(name)
  const match = partitionFolder.exec(suffix ? name.slice(0, suffix.index) : name)
  const kind = (suffix?.[1] ?? "log") as FolderKind
  if (match === null) return kind === "delete" ? { topic: "", partition: -1, kind } : undefined
  return { topic: match[1]!, partition: Number(match[2]), kind }
}

const retiredSuffix = /\.[0-9a-f]{32}-(delete|stray)$/

/**
 * The name that a folder had before its log was deleted or set aside, as far as it was kept. Other names are returned
 * unchanged.
 */
export const nameBeforeRetirement = (name: string): string => name.replace(retiredSuffix, "")

/** What `nameBeforeRetirement` may return for a partition's folder after its log was deleted or set aside. */
export const namesAfterRetirement = (topic: string, partition: number): string[] =>
  (["delete", "stray"] as const).map((kind) =>
    nameBeforeRetirement(folderName(topic, partition, kind, Buffer.alloc(16))),
  )

/**
 * Kafka's name of a folder that is to be deleted or is not in use yet. It has at most 255 bytes, so long topic names
 * are shortened.
 */
export function folderName(topic: string, partition: number, kind: "delete" | "future" | "stray", id: Buffer): string {
  const tail = `.${id.toString("hex")}-${kind}`
  const name = topicPartitionName(topic, partition)
  const room = 255 - tail.length
  return name.length <= room
    ? name + tail
    : `${topic.slice(0, room - String(partition).length - 1)}-${partition}${tail}`
}

export const isShortened = (topic: string, partition: number, kind: "delete" | "future" | "stray"): boolean =>
  !folderName(topic, partition, kind, Buffer.alloc(16)).startsWith(`${topicPartitionName(topic, partition)}.`)
