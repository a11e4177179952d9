/**
 * The roles of a node in the quorum, with the state of each.
 *
 * `node-state.ts` has the current one. Times are monotonic milliseconds.
 */
import type { BrokerId } from "../../core/base/ids.js"
import type { LeaderState } from "./leader-state.js"
import type { ReplicaKey } from "./voter-set.js"

export interface FollowerRole {
  readonly kind: "follower"
  deadlineMs: number
  /**
   * The node has had a response of this leader. While it hears from it, it does not support other candidates (KIP-996).
   */
  hasFetched: boolean
  /** When to stand for election, because the leader is probably gone. Undefined: it is not. */
  standAtMs: number | undefined
}

export interface StandingRole {
  readonly kind: "prospective" | "candidate"
  readonly votes: Map<BrokerId, boolean>
  deadlineMs: number
  readonly lost: number
}

export interface ResignedRole {
  readonly kind: "resigned"
  deadlineMs: number
  readonly preferredCandidates: readonly ReplicaKey[]
  readonly acknowledged: Set<BrokerId>
}

export type Role =
  | { readonly kind: "unattached"; deadlineMs: number }
  | FollowerRole
  | StandingRole
  | { readonly kind: "leader"; readonly state: LeaderState }
  | ResignedRole

export type RoleName = Role["kind"]
