/**
 * Writes and reads what a gateway stores about a consumer in the rack of its member, so that another one can continue
 * it. No other field of a member can be both written and read without an effect on the assignment.
 */

/**
 * How a consumer is polled. `new`: not yet. `plain`: with plain requests that hold nothing. `many`: with plain
 * requests that hold. `id`: with its id. `position`: with positions.
 */
const uses = ["new", "plain", "many", "id", "position"] as const
export type Use = (typeof uses)[number]

/** Why the polls of a member hold their partitions, or not. The gateway's `poll-ledger.ts` has the transitions. */
const pollModes = ["undecided", "gathers", "named", "commitsEach", "several", "unknown", "holdOn", "holdOff"] as const
export type PollMode = (typeof pollModes)[number]

export const httpClientId = "ottla-gateway"
export const gatherAdvice =
  'A single HTTP worker that commits only after several polls must subscribe with "hold": false'

export interface MemberMark {
  /** Differs for each gateway that has the consumer. */
  readonly writer: string
  /** False: the writer is a separate gateway. */
  readonly isOfNode: boolean
  readonly use: Use
  /** It ends the field of the writer. */
  readonly mode?: PollMode | undefined
  readonly leaseMs: number
  readonly consumerId: string
}

export const isForPlainRequests = (use: Use): boolean => use !== "id" && use !== "position"

export const markText = ({ writer, isOfNode, use, mode, leaseMs, consumerId }: MemberMark): string =>
  [`${writer}--${mode}`, 1, isOfNode ? "node" : "gateway", use, leaseMs, consumerId].join(":")

/** Undefined: the rack is no mark of this version. */
export function parseMark(rack: string | null): MemberMark | undefined {
  const [, writer, place, word, lease, consumerId] =
    /^([\w-]+):1:(\w+):(\w+):(\d{4,7}):([\w-]+)$/.exec(rack ?? "") ?? []
  const use = uses.find((each) => each === word)
  const mode = pollModes.find((each) => writer?.endsWith(`--${each}`))
  return (
    use && { writer: writer!, isOfNode: place === "node", use, mode, leaseMs: Number(lease), consumerId: consumerId! }
  )
}
