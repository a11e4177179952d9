/**
 * A member of a classic group.
 *
 * Holds what the member sent about itself, which is in the log from its first generation on. The session and waiting
 * requests are never in the log. All bytes kept here are copies, because the memory of requests is reused.
 */
import type { ResponseInputOf } from "../../../../core/protocol/message.js"
import type { joinGroup } from "../../../../core/protocol/messages/join-group.js"
import type { syncGroup } from "../../../../core/protocol/messages/sync-group.js"
import type { Now, GroupOutcome, Respond } from "../contract.js"

export type JoinResponse = ResponseInputOf<typeof joinGroup>
export type SyncResponse = ResponseInputOf<typeof syncGroup>

/**
 * An assignment protocol that a member supports ("range", "default", ...), with the metadata that the leader receives
 * for it.
 */
export interface MemberProtocol {
  readonly name: string
  readonly metadata: Buffer
}

export interface ParkedJoin {
  readonly respond: Respond<JoinResponse>
  /** Version of the request. It decides which fields the response can have. */
  readonly version: number
}

export interface MemberIdentity {
  readonly memberId: string
  readonly groupInstanceId: string | null
  readonly clientId: string
  readonly clientHost: string
}

export interface MemberTerms {
  readonly sessionTimeoutMs: number
  readonly rebalanceTimeoutMs: number
  /** In the member's order of preference. */
  readonly protocols: readonly MemberProtocol[]
}

export class ClassicMember implements MemberIdentity, MemberTerms {
  readonly memberId: string
  readonly groupInstanceId: string | null
  readonly clientId: string
  readonly clientHost: string
  sessionTimeoutMs: number
  rebalanceTimeoutMs: number
  protocols: readonly MemberProtocol[]

  // Not in the log.
  /** Changed only by the group, which counts waiting joins. */
  parkedJoin: ParkedJoin | undefined
  parkedSync: Respond<SyncResponse> | undefined
  /** The member has joined but is not in a generation yet. */
  isNew = false
  lastSeenMs = 0
  sessionStartMs = 0
  /** Key of the session timer. It is built once, so that a heartbeat only has to move the timer. */
  sessionKey = ""
  onSessionOver: ((now: Now) => GroupOutcome) | undefined

  constructor(identity: MemberIdentity, terms: MemberTerms) {
    this.memberId = identity.memberId
    this.groupInstanceId = identity.groupInstanceId
    this.clientId = identity.clientId
    this.clientHost = identity.clientHost
    this.sessionTimeoutMs = terms.sessionTimeoutMs
    this.rebalanceTimeoutMs = terms.rebalanceTimeoutMs
    this.protocols = terms.protocols
  }

  get isStatic(): boolean {
    return this.groupInstanceId !== null
  }

  /**
   * While a request is waiting, the member counts as alive, because the broker makes it wait. This does not hold for a
   * new member: its client may have disconnected.
   */
  get isWaitingForUs(): boolean {
    return !this.isNew && (this.parkedJoin !== undefined || this.parkedSync !== undefined)
  }

  metadata(protocolName: string | null): Buffer | undefined {
    return this.protocols.find(({ name }) => name === protocolName)?.metadata
  }

  /** Whether the protocols, their order and their metadata are the same. */
  matches(protocols: readonly MemberProtocol[]): boolean {
    return (
      protocols.length === this.protocols.length &&
      this.protocols.every(
        ({ name, metadata }, index) => name === protocols[index]!.name && metadata.equals(protocols[index]!.metadata),
      )
    )
  }

  /** The candidate that the member prefers. */
  vote(candidates: ReadonlySet<string>): string | undefined {
    return this.protocols.find(({ name }) => candidates.has(name))?.name
  }
}

/**
 * Copies bytes into memory of their own, so that keeping them does not keep the request's frame or a shared slab in
 * memory.
 */
export function copyOf(bytes: Uint8Array): Buffer {
  const copy = Buffer.allocUnsafeSlow(bytes.length)
  copy.set(bytes)
  return copy
}

/** Copies the protocols of a request. If a name occurs more than once, the first one counts. */
export function keptProtocols(offered: readonly MemberProtocol[]): readonly MemberProtocol[] {
  const names = new Set<string>()
  const kept: MemberProtocol[] = []
  for (const { name, metadata } of offered) {
    if (names.has(name)) continue
    names.add(name)
    kept.push({ name, metadata: copyOf(metadata) })
  }
  return kept
}

export function termsOf({ request }: { readonly request: MemberTerms }): MemberTerms {
  const { sessionTimeoutMs, rebalanceTimeoutMs, protocols } = request
  return {
    sessionTimeoutMs,
    // Version 0 has no rebalance timeout: the session timeout is used for both.
    rebalanceTimeoutMs: rebalanceTimeoutMs < 0 ? sessionTimeoutMs : rebalanceTimeoutMs,
    protocols: keptProtocols(protocols),
  }
}
