/** Describes the events of `explainGroup` for people. */
import type { GroupExplanation } from "./groups.js"

export const generationWord = (groupType: string): string =>
  ["consumer", "streams", "share"].includes(groupType) ? "epoch" : "generation"

const count = (number: number, what: string): string => `${number} ${what}${number === 1 ? "" : "s"}`

const eventTexts: Readonly<Record<string, string>> = {
  "group-created": "the group was created",
  "group-emptied": "the group has no members",
  "group-loaded": "the broker took over the group",
  "group-converted": "the group changed its protocol",
  "member-joined": "joined",
  "member-rejoined": "joined again",
  "member-replaced": "took the place of an earlier member",
  "member-left": "left",
  "member-missed-deadline": "was removed",
  "member-fenced": "was fenced",
  "rebalance-started": "a rebalance started",
  "rebalance-completed": "the rebalance is complete",
  "assignment-computed": "a new assignment was computed",
  "assignment-received": "received its assignment",
  "partitions-revoked": "was asked to give up partitions",
  "offsets-expired": "committed offsets expired",
  "offsets-deleted": "committed offsets were deleted",
  "offsets-reset": "start offsets were set",
  "state-change-failed": "the states of partitions could not be changed",
}

/** `word`: see `generationWord`. */
export function eventText(
  event: GroupExplanation["events"][number],
  word: string,
  durationText: (ms: number) => string,
): string {
  const who = event.groupInstanceId ?? event.memberId
  const from =
    event.type === "member-joined" && event.clientHost !== null ? ` (${event.clientId} at ${event.clientHost})` : ""
  const details = [
    event.deadline === null
      ? undefined
      : `it missed its ${event.deadline} deadline${event.lateByMs > 0 ? ` by ${durationText(event.lateByMs)}` : ""}`,
    event.reason ?? undefined,
    event.generation < 0 ? undefined : `${word} ${event.generation}`,
    event.members < 0 ? undefined : count(event.members, "member"),
    event.partitions < 0 ? undefined : count(event.partitions, "partition"),
    event.tookMs < 0 ? undefined : `took ${durationText(event.tookMs)}`,
  ].filter((detail) => detail !== undefined)
  const what = eventTexts[event.type] ?? event.type
  return `${who === null ? what : `${who}${from} ${what}`}${details.length > 0 ? `: ${details.join(", ")}` : ""}`
}
