/** Defines the calls for the mirrors that copy other clusters into this one. */
import type { MirrorDescription, MirroredPartition, MirrorSummary } from "../../../client/admin/mirror-types.js"
import type { Call, Nothing } from "./calls.js"
import type { WithGaps } from "./topics.js"

export const mirrorChanges = ["pause", "resume", "recover"] as const
export type MirrorChange = (typeof mirrorChanges)[number]

export type MirrorPartition = MirroredPartition & { readonly topic: string }

export interface Mirror extends Omit<MirrorDescription, "mirroredTopics"> {
  readonly partitions: readonly MirrorPartition[]
  /** What is lost if the source fails now. Null: no topic is being copied. */
  readonly loss: { readonly records: number; readonly ms: number; readonly lowerBoundBecause: string | null } | null
  readonly mayChange: boolean
}

export interface MirrorCalls {
  "mirrors.list": Call<Nothing, WithGaps<MirrorSummary>>
  "mirrors.describe": Call<{ readonly name: string }, Mirror>
  /** Returns the numbers of partitions in each state afterwards. */
  "mirrors.change": Call<{ readonly name: string; readonly change: MirrorChange }, string>
}
