/**
 * The set of voters in the metadata quorum, as an immutable value: id and directory of each, its addresses, and the
 * size of a majority.
 *
 * If two sets differ by one voter, any two of their majorities share a member. Source: KIP-853; Kafka's VoterSet,
 * ReplicaKey.
 *
 * A voter is a disk, not a node. A node with an empty disk would vote twice in an epoch and elect a leader that lacks
 * committed records. So `controller.quorum.voters` creates a quorum with directory ids (kraft.version 1), and the first
 * start needs every controller.
 */
import { invariant } from "../../core/base/assert.js"
import { type BrokerId, type Uuid, zeroUuid } from "../../core/base/ids.js"
import type { PeerAddress } from "../../core/net/peer.js"

/**
 * A replica, identified by node and directory. A node that lost its disk is another replica (R6). `zeroUuid`: the
 * directory is unknown, and matches any.
 */
export interface ReplicaKey {
  readonly id: BrokerId
  readonly directoryId: Uuid
}

export interface VoterEndpoint extends PeerAddress {
  readonly name: string
}

export interface Voter extends ReplicaKey {
  readonly endpoints: readonly VoterEndpoint[]
  readonly minKRaftVersion: number
  readonly maxKRaftVersion: number
}

/** The range of `kraft.version` that Ottla supports. */
export const supportedKRaftVersions = { minKRaftVersion: 0, maxKRaftVersion: 1 } as const

export const sameReplica = (a: ReplicaKey, b: ReplicaKey): boolean =>
  a.id === b.id && (a.directoryId === zeroUuid || b.directoryId === zeroUuid || a.directoryId === b.directoryId)

export class VoterSet {
  /** Ordered by id. */
  readonly voters: readonly Voter[]

  constructor(voters: readonly Voter[]) {
    this.voters = [...voters].sort((a, b) => a.id - b.id)
    invariant(new Set(voters.map(({ id }) => id)).size === voters.length, "a voter id must be unique in the voter set")
  }

  /** The voters of `controller.quorum.voters`. Their directories are unknown. */
  static static(
    voters: readonly { readonly id: BrokerId; readonly host: string; readonly port: number }[],
    listenerName: string,
  ): VoterSet {
    return new VoterSet(
      voters.map(({ id, host, port }) => ({
        id,
        directoryId: zeroUuid,
        endpoints: [{ name: listenerName, host, port }],
        ...supportedKRaftVersions,
      })),
    )
  }

  get size(): number {
    return this.voters.length
  }

  get ids(): BrokerId[] {
    return this.voters.map(({ id }) => id)
  }

  get majority(): number {
    return Math.floor(this.voters.length / 2) + 1
  }

  get(id: BrokerId): Voter | undefined {
    return this.voters.find((voter) => voter.id === id)
  }

  has(key: ReplicaKey): boolean {
    return this.voters.some((voter) => sameReplica(voter, key))
  }

  isOnly(key: ReplicaKey): boolean {
    return this.voters.length === 1 && this.has(key)
  }

  addressOf(id: BrokerId, listenerName: string): PeerAddress | undefined {
    const endpoints = this.get(id)?.endpoints ?? []
    return endpoints.find(({ name }) => name.toUpperCase() === listenerName.toUpperCase()) ?? endpoints[0]
  }

  with(voter: Voter): VoterSet {
    return new VoterSet([...this.voters, voter])
  }

  without(id: BrokerId): VoterSet {
    return new VoterSet(this.voters.filter((voter) => voter.id !== id))
  }

  /** The same voters, with new endpoints, versions or a newly known directory of one of them. */
  updated(voter: Voter): VoterSet {
    return this.without(voter.id).with(voter)
  }

  toString(): string {
    return this.voters
      .map(({ id, directoryId }) => (directoryId === zeroUuid ? `${id}` : `${id}/${directoryId}`))
      .join(",")
  }
}

export const noVoters = new VoterSet([])
