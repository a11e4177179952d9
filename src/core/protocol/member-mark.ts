/**
 * Writes and reads what a gateway stores about a consumer in the rack of its member, so that another one can continue
 * it. No other field of a member can be both written and read without an effect on the assignment.
 */

/**
 * How a consumer is polled. `new`: not yet. `plain`: with plain requests, by one worker. `many`: with plain requests,
 * by several workers. `id`: with its id. `position`: with positions.
 */
const uses = ["new", "plain", "many", "id", "position"] as const
export type Use = (typeof uses)[number]

export interface MemberMark {
  /** Differs for each gateway that has the consumer. */
  readonly writer: string
  /** False: the writer is a separate gateway. */
  readonly isOfNode: boolean
  readonly use: Use
  readonly leaseMs: number
  readonly consumerId: string
}

export const isForPlainRequests = (use: Use): boolean => use !== "id" && use !== "position"

export const markText = ({ writer, isOfNode, use, leaseMs, consumerId }: MemberMark): string =>
  [writer, 1, isOfNode ? "node" : "gateway", use, leaseMs, consumerId].join(":")

/** Undefined: the rack is no mark of this version. */
export function parseMark(rack: string | null): MemberMark | undefined {
  const [, writer, place, word, lease, consumerId] =
    /^([\w-]+):1:(\w+):(\w+):(\d{4,7}):([\w-]+)$/.exec(rack ?? "") ?? []
  const use = uses.find((each) => each === word)
  return use && { writer: writer!, isOfNode: place === "node", use, leaseMs: Number(lease), consumerId: consumerId! }
}
