/**
 * Changes the voter set, one voter at a time (KIP-853).
 *
 * A change is a record. It takes effect as soon as it is in the log. Most responses wait until a majority of the new
 * voters has committed it. A change may start only when the leader has committed a record of its own epoch and the
 * previous change is committed. So two voter sets in use differ by one voter, and any two majorities share a node.
 */
import { type BrokerId, type Offset, type Uuid, zeroUuid } from "../../core/base/ids.js"
import { isWildcardHost } from "../../core/config/listeners.js"
import type { Env, Timer } from "../../core/env/env.js"
import { type ConnectPeer, type PeerAddress, PeerError } from "../../core/net/peer.js"
import { Errors } from "../../core/protocol/errors.js"
import type { RequestOf, ResponseInputOf } from "../../core/protocol/message.js"
import type { addRaftVoter } from "../../core/protocol/messages/add-raft-voter.js"
import { apiVersions } from "../../core/protocol/messages/api-versions.js"
import type { removeRaftVoter } from "../../core/protocol/messages/remove-raft-voter.js"
import type { updateRaftVoter } from "../../core/protocol/messages/update-raft-voter.js"
import type { RaftCore } from "./core.js"
import type { VoterHistory } from "./voter-history.js"
import { type ReplicaKey, supportedKRaftVersions, type Voter, VoterSet } from "./voter-set.js"

type Change = { readonly errorCode: number; readonly errorMessage: string | null; readonly throttleTimeMs: number }

export interface VoterChangesOptions {
  readonly env: Env
  readonly core: RaftCore
  readonly history: VoterHistory
  readonly options: {
    readonly nodeId: BrokerId
    readonly directoryId: Uuid
    readonly clusterId: Uuid
    readonly listenerName: string
    readonly connect: ConnectPeer
    readonly timing: { readonly requestTimeoutMs: number }
  }
  /** Appends the voters, with a new kraft.version if given. Undefined: the log accepts no records now. */
  readonly append: (voters: VoterSet, kraftVersion?: number) => { readonly nextOffset: Offset } | undefined
  /** The address of this node's controller listener. */
  readonly ownEndpoint: () => PeerAddress | undefined
  readonly resign: () => void
}

/** An observer may become a voter only if it had all records within this time. */
export const caughtUpMsMax = 3_600_000
/** A voter's directory id is stored only if it has fetched within this time. */
export const heardMsMax = 2_000

const done: Change = { errorCode: Errors.NONE, errorMessage: null, throttleTimeMs: 0 }
const refused = (errorCode: number, errorMessage: string): Change => ({ errorCode, errorMessage, throttleTimeMs: 0 })

interface Pending {
  /** Infinity while the new voter is being asked. */
  nextOffset: Offset
  readonly settle: (change: Change) => void
}

export class VoterChanges {
  #pending: Pending | undefined

  constructor(private readonly parts: VoterChangesOptions) {}

