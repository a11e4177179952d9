/** Counts the partitions of a mirror by state, and what is lost if its source fails now. */
import { matching } from "../../client/admin/mirror-rules.js"
import {
  type MirrorDescription,
  type MirroredPartition,
  type MirroredTopic,
  type MirrorSummary,
  mirrorStates,
} from "../../client/admin/mirror-types.js"

export interface PartitionRow extends MirroredPartition {
  readonly topic: string
}

/** Patterns match the names in the source. Errors: ConfigError. */
export function selectedTopics({ mirroredTopics }: MirrorDescription, patterns?: readonly string[]): MirroredTopic[] {
  const isSelected = patterns === undefined ? () => true : matching(patterns)
  return mirroredTopics.filter(({ sourceName }) => isSelected(sourceName))
}

export const rowsOf = (topics: readonly MirroredTopic[]): PartitionRow[] =>
  topics.flatMap(({ name, partitions }) => partitions.map((each) => ({ topic: name, ...each })))

export const counted = (count: number, what: string): string =>
  `${count.toLocaleString("en-US")} ${what}${count === 1 ? "" : "s"}`

export const statesText = (counts: MirrorSummary["partitionsByState"]): string =>
  mirrorStates.flatMap((state) => (counts[state] ? [`${counts[state]} ${state}`] : [])).join(", ") || "none"

export function countStates(partitions: readonly MirroredPartition[]): MirrorSummary["partitionsByState"] {
  return Object.fromEntries(mirrorStates.map((name) => [name, partitions.filter(({ state }) => state === name).length]))
}

export interface Loss {
  readonly records: number
  readonly ms: number
  /** Why more may be lost. Null: the numbers are current. */
  readonly lowerBoundBecause: string | null
  /** Those that are not stopped. */
  readonly partitions: readonly PartitionRow[]
}

export function lossOf(mirror: MirrorDescription, patterns?: readonly string[]): Loss {
  const partitions = rowsOf(selectedTopics(mirror, patterns)).filter(({ state }) => state !== "STOPPED")
  const unsure = partitions.filter(({ state, lagRecords }) => lagRecords === null || state !== "MIRRORING").length
  const stalled = unsure === 0 ? null : `the source's end is not known for ${counted(unsure, "partition")}`
  const isSelected = matching(patterns ?? [".*"])
  const left = mirror.skipped.filter(({ kind, name }) => kind === "topic" && isSelected(name)).length
  const uncounted = left === 0 ? null : `the mirror does not copy ${counted(left, "topic")}`
  return {
    records: partitions.reduce((sum, { lagRecords }) => sum + (lagRecords ?? 0), 0),
    ms: partitions.reduce((most, { lagMs }) => Math.max(most, lagMs ?? 0), 0),
    lowerBoundBecause: partitions.length === 0 ? null : (mirror.sourceProblem ?? stalled ?? uncounted),
    partitions,
  }
}
