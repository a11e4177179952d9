/**
 * Collects what the quorum's rules decide during one event, until `metadata-log.ts` takes it.
 *
 * `metadata-log.ts` carries the decisions out in this order: it starts to save the vote, sends requests (some only when
 * the vote is on the disk), reports a change of the leader, truncates the log, fetches a snapshot, appends the first
 * record of a leadership, and reports commits.
 */
import type { BrokerId, Offset } from "../../core/base/ids.js"
import type { ElectionState } from "./election-state.js"
import type { Outgoing } from "./requests.js"
import type { SnapshotId } from "./snapshot-file.js"

export interface Effects {
  /** To be saved on the disk. `onPersisted` reports when it is there. */
  readonly persist: ElectionState | undefined
  readonly send: readonly Outgoing[]
  /** To be sent only when everything saved so far is on the disk: a vote, or requests in a new epoch. */
  readonly sendAfterPersist: readonly Outgoing[]
  /** Begin this leadership with a LEADER_CHANGE record, the first record of its epoch. */
  readonly appendLeaderChange: { readonly epoch: number; readonly grantingVoters: readonly BrokerId[] } | undefined
  readonly truncateTo: Offset | undefined
  readonly fetchSnapshot: SnapshotId | undefined
  /** All records below it are committed. */
  readonly highWatermark: Offset | undefined
  /** This node led, and no longer does. */
  readonly resigned: boolean
  /** The epoch or the leader may have changed. */
  readonly leaderChanged: boolean
  /** An invariant is broken. The text explains what this means, and the node must stop. */
  readonly broken: string | undefined
  /** Problems that an operator must know while this node continues. */
  readonly troubles: readonly string[]
}

const none: Effects = {
  persist: undefined,
  send: [],
  sendAfterPersist: [],
  appendLeaderChange: undefined,
  truncateTo: undefined,
  fetchSnapshot: undefined,
  highWatermark: undefined,
  resigned: false,
  leaderChanged: false,
  broken: undefined,
  troubles: [],
}

type Draft = {
  -readonly [Name in keyof Effects]: Effects[Name] extends readonly (infer Each)[] ? Each[] : Effects[Name]
}

export class EffectsDraft {
  #draft: Draft | undefined

  /** The decisions of the current event, to be changed by the rules. */
  get now(): Draft {
    return (this.#draft ??= { ...none, send: [], sendAfterPersist: [], troubles: [] })
  }

  /** Undefined: there is nothing to do. */
  take(): Effects | undefined {
    const taken = this.#draft
    this.#draft = undefined
    return taken
  }
}
