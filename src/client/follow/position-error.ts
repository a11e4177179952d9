/** The error of a follower that cannot continue without leaving out records. */
import { ClientError } from "../errors.js"

const explanations = {
  invalid: "from is not a position that client.position or a follower has given for this topic and key",
  "too-old": "more than maxGap records were written since the position",
  "too-slow": "the follower has read too slowly, and is behind by more than maxGap records",
  deleted: "records after the position were deleted",
  compacted: "compaction has removed records after the position",
  unreadable: "a record after the position cannot be read",
  lost: "the topic has lost records before the position",
  recreated: "the position is of an earlier topic with this name, or of another cluster",
} as const

export type PositionReason = keyof typeof explanations

/** A follower cannot continue at its position. Take a new position, load the state again, and follow from there. */
export class PositionError extends ClientError {
  override name = "PositionError"
  constructor(
    readonly reason: PositionReason,
    topic: string,
    cause?: unknown,
  ) {
    const advice = "Take a new position, and load the state again"
    const code = reason === "invalid" ? "INVALID_POSITION" : "POSITION_LOST"
    super(code, `topic ${topic}: ${explanations[reason]}. ${advice}`, false, cause)
  }
}
