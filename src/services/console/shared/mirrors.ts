/** Defines the calls for the mirrors that copy other clusters into this one. */
import type { MirrorDescription, MirroredPartition, MirrorSummary } from "../../../client/admin/mirror-types.js"
import type { Call, Nothing, Preview, Previewed } from "./calls.js"
import type { WithGaps } from "./topics.js"

export const mirrorChanges = ["pause", "resume", "recover"] as const
export type MirrorChange = (typeof mirrorChanges)[number]

export type MirrorPartition = MirroredPartition & { readonly topic: string }

/** `problem` says why it may copy nothing. */
export type ListedMirror = MirrorSummary & { readonly problem: string | null }

/** A change is about the partitions in this state. */
export const changedStates = { pause: "MIRRORING", resume: "PAUSED", recover: "FAILED" } as const

export interface Mirror extends Omit<MirrorDescription, "mirroredTopics"> {
  readonly partitions: readonly MirrorPartition[]
  /** What is lost if the source fails now. Null: no topic is being copied. */
  readonly loss: { readonly records: number; readonly ms: number; readonly lowerBoundBecause: string | null } | null
  readonly mayChange: boolean
}

export type MirrorCalls =
  /** The state has the changed topics, and the result the numbers of partitions in each state afterwards. */
  Previewed<
    "mirrors.change",
    { readonly name: string; readonly change: MirrorChange },
    Preview<readonly string[]>,
    string
  > & {
    "mirrors.list": Call<Nothing, WithGaps<ListedMirror>>
    "mirrors.describe": Call<{ readonly name: string }, Mirror>
  }
