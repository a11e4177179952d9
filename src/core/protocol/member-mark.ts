/**
 * Writes and reads what a gateway stores about a consumer in the rack of its member, so that another one can continue
 * it. No other field of a member can be both written and read without an effect on the assignment.
 */

/**
 * How a consumer is polled. `new`: not yet. `plain`: with plain requests. `id`: with its id. `position`: with
 * positions.
 */
const uses = ["new", "plain", "id", "position"] as const
export type Use = (typeof uses)[number]

/** The stored word for `plain` if the polls hold. Nodes of 0.7 write it too. */
const sharedWord = "many"

export const httpClientId = "ottla-gateway"
export const gatherAdvice =
  'A single HTTP worker that commits only after several polls must subscribe with "hold": false'

export interface MemberMark {
  /** Differs for each gateway that has the consumer. */
  readonly writer: string
  /** False: the writer is a separate gateway. */
  readonly isOfNode: boolean
  readonly use: Use
  /** Its subscription has `"hold": false`. */
  readonly gathers: boolean
  readonly leaseMs: number
  readonly consumerId: string
}

export const isForPlainRequests = (use: Use): boolean => use !== "id" && use !== "position"

/** The field of the writer ends with the mode of the polls. Polls with positions have none. */
export function markText({ writer, isOfNode, use, gathers, leaseMs, consumerId }: MemberMark): string {
  const mode = use === "position" ? "" : gathers ? "--holdOff" : "--holdOn"
  const word = use === "plain" && !gathers ? sharedWord : use
  return [writer + mode, 1, isOfNode ? "node" : "gateway", word, leaseMs, consumerId].join(":")
}

/** Undefined: the rack is no mark of this version. Further modes, which 0.6 has stored, hold. */
export function parseMark(rack: string | null): MemberMark | undefined {
  const [, writer, place, word, lease, consumerId] =
    /^([\w-]+):1:(\w+):(\w+):(\d{4,7}):([\w-]+)$/.exec(rack ?? "") ?? []
  const use = word === sharedWord ? "plain" : uses.find((each) => each === word)
  if (use === undefined) return undefined
  const gathers = writer!.endsWith("--holdOff")
  return { writer: writer!, isOfNode: place === "node", use, gathers, leaseMs: Number(lease), consumerId: consumerId! }
}
