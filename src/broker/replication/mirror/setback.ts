/** Defines why a step of mirroring did not succeed, and whether it is repeated. */
import type { PeerError } from "../../../core/net/peer.js"
import { Errors, errorByCode } from "../../../core/protocol/errors.js"

/**
 * `passing`: repeated without a limit, such as for an unreachable source. `counted`: repeated until the attempts are
 * used up. `final`: the partition fails at once.
 */
export type SetbackKind = "passing" | "counted" | "final"

export class Setback extends Error {
  override name = "Setback"
  constructor(
    readonly kind: SetbackKind,
    message: string,
  ) {
    super(message)
  }
}

/** Errors of elections and restarts. */
const passingErrors: ReadonlySet<number> = new Set([
  Errors.LEADER_NOT_AVAILABLE,
  Errors.NOT_LEADER_OR_FOLLOWER,
  Errors.REPLICA_NOT_AVAILABLE,
  Errors.REQUEST_TIMED_OUT,
  Errors.KAFKA_STORAGE_ERROR,
  Errors.FENCED_LEADER_EPOCH,
  Errors.UNKNOWN_LEADER_EPOCH,
  Errors.OFFSET_NOT_AVAILABLE,
])

export function sourceError(errorCode: number): Setback {
  const advice = errorCode === Errors.TOPIC_AUTHORIZATION_FAILED ? " The mirror's user needs READ on the topic." : ""
  const kind = passingErrors.has(errorCode) ? "passing" : "counted"
  return new Setback(kind, `The source responds with ${errorByCode(errorCode)?.name ?? errorCode}.${advice}`)
}

export function peerSetback({ code, message }: PeerError): Setback {
  if (code === "unsupported") return new Setback("counted", `The source must be Kafka 2.1 or later: ${message}.`)
  if (code === "denied") return new Setback("passing", `The source refuses the connection: ${message}.`)
  return new Setback("passing", `The source is not reachable: ${message}.`)
}
