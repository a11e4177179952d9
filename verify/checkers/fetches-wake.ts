/**
 * Checks that a fetch does not go on waiting while enough readable bytes exist, and that records which a consumer may
 * not read do not end its wait (F1).
 *
 * It follows the sessions on the wire, so it also knows the partitions that a request does not name. It judges by time,
 * so machines and links must be quick.
 */
import type { Isolation } from "../../src/broker/replication/partition-reads.js"
import { Errors } from "../../src/core/protocol/errors.js"
import type { RequestOf, ResponseOf } from "../../src/core/protocol/message.js"
import { fetch } from "../../src/core/protocol/messages/fetch.js"
import type { FrameWatcher, WireFrame } from "../../src/core/sim/wire-tap.js"
import { decodeRequest, decodeResponse } from "../workloads/cluster/watch-requests.js"

/** The time that a broker may need for a response, including its reads. */
const respondsWithinMs = 100

/** The bytes of a replica from an offset to the end for this reader. */
export type ReadableBytes = (partition: number, fetchOffset: number, isolation: Isolation) => number

interface OpenFetch {
  readonly request: RequestOf<typeof fetch>
  readonly isolation: Isolation
  readonly sentMs: number
  /** By partition. */
  readonly offsets: ReadonlyMap<number, number>
  /** The first inspection that has found enough bytes. */
  enough?: { readonly atMs: number; readonly bytes: number }
}

export class FetchesWake implements FrameWatcher {
  readonly violations: string[] = []
  readonly counts = { fetchesInspected: 0, fetchesExpired: 0 }
  /** The topic whose fetches are checked. */
  topicId = ""
  /** Since this time only new records can end a wait: leaders and log start offsets have not changed. */
  calmSinceMs = Number.POSITIVE_INFINITY
  /** The fetch offsets of the session of each connection. */
  readonly #sessions = new Map<number, ReadonlyMap<number, number>>()
  readonly #open = new Map<WireFrame, OpenFetch>()
  #excusedUntilMs = 0

  constructor(private readonly clock: { readonly nowMs: number }) {}

  passes(frame: WireFrame): number {
    if (frame.api.key !== fetch.key) return 0
    if (frame.request === undefined) this.#asked(frame)
    else this.#answered(frame, frame.request)
    return 0
  }

  /** Notes which open fetches have enough bytes on this broker. */
  inspect(broker: string, readableBytes: ReadableBytes): void {
    for (const [{ to }, open] of this.#open) {
      if (to !== broker) continue
      this.counts.fetchesInspected++
      let bytes = 0
      for (const [partition, offset] of open.offsets) bytes += readableBytes(partition, offset, open.isolation)
      if (bytes >= Math.min(open.request.minBytes, open.request.maxBytes))
        open.enough ??= { atMs: this.clock.nowMs, bytes }
    }
  }

  /** Does not judge the open fetches and those of the next `ms`, because a link that was cut may delay them. */
  excuse(ms: number): void {
    this.#open.clear()
    this.#excusedUntilMs = this.clock.nowMs + ms
  }

  #asked(frame: WireFrame): void {
    const request = decodeRequest(fetch, frame)
    const offsets = new Map(request.sessionEpoch > 0 ? this.#sessions.get(frame.connection) : [])
    for (const { topicId, partitions } of request.topics)
      if (topicId === this.topicId) for (const each of partitions) offsets.set(each.partition, each.fetchOffset)
    for (const { topicId, partitions } of request.forgottenTopicsData)
      if (topicId === this.topicId) for (const partition of partitions) offsets.delete(partition)
    this.#sessions.set(frame.connection, offsets)
    if (offsets.size > 0 && request.maxWaitMs > 0 && this.clock.nowMs >= this.#excusedUntilMs)
      this.#open.set(frame, { request, isolation: isolationOf(request), sentMs: this.clock.nowMs, offsets })
  }

  #answered(frame: WireFrame, asked: WireFrame): void {
    const open = this.#open.get(asked)
    if (open === undefined) return
    this.#open.delete(asked)
    const { request, isolation, sentMs, enough } = open
    const { nowMs } = this.clock
    const reader = isolation === "written" ? `the follower ${frame.to}` : `a ${isolation} consumer`
    const waited = `${reader} with minBytes ${request.minBytes} waited ${Math.round(nowMs - sentMs)} of ${request.maxWaitMs} ms at ${frame.from}`
    if (enough !== undefined && nowMs - enough.atMs > respondsWithinMs)
      this.violations.push(
        `no fetch waits while enough readable bytes exist (F1): ${waited}, the last ${Math.round(nowMs - enough.atMs)} ms with ${enough.bytes} readable bytes`,
      )
    if (nowMs - sentMs > request.maxWaitMs - respondsWithinMs) this.counts.fetchesExpired++
    // A follower ends its own wait with its next request.
    else if (isolation !== "written" && sentMs >= this.calmSinceMs && isEmpty(decodeResponse(fetch, frame)))
      this.violations.push(`only readable records end a wait (F1): ${waited}, and got nothing`)
  }
}

function isolationOf({ replicaState, isolationLevel }: RequestOf<typeof fetch>): Isolation {
  if (replicaState.replicaId >= 0) return "written"
  return isolationLevel === 1 ? "read_committed" : "read_uncommitted"
}

const isEmpty = ({ errorCode, responses }: ResponseOf<typeof fetch>): boolean =>
  errorCode === Errors.NONE &&
  responses.every(({ partitions }) =>
    partitions.every((each) => each.errorCode === Errors.NONE && !each.records?.length),
  )
