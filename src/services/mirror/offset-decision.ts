/** Decides what happens to the offset of one group in one mirrored partition. */

export interface OffsetFacts {
  /** Undefined: the group has no offset in that cluster. */
  readonly source: number | undefined
  readonly here: number | undefined
  /** The last offset that the mirror has committed here, or has found to be the source's. */
  readonly copied: number | undefined
  /** The log here. A translated offset is already inside it. */
  readonly start?: number
  readonly end?: number
  readonly hadMembersHere?: boolean
}

export type OffsetDecision =
  | { readonly action: "commit" | "keep"; readonly offset: number }
  /** "ahead": consumers have committed a later offset here. */
  | { readonly action: "delete" | "ahead" | "ignore" }

export function decideOffset(facts: OffsetFacts): OffsetDecision {
  const { source, here, copied, start = 0, end = Number.POSITIVE_INFINITY } = facts
  const isCopy = here !== undefined && here === copied
  // The source also removes the offsets of a group that has moved here, when they expire.
  if (source === undefined) return { action: isCopy && !facts.hadMembersHere ? "delete" : "ignore" }
  // A consumer whose offset is outside the log would be reset.
  const offset = Math.max(start, Math.min(end, source))
  if (here === offset) return { action: "keep", offset }
  return here === undefined || here < offset || isCopy ? { action: "commit", offset } : { action: "ahead" }
}