  async add(request: RequestOf<typeof addRaftVoter>): Promise<ResponseInputOf<typeof addRaftVoter>> {
    const { core, env, options } = this.parts
    const problem = this.#problem(request.clusterId)
    if (problem !== undefined) return problem
    const key: ReplicaKey = { id: request.voterId, directoryId: request.voterDirectoryId }
    const endpoints = request.listeners.map(({ name, host, port }) => ({ name, host, port }))
    const endpoint = this.#endpointIn(endpoints)
    if (key.id < 0 || key.directoryId === zeroUuid || endpoint === undefined)
      return refused(
        Errors.INVALID_REQUEST,
        `A new voter has an id, a directory id, and an endpoint for ${options.listenerName}.`,
      )
    if (endpoints.some(({ host }) => isWildcardHost(host)))
      return refused(Errors.INVALID_REQUEST, "A voter needs a host that other nodes can connect to, not a wildcard.")
    if (core.voters.get(key.id) !== undefined)
      return refused(Errors.DUPLICATE_VOTER, `Node ${key.id} is already a voter. The voters are ${core.voters}.`)
    return this.#run(
      Math.min(request.timeoutMs, options.timing.requestTimeoutMs),
      async (isPending) => {
        const versions = await this.#supportedVersions(endpoint)
        if (!isPending()) return undefined
        if (versions === undefined) return refused(Errors.REQUEST_TIMED_OUT, `Node ${key.id} does not respond.`)
        const { kraftVersion } = this.parts.history.latest
        if (versions.minKRaftVersion > kraftVersion || versions.maxKRaftVersion < kraftVersion)
          return refused(Errors.INVALID_REQUEST, `Node ${key.id} does not support kraft.version ${kraftVersion}.`)
        const nowMs = env.clock.monotonicMs()
        const progress = core.leaderState?.progressOf(key)
        // The new voter counts at once, and commits would wait for its records.
        if (progress === undefined || progress.lastCaughtUpMs < 0 || progress.lastFetchMs < nowMs - caughtUpMsMax)
          return refused(Errors.REQUEST_TIMED_OUT, `Node ${key.id} does not have the whole metadata log yet.`)
        return core.voters.with({ ...key, endpoints, ...versions })
      },
      request.ackWhenCommitted,
    )
  }

  async remove(request: RequestOf<typeof removeRaftVoter>): Promise<ResponseInputOf<typeof removeRaftVoter>> {
    const { core, options } = this.parts
    const problem = this.#problem(request.clusterId)
    if (problem !== undefined) return problem
    const voter = core.voters.get(request.voterId)
    if (voter === undefined || voter.directoryId !== request.voterDirectoryId)
      return refused(
        Errors.VOTER_NOT_FOUND,
        `Node ${request.voterId} with directory ${request.voterDirectoryId} is not a voter. The voters are ${core.voters}.`,
      )
    if (core.voters.size === 1) return refused(Errors.INVALID_REQUEST, "The last voter cannot be removed.")
    const change = await this.#run(options.timing.requestTimeoutMs, async () => core.voters.without(voter.id), true)
    // A leader commits its own removal without counting itself, and must then resign (§4.2.2 of the Raft thesis).
    if (change.errorCode === Errors.NONE && voter.id === options.nodeId) this.parts.resign()
    return change
  }

  /**
   * Upgrades to kraft.version 1: the log names the voters from now on, each with its directory id. The voters stay the
   * same. All of them must be running, because a node sends its directory id when it fetches.
   */
  async upgrade(): Promise<Change> {
    const { core, env, options, ownEndpoint } = this.parts
    const problem = this.#problem(null, 0)
    if (problem !== undefined) return problem
    return this.#run(
      options.timing.requestTimeoutMs,
      async (isPending) => {
        const voters: Voter[] = []
        for (const voter of core.voters.voters) {
          const isSelf = voter.id === options.nodeId
          const own = ownEndpoint()
          const endpoints = isSelf && own !== undefined ? [{ name: options.listenerName, ...own }] : voter.endpoints
          const endpoint = this.#endpointIn(endpoints)
          if (endpoint === undefined || endpoint.port <= 0)
            return refused(
              Errors.INVALID_UPDATE_VERSION,
              `Node ${voter.id} has no listener ${options.listenerName} that other controllers can reach.`,
            )
          const versions = isSelf ? supportedKRaftVersions : await this.#supportedVersions(endpoint)
          if (!isPending()) return undefined
          const progress = core.leaderState?.progressOf(voter)
          const directoryId = isSelf ? options.directoryId : progress?.directoryId
          const isHeard = isSelf || (progress?.lastFetchMs ?? -1) >= env.clock.monotonicMs() - heardMsMax
          if (versions === undefined || !isHeard || directoryId === undefined || directoryId === zeroUuid)
            return refused(
              Errors.INVALID_UPDATE_VERSION,
              `Voter ${voter.id} is not running, so its directory id is unknown.`,
            )
          if (versions.maxKRaftVersion < 1)
            return refused(Errors.INVALID_UPDATE_VERSION, `Voter ${voter.id} does not support kraft.version 1.`)
          voters.push({ id: voter.id, directoryId, endpoints, ...versions })
        }
        return new VoterSet(voters)
      },
      true,
      1,
    )
  }

  /** The response is sent at once, because the voter does not wait for the commit. */
  async update(request: RequestOf<typeof updateRaftVoter>): Promise<ResponseInputOf<typeof updateRaftVoter>> {
    const { core, append } = this.parts
    const answer = (errorCode: number) => ({ throttleTimeMs: 0, errorCode })
    if (request.clusterId !== null && request.clusterId !== this.parts.options.clusterId)
      return answer(Errors.INCONSISTENT_CLUSTER_ID)
    const leader = core.leaderOnlyProblem(request.currentLeaderEpoch)
    if (leader !== Errors.NONE) return answer(leader)
    const problem = this.#problem(request.clusterId)
    if (problem !== undefined) return answer(problem.errorCode)
    const { minSupportedVersion: min, maxSupportedVersion: max } = request.kRaftVersionFeature
    const endpoints = request.listeners.map(({ name, host, port }) => ({ name, host, port }))
    const { kraftVersion } = this.parts.history.latest
    if (request.voterDirectoryId === zeroUuid || this.#endpointIn(endpoints) === undefined || min < 0 || max < min)
      return answer(Errors.INVALID_REQUEST)
    if (endpoints.some(({ host }) => isWildcardHost(host))) return answer(Errors.INVALID_REQUEST)
    if (min > kraftVersion || max < kraftVersion) return answer(Errors.INVALID_REQUEST)
    const voter = core.voters.get(request.voterId)
    if (voter === undefined || voter.directoryId !== request.voterDirectoryId) return answer(Errors.VOTER_NOT_FOUND)
    const updated: Voter = { ...voter, endpoints, minKRaftVersion: min, maxKRaftVersion: max }
    return answer(append(core.voters.updated(updated)) === undefined ? Errors.REQUEST_TIMED_OUT : Errors.NONE)
  }

  /** All records below `highWatermark` are committed. */
  onCommitted(highWatermark: Offset): void {
    if (this.#pending !== undefined && highWatermark >= this.#pending.nextOffset) this.#pending.settle(done)
  }

  onResigned(): void {
    this.#pending?.settle(refused(Errors.NOT_LEADER_OR_FOLLOWER, "The leader changed meanwhile."))
  }

  /** Why no change may start now. Undefined: it may. */
  #problem(clusterId: string | null, versionNeeded: 0 | 1 = 1): Change | undefined {
    const { core, history, options } = this.parts
    if (clusterId !== null && clusterId !== options.clusterId)
      return refused(Errors.INCONSISTENT_CLUSTER_ID, `The cluster's id is ${options.clusterId}.`)
    const leader = core.leaderOnlyProblem(core.epoch)
    if (leader !== Errors.NONE) return refused(leader, "This node does not lead the metadata quorum.")
    const { kraftVersion, offset } = history.latest
    if (kraftVersion < versionNeeded)
      return refused(
        Errors.UNSUPPORTED_VERSION,
        `The voters come from the settings, because kraft.version is ${kraftVersion}.`,
      )
    if (this.#pending !== undefined)
      return refused(Errors.REQUEST_TIMED_OUT, "Another change of the voters is in progress.")
    // A change of an earlier leader may or may not be committed. This is decided when this leader commits its first
    // record.
    if (core.highWatermark <= (core.leaderState?.epochStartOffset ?? Number.POSITIVE_INFINITY))
      return refused(Errors.REQUEST_TIMED_OUT, "The leader has not committed a record yet.")
    if (offset >= core.highWatermark)
      return refused(Errors.REQUEST_TIMED_OUT, "The last change of the voters is not committed yet.")
    return undefined
  }

  #run(
    timeoutMs: number,
    decide: (isPending: () => boolean) => Promise<VoterSet | Change | undefined>,
    ackWhenCommitted: boolean,
    newKRaftVersion?: number,
  ): Promise<Change> {
    return new Promise((resolve, reject) => {
      let timer: Timer | undefined
      const pending: Pending = {
        nextOffset: Number.POSITIVE_INFINITY,
        settle: (change) => {
          if (this.#pending !== pending) return
          this.#pending = undefined
          timer?.cancel()
          resolve(change)
        },
      }
      this.#pending = pending
      timer = this.parts.env.timers.after(Math.max(1, timeoutMs), () =>
        pending.settle(refused(Errors.REQUEST_TIMED_OUT, "The change is not committed yet.")),
      )
      const isPending = () => this.#pending === pending
      decide(isPending).then((decided) => {
        if (!isPending() || decided === undefined) return
        if ("errorCode" in decided) return pending.settle(decided)
        const appended = this.parts.append(decided, newKRaftVersion)
        if (appended === undefined)
          return pending.settle(refused(Errors.REQUEST_TIMED_OUT, "The metadata log accepts no records now."))
        pending.nextOffset = appended.nextOffset
        if (!ackWhenCommitted) pending.settle(done)
        else this.onCommitted(this.parts.core.highWatermark)
      }, reject)
    })
  }

  #endpointIn<E extends PeerAddress & { readonly name: string }>(endpoints: readonly E[]): E | undefined {
    const wanted = this.parts.options.listenerName.toUpperCase()
    return endpoints.find(({ name }) => name.toUpperCase() === wanted)
  }

  /** The versions that the new voter supports. Undefined: it does not respond. */
  async #supportedVersions(
    address: PeerAddress,
  ): Promise<{ minKRaftVersion: number; maxKRaftVersion: number } | undefined> {
    const { connect, timing } = this.parts.options
    const peer = connect({ host: address.host, port: address.port })
    try {
      const { response, release } = await peer.request(
        apiVersions,
        { clientSoftwareName: "ottla", clientSoftwareVersion: "1" },
        { timeoutMs: timing.requestTimeoutMs },
      )
      const range = response.supportedFeatures.find(({ name }) => name === "kraft.version")
      release()
      // Only Ottla's nodes do not report a range. They support the same versions as this one.
      return range === undefined
        ? { ...supportedKRaftVersions }
        : { minKRaftVersion: range.minVersion, maxKRaftVersion: range.maxVersion }
    } catch (error) {
      if (!(error instanceof PeerError)) throw error
      return undefined
    } finally {
      peer.close()
    }
  }
}
