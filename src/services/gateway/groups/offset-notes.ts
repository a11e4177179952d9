/** Writes and reads what a gateway stores in the metadata of a committed offset, for its successor. */
import * as v from "valibot"
import { readerName } from "../../../client/positions/commit-notes.js"

const prefix = "ottla-http 1 "
const count = v.pipe(v.number(), v.safeInteger(), v.minValue(0))

/** Times are those of the wall clock. */
const noteSchema = v.object({
  hold: v.optional(v.object({ end: count, endsAtMs: count, isVoid: v.boolean() })),
  /** With a hold: the requests have shown several callers. */
  hasSeveralCallers: v.optional(v.literal(true)),
  /** A poll with a position has committed a gap. The last commit of a worker had this offset. */
  beforeGap: v.optional(count),
  /** A seek that the member has not committed. */
  seek: v.optional(v.object({ memberId: v.string(), offset: count })),
})
const textSchema = v.pipe(v.string(), v.parseJson(), noteSchema)

export type OffsetNote = v.InferOutput<typeof noteSchema>

export const noteText = (note: OffsetNote): string =>
  Object.values(note).some((each) => each !== undefined) ? prefix + JSON.stringify({ ...note, [readerName]: true }) : ""

/** The metadata of other clients is an empty note. */
export function parseNote(metadata: string): OffsetNote {
  const parsed = metadata.startsWith(prefix) ? v.safeParse(textSchema, metadata.slice(prefix.length)) : undefined
  return parsed?.success ? parsed.output : {}
}
