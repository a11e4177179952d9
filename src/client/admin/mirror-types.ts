/**
 * Defines what can be done with mirrors, and what they report. Exact and translated mirrors have the same operations.
 *
 * A mirror belongs to its destination cluster. States and terms are those of Kafka's KIP-1279.
 */
import type { MirrorState } from "../../core/protocol/mirror-states.js"

export { type MirrorState, mirrorStates } from "../../core/protocol/mirror-states.js"

export type MirrorMode = "exact" | "translated"

export interface MirrorDefinition {
  readonly name: string
  /** `bootstrap.servers` and the security settings of a Kafka client for the source, and the `mirror.*` settings. */
  readonly settings: Readonly<Record<string, string>>
}

export interface MirrorSummary {
  readonly name: string
  readonly mode: MirrorMode
  /** `bootstrap.servers` of the source. */
  readonly source: string
  readonly topics: number
  readonly partitionsByState: Readonly<Partial<Record<MirrorState, number>>>
}

export interface MirroredPartition {
  readonly partition: number
  readonly state: MirrorState
  /** The source's high watermark when it last answered. Null: unknown. */
  readonly sourceOffset: number | null
  /** The source's records below it are committed in the destination. Null: unknown. */
  readonly mirroredOffset: number | null
  /** What is lost if the source fails now. Null: unknown. */
  readonly lagRecords: number | null
  /** Time since the destination last had all records that the source had. Null: unknown. */
  readonly lagMs: number | null
  /** Why the partition has failed, does not advance, or lacks records. */
  readonly problem: string | null
}

export interface MirroredTopic {
  /** In the destination. */
  readonly name: string
  readonly sourceName: string
  readonly partitions: readonly MirroredPartition[]
}

/** The copying of one kind of metadata. */
export interface MirrorTask {
  readonly task: "topics" | "settings" | "groups" | "acls"
  /** Time since it last succeeded. Null: never. */
  readonly sinceSuccessMs: number | null
  readonly problem: string | null
}

export interface MirrorDescription extends MirrorSummary {
  /** Without secrets. */
  readonly settings: Readonly<Record<string, string>>
  readonly mirroredTopics: readonly MirroredTopic[]
  readonly tasks: readonly MirrorTask[]
  /** Of the cluster from which topics are being copied. Null: none is. */
  readonly sourceClusterId?: string | null | undefined
  /** Why the source's offsets may be out of date. The lag is then only a lower bound. */
  readonly sourceProblem?: string | null | undefined
  /** What a fail-back has replaced or left, and where the former values are saved. */
  readonly failBackNotes?: readonly string[] | undefined
  /** Topics, groups and settings that match and are not copied, or not up to date. */
  readonly skipped: readonly {
    readonly kind: "topic" | "group" | "setting" | "schema"
    readonly name: string
    readonly reason: string
  }[]
}

/** "setting": of a topic. "keys": of a compacted topic. "unread": it could not be compared. */
export const mirrorDifferenceKinds = [
  "topic",
  "records",
  "keys",
  "schema",
  "group",
  "group-setting",
  "acl",
  "setting",
  "unread",
] as const
export type MirrorDifferenceKind = (typeof mirrorDifferenceKinds)[number]

export interface MirrorDifference {
  readonly kind: MirrorDifferenceKind
  readonly name: string
  readonly text: string
  /** It can lose or change data, so a promotion is refused unless its kind is accepted. */
  readonly isHarmful: boolean
}

export interface MirrorComparison {
  /** The harmful ones first. */
  readonly differences: readonly MirrorDifference[]
  /** The number of further differences. The list has others of the same kind and harm. */
  readonly omitted: number
  /** What was compared, and how. */
  readonly compared: readonly string[]
}

export interface MirrorSelection {
  /** Regular expressions that match whole names of the source's topics. Default: all topics of the mirror. */
  readonly topics?: readonly string[] | undefined
  /**
   * For `start` of an exact mirror: also copy into topics that exist in the destination and have the same origin. Their
   * records that the source lacks are saved in files and removed.
   */
  readonly failBack?: boolean | undefined
  /** For `compare`: only the topics that `promote` would stop. With `failBack` it lists what that would change. */
  readonly promotion?: boolean | undefined
  /** Harmful differences that do not refuse a promotion or a fail-back with the code MIRROR_DIFFERENT. */
  readonly accept?: readonly (MirrorDifferenceKind | "all")[] | undefined
  /** Called before a promotion or a fail-back happens or is refused. */
  readonly onComparison?: ((comparison: MirrorComparison) => void) | undefined
  /** About how many bytes of records a comparison reads from both clusters together. Default: 256 MiB. */
  readonly readBytes?: number | undefined
  /** For `promote`: how long a source that is not read-only must get no record. Default: 5000. */
  readonly quietMs?: number | undefined
  /** How long to wait until all partitions have reached the new state, as a duration. */
  readonly timeout?: number | string | undefined
  readonly signal?: AbortSignal | undefined
  /** Called every few seconds with what the call still waits for. */
  readonly onWaiting?: ((reason: string) => void) | undefined
}

/** A change resolves when it has taken effect, with the state of the mirror then. It can be repeated. */
export interface Mirrors {
  /** Stores the definition. Nothing is copied before `start`. */
  create(definition: MirrorDefinition): Promise<void>
  /** Changes settings, such as a password. Null removes a setting. */
  alter(name: string, settings: Readonly<Record<string, string | null>>): Promise<void>
  /** Copies the topics that match, also those that are created later. Default: all that are not internal. */
  start(name: string, selection?: MirrorSelection): Promise<MirrorDescription>
  /** Stops copying until `resume`. */
  pause(name: string, selection?: MirrorSelection): Promise<MirrorDescription>
  /** Continues copying after `pause`. */
  resume(name: string, selection?: MirrorSelection): Promise<MirrorDescription>
  /** A planned move: waits until nothing is missing, compares the clusters, and stops. It needs the source. */
  promote(name: string, selection?: MirrorSelection): Promise<MirrorDescription>
  /** Makes the topics ordinary ones with the records that they have. It works without the source. */
  stop(name: string, selection?: MirrorSelection): Promise<MirrorDescription>
  /** Tries failed partitions again. */
  recover(name: string, selection?: MirrorSelection): Promise<MirrorDescription>
  /** Removes a mirror whose topics are all stopped. The topics stay. */
  delete(name: string): Promise<void>
  /** Lists the mirrors of the cluster. */
  list(): Promise<readonly MirrorSummary[]>
  /** Returns the state of a mirror and of its topics. */
  describe(name: string): Promise<MirrorDescription>
}

export interface ComparingMirrors extends Mirrors {
  /** Lists what clients would notice after a move. It reads records for at most half of `timeout`. */
  compare(name: string, selection?: MirrorSelection): Promise<MirrorComparison>
}
