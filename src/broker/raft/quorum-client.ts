/**
 * Sends the requests of the quorum's rules to other nodes, and passes responses and failures to the rules.
 *
 * `core.ts` decides when a request is sent and what a response means.
 */
import type { BrokerId } from "../../core/base/ids.js"
import type { Env } from "../../core/env/env.js"
import { type Peer, type PeerAddress, PeerError } from "../../core/net/peer.js"
import { beginQuorumEpoch } from "../../core/protocol/messages/begin-quorum-epoch.js"
import { endQuorumEpoch } from "../../core/protocol/messages/end-quorum-epoch.js"
import { fetch } from "../../core/protocol/messages/fetch.js"
import { vote } from "../../core/protocol/messages/vote.js"
import type { RaftCore } from "./core.js"
import type { MetadataLogTiming } from "./metadata-log-options.js"
import type { QuorumPeers } from "./quorum-peers.js"
import type { Outgoing, OutgoingFetch, RequestFailure } from "./requests.js"
import type { ReplicaKey } from "./voter-set.js"
import {
  beginRequest,
  endRequest,
  fetchRequest,
  readEpochResponse,
  readFetchResponse,
  type Sender,
  voteRequest,
} from "./wire.js"
import { errorName, Errors } from "../../core/protocol/errors.js"

/** The longest wait of a fetch at the leader, as a part of the fetch timeout. */
const fetchWaitPart = 4
export const fetchMaxWaitMs = 500
/** Bytes of one fetch response, as in Apache Kafka. */
export const fetchBytesMax = 8 * 1024 * 1024

export interface QuorumClientParts {
  readonly env: Env
  readonly core: RaftCore
  readonly peers: QuorumPeers
  readonly timing: MetadataLogTiming
  /** Extra time to wait for responses while this process runs late. */
  readonly patienceMs: () => number
  readonly sender: () => Sender
  /** A response names a leader and its address, if known. */
  readonly learnLeader: (leader: { readonly leaderId: BrokerId; readonly epoch: number }, at?: PeerAddress) => void
  /** Appends fetched records, which continue the log, and reports the result to the core. */
  readonly appendFetched: (records: Buffer, request: OutgoingFetch) => void
  /** Carries out what the core decides after a response. */
  readonly perform: () => void
}

export class QuorumClient {
  constructor(private readonly parts: QuorumClientParts) {}

  send(request: Outgoing): void {
    void (request.kind === "fetch" ? this.#sendFetch(request) : this.#sendToVoter(request))
  }

  get fetchTimeoutMs(): number {
    const { requestTimeoutMs, fetchTimeoutMs } = this.parts.timing
    return Math.max(1, Math.min(requestTimeoutMs, fetchTimeoutMs / 2))
  }

  /** Runs `use` with the connection for fetches from node `leaderId`. -1: any node that may know the leader. */
  async withFetchPeer<T>(leaderId: BrokerId, use: (peer: Peer) => Promise<T>): Promise<T> {
    const { peers } = this.parts
    const peer = peers.fetchFrom(leaderId)
    if (peer === undefined) throw new PeerError("unreachable", `the address of node ${leaderId} is unknown`)
    return peers.duringFetch(peer, () => use(peer))
  }

  get #nowMs(): number {
    return this.parts.env.clock.monotonicMs()
  }

  async #sendToVoter(request: Exclude<Outgoing, OutgoingFetch>): Promise<void> {
    const { env, core, peers, timing, patienceMs, perform } = this.parts
    const { to } = request
    const peer = peers.voter(to)
    const voter = core.voters.get(to)
    if (peer === undefined || voter === undefined) {
      core.onRequestFailed(request, "unreachable", this.#nowMs)
      perform()
      return
    }
    const timeoutMs = Math.min(timing.requestTimeoutMs, timing.electionTimeoutMs) + patienceMs()
    try {
      const { response, release } = await this.#askVoter(request, peer, voter, timeoutMs)
      const answer = readEpochResponse(response)
      const endpoint = response.nodeEndpoints.find(({ nodeId }) => nodeId === answer?.leaderId)
      if (answer !== undefined) this.parts.learnLeader(answer, endpoint && { ...endpoint })
      const { errorCode } = response
      release()
      if (answer?.errorCode !== Errors.NONE) peers.onFailed(peer.address)
      if (answer === undefined) {
        env.log.log("warn", "a voter refuses requests of this node", { voter: to, error: errorName(errorCode) })
        core.onRequestFailed(request, "refused by the node", this.#nowMs)
      } else if (request.kind === "vote") core.onVoteAnswer(request, answer, this.#nowMs)
      else if (request.kind === "beginQuorumEpoch") core.onBeginAnswer(request, answer, this.#nowMs)
      else core.onEndAnswer(request, answer, this.#nowMs)
    } catch (error) {
      peers.onFailed(peer.address)
      core.onRequestFailed(request, failureOf(error), this.#nowMs)
    }
    perform()
  }

  async #askVoter(request: Exclude<Outgoing, OutgoingFetch>, peer: Peer, voter: ReplicaKey, timeoutMs: number) {
    const options = { timeoutMs }
    const sender = this.parts.sender()
    switch (request.kind) {
      case "vote":
        return peer.request(vote, voteRequest(request, voter, sender), options)
      case "beginQuorumEpoch":
        return peer.request(beginQuorumEpoch, beginRequest(request, voter, sender), options)
      case "endQuorumEpoch":
        return peer.request(endQuorumEpoch, endRequest(request, sender), options)
    }
  }

  async #sendFetch(request: OutgoingFetch): Promise<void> {
    const { env, core, peers, timing, patienceMs, sender, perform } = this.parts
    const maxWaitMs = Math.floor(Math.min(fetchMaxWaitMs, timing.fetchTimeoutMs / fetchWaitPart))
    const limits = { maxWaitMs: request.mayWait ? maxWaitMs : 0, maxBytes: fetchBytesMax }
    const timeoutMs = Math.max(this.fetchTimeoutMs, 2 * limits.maxWaitMs) + patienceMs()
    let asked: PeerAddress | undefined
    let hasSucceeded = false
    try {
      const { response, release } = await this.withFetchPeer(request.to, (peer) => {
        asked = peer.address
        return peer.request(fetch, fetchRequest(request, limits, sender()), { timeoutMs })
      })
      const read = readFetchResponse(response)
      hasSucceeded = read?.answer.errorCode === Errors.NONE
      const leader = response.nodeEndpoints.find(({ nodeId }) => nodeId === read?.answer.leaderId)
      // The log keeps these bytes, and `release` gives the response's memory back: so they are copied.
      const records = Buffer.from(read?.records ?? [])
      const { errorCode } = response
      release()
      if (read === undefined) {
        env.log.log("warn", "a node of the quorum refuses fetches of this node", {
          node: request.to,
          error: errorName(errorCode),
        })
        core.onFetchFailed(request, "refused by the node", this.#nowMs)
      } else {
        this.parts.learnLeader(read.answer, leader && { ...leader })
        if (core.onFetchAnswer(request, read.answer, this.#nowMs)) this.parts.appendFetched(records, request)
      }
    } catch (error) {
      const failure = failureOf(error)
      if (asked !== undefined && (failure === "timed out" || failure === "unreachable")) peers.onSilent(asked)
      core.onFetchFailed(request, failure, this.#nowMs)
    }
    if (!hasSucceeded && asked !== undefined) peers.onFailed(asked)
    perform()
  }
}

function failureOf(error: unknown): RequestFailure {
  if (error instanceof PeerError) return error.code
  throw error
}
