/**
 * Reads committed metadata from the leader into memory, for a node whose full disk takes no more of it.
 *
 * Its fetches name no replica, so the leader does not count these records as stored. The metadata log stays as it is,
 * and fetches them again when the disk has room.
 */
import { type Offset, zeroUuid } from "../../core/base/ids.js"
import { MalformedError } from "../../core/base/reader.js"
import type { Env } from "../../core/env/env.js"
import { Pauses } from "../../core/env/waiting.js"
import { type PeerAddress, PeerError } from "../../core/net/peer.js"
import { batchBaseOffset, batchLastOffset, batchLeaderEpoch, isControlBatch } from "../../core/protocol/batch-header.js"
import { Errors } from "../../core/protocol/errors.js"
import { fetch } from "../../core/protocol/messages/fetch.js"
import { batchesIn, hasValidChecksum, recordsOf } from "../../core/protocol/record-batch.js"
import type { RaftCore } from "./core.js"
import type { QuorumClient, QuorumClientParts } from "./quorum-client.js"
import type { QuorumPeers } from "./quorum-peers.js"
import type { AppendedBatch } from "./raft-log.js"
import type { FetchAnswer } from "./requests.js"
import { pieceBytesMax, type SnapshotDownload } from "./snapshot-download.js"
import { decodeSnapshot, type SnapshotId } from "./snapshot-file.js"
import type { Troubles } from "./troubles.js"
import { fetchRequest, readFetchResponse, type Sender } from "./wire.js"

/** Pause after a read that has brought nothing. */
const readAgainMs = 100

/** The end of committed records, and the epoch of the last one. */
export type CommittedEnd = SnapshotId

/** A snapshot replaces all earlier state. Batches continue it. */
export interface CommittedPart {
  readonly snapshot?: readonly Buffer[]
  readonly batches: readonly AppendedBatch[]
  readonly end: CommittedEnd
}

export interface CommittedReaderParts {
  readonly env: Env
  readonly core: RaftCore
  readonly client: QuorumClient
  readonly peers: Pick<QuorumPeers, "onFailed">
  readonly download: SnapshotDownload
  readonly troubles: Troubles
  readonly sender: () => Sender
  readonly learnLeader: QuorumClientParts["learnLeader"]
  /** Carries out what the core decides after a response. */
  readonly perform: () => void
}

export class CommittedReader {
  readonly #pauses: Pauses

  constructor(private readonly parts: CommittedReaderParts) {
    this.#pauses = new Pauses(parts.env.timers)
  }

  /** The next committed metadata after `from`. Undefined, after a pause: there is none, or no leader has answered. */
  async read(from: CommittedEnd): Promise<CommittedPart | undefined> {
    const { env, troubles } = this.parts
    const part = await this.#fetch(from).catch((error: unknown) => {
      if (!(error instanceof PeerError || error instanceof MalformedError)) throw error
      // The core notices a leader that does not answer, and reports it.
      if (error instanceof PeerError && error.code !== "malformed") return undefined
      troubles.say("the leader's metadata cannot be read", env.clock.monotonicMs(), { reason: error.message })
      return undefined
    })
    if (part === undefined) await this.#pauses.pause(readAgainMs)
    return part
  }

  stop(): void {
    this.#pauses.end()
  }

  async #fetch(from: CommittedEnd): Promise<CommittedPart | undefined> {
    const { env, core, perform } = this.parts
    const { answer, records } = await this.#ask(from)
    core.onReadAnswer(answer, env.clock.monotonicMs())
    perform()
    if (answer.errorCode !== Errors.NONE) return undefined
    const { comparison } = answer
    if (comparison.kind === "valid") return committedBatches(records, from, answer.highWatermark)
    if (comparison.kind === "snapshot" && comparison.id.endOffset >= from.endOffset)
      return this.#snapshot(comparison.id, answer)
    throw new MalformedError(`node ${answer.leaderId} lacks committed records below offset ${from.endOffset}`)
  }

  /** A failure starts the search for the node's address, as for the fetches of the log. */
  async #ask(from: CommittedEnd): Promise<{ answer: FetchAnswer; records: Buffer }> {
    const { core, client, peers, sender, learnLeader } = this.parts
    const { leaderId, epoch } = core
    const position = { epoch, fetchOffset: from.endOffset, lastFetchedEpoch: from.epoch, highWatermark: from.endOffset }
    const noReplica = { ...sender(), self: { id: -1, directoryId: zeroUuid } }
    const request = fetchRequest(position, { maxWaitMs: 0, maxBytes: pieceBytesMax }, noReplica)
    let failed: PeerAddress | undefined
    try {
      const { response, release } = await client.withFetchPeer(leaderId, (peer) => {
        failed = peer.address
        return peer.request(fetch, request, { timeoutMs: client.fetchTimeoutMs })
      })
      const read = readFetchResponse(response)
      const records = Buffer.from(read?.records ?? [])
      const leader = response.nodeEndpoints.find(({ nodeId }) => nodeId === read?.answer.leaderId)
      if (read !== undefined) learnLeader(read.answer, leader && { ...leader })
      release()
      if (read === undefined) throw new PeerError("malformed", "a node of the quorum refuses the fetch")
      if (read.answer.errorCode === Errors.NONE) failed = undefined
      return { answer: read.answer, records }
    } finally {
      if (failed !== undefined) peers.onFailed(failed)
    }
  }

  /** Undefined: the leader no longer has the snapshot, or does not lead. */
  async #snapshot(id: SnapshotId, leader: { leaderId: number; epoch: number }): Promise<CommittedPart | undefined> {
    const { env, core, download } = this.parts
    const pieces: Buffer[] = []
    for (let position = 0, size = 1; position < size;) {
      const piece = await download.piece(id, position, leader.leaderId, leader.epoch)
      if (piece === undefined) return undefined
      core.onSnapshotProgress(env.clock.monotonicMs())
      pieces.push(piece.bytes)
      position += piece.bytes.length
      size = piece.size
    }
    return { snapshot: decodeSnapshot(Buffer.concat(pieces)).values, batches: [], end: id }
  }
}

/** The batches below the high watermark. Undefined: there are none. Throws `MalformedError` for invalid bytes. */
function committedBatches(bytes: Buffer, from: CommittedEnd, highWatermark: Offset): CommittedPart | undefined {
  const batches: AppendedBatch[] = []
  let end = from
  for (const batch of batchesIn(bytes)) {
    const { start } = batch
    const [baseOffset, nextOffset] = [batchBaseOffset(bytes, start), batchLastOffset(bytes, start) + 1]
    if (baseOffset !== end.endOffset || !hasValidChecksum(bytes, start, batch.end))
      throw new MalformedError(`no intact batch begins at offset ${end.endOffset}`)
    if (nextOffset > highWatermark) break
    const records = isControlBatch(bytes, start) ? [] : [...recordsOf(bytes, start)]
    end = { endOffset: nextOffset, epoch: batchLeaderEpoch(bytes, start) }
    const values = records.map(({ value }) => value ?? Buffer.alloc(0))
    batches.push({ values, baseOffset, nextOffset, epoch: end.epoch })
  }
  return batches.length === 0 ? undefined : { batches, end }
}
