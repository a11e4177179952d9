/**
 * Verifies the records that a leader sent, before they are appended to the follower's log.
 *
 * A damaged batch must not be stored, because this replica would serve it when it leads. The leader has checked the
 * content of the batches, and the checksum shows whether they arrived unchanged.
 */
import type { LeaderEpoch, Offset } from "../../core/base/ids.js"
import {
  batchBaseOffset,
  batchBytes,
  batchLastOffset,
  batchLastOffsetDelta,
  batchLeaderEpoch,
  batchMagic,
  entryBytesMin,
  isOldFormat,
  magicEndBytes,
} from "../../core/protocol/batch-header.js"
import { hasValidChecksum } from "../../core/protocol/record-batch.js"
import { offsetMax } from "../storage/log/log.js"

export interface FetchedRecordRules {
  /** The end of the follower's log. */
  readonly fetchOffset: Offset
  /** Epoch of the last record in the follower's log. */
  readonly lastEpoch: LeaderEpoch
  /** No record may have a later epoch. */
  readonly currentLeaderEpoch: LeaderEpoch
}

export type FetchedRecords =
  /** `bytes` has complete batches only. It is empty if there is none. */
  | {
      readonly ok: true
      readonly bytes: Buffer
      readonly baseOffset: Offset
      /** Offsets are missing before or between the batches. */
      readonly hasGaps: boolean
      readonly hasOldFormats: boolean
    }
  | { readonly ok: false; readonly problem: string }

const bad = (problem: string): FetchedRecords => ({ ok: false, problem })

/** An incomplete batch at the end is ignored, because a leader may fill the allowed bytes exactly. */
export function checkFetchedRecords(records: Buffer, rules: FetchedRecordRules): FetchedRecords {
  let nextOffset = -1
  let epoch = rules.lastEpoch
  let at = 0
  let hasGaps = false
  let hasOldFormats = false
  while (records.length - at >= magicEndBytes) {
    const size = batchBytes(records, at)
    if (size < entryBytesMin(records, at)) return bad(`batch length ${size} is too small`)
    if (size > records.length - at) break
    if (batchMagic(records, at) > 2) return bad(`magic ${batchMagic(records, at)}`)
    if (batchLastOffsetDelta(records, at) < 0) return bad(`last offset delta ${batchLastOffsetDelta(records, at)}`)
    const baseOffset = batchBaseOffset(records, at)
    if (baseOffset < 0 || baseOffset < nextOffset) return bad(`base offset ${baseOffset} after ${nextOffset}`)
    // Message formats 0 and 1 have no leader epoch.
    const leaderEpoch = isOldFormat(records, at) ? epoch : batchLeaderEpoch(records, at)
    if (leaderEpoch < epoch || leaderEpoch > rules.currentLeaderEpoch)
      return bad(`leader epoch ${leaderEpoch} after ${epoch}, in epoch ${rules.currentLeaderEpoch}`)
    if (!hasValidChecksum(records, at, at + size))
      return bad(`the checksum of the batch at ${baseOffset} does not match`)
    // An entry of an old format shows only its last offset.
    if (isOldFormat(records, at)) hasOldFormats = true
    else if (baseOffset > Math.max(nextOffset, rules.fetchOffset)) hasGaps = true
    epoch = leaderEpoch
    nextOffset = batchLastOffset(records, at) + 1
    if (nextOffset > offsetMax) return bad(`base offset ${baseOffset} is too large`)
    if (nextOffset <= rules.fetchOffset) return bad(`the batch at ${baseOffset} ends before ${rules.fetchOffset}`)
    at += size
  }
  return {
    ok: true,
    bytes: at === records.length ? records : records.subarray(0, at),
    baseOffset: at === 0 ? rules.fetchOffset : batchBaseOffset(records),
    hasGaps,
    hasOldFormats,
  }
}
