/** Writes the flags of the `ottla group seek` commands that commit exactly the offsets of a preview. */
import { rangesText } from "../../../core/base/partitions-text.js"
import type { NewOffset } from "./groups.js"
import type { Words } from "./shell.js"

/** One command for each offset of a topic. With `latest`, the command could move to a later offset. */
export function seekFlags(rows: readonly Pick<NewOffset, "topic" | "partition" | "before" | "after">[]): Words[] {
  const commands = new Map<string, { topic: string; after: number; partitions: number[] }>()
  for (const { topic, partition, before, after } of rows) {
    if (before === after) continue
    const key = `${topic} ${after}`
    if (!commands.has(key)) commands.set(key, { topic, after, partitions: [] })
    commands.get(key)!.partitions.push(partition)
  }
  return [...commands.values()].map(({ topic, after, partitions }) => [
    ["--to", after],
    `--topic=${topic}`,
    ["-p", rangesText(partitions.sort((a, b) => a - b))],
  ])
}
