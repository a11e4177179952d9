/**
 * Decides what follows from a measurement of a log directory's disk. All functions are pure.
 *
 * `rules.ts` defines the room and its limits. `targetBytes` is the full size of the reserve; 0: there is no reserve.
 */
import { invariant } from "../../../core/base/assert.js"
import { defaultReserveBytes, pieceBytes, ranks, roomLimits } from "./rules.js"

/** Growth of the reserve after one measurement. Some systems have to write these bytes. */
const growthBytesMax = 32 * 1024 * 1024
/** A reserve that grows leaves this space to the writes of the next second. */
const leftFreeBytes = 4 * pieceBytes
/** A disk is almost full when producers have less than both of these left, and until they have `endsAt` times that. */
const almostFull = { diskShare: 0.1, reserves: 100, endsAt: 1.25 } as const

export interface Measurement {
  readonly freeBytes: number
  /** 0: the system does not tell. */
  readonly sizeBytes: number
  /** What the reserve holds. */
  readonly reserveBytes: number
  /** Accepted bytes that `freeBytes` may not show yet. */
  readonly pendingBytes: number
}

export interface ReserveSettings {
  /** `ottla.log.dir.reserve.bytes`. Negative: the size follows that of the disk. */
  readonly configuredBytes: number
  /** The number of log directories of the process. */
  readonly directories: number
}

export interface Assessment {
  readonly freeBytes: number
  readonly sizeBytes: number
  readonly targetBytes: number
  readonly roomBytes: number
  readonly isAlmostFull: boolean
}

/** Returns the assessment of a disk that cannot have a reserve. */
export const withoutReserve = (freeBytes: number, sizeBytes: number): Assessment => ({
  freeBytes,
  sizeBytes,
  targetBytes: 0,
  roomBytes: freeBytes,
  isAlmostFull: false,
})

/** Returns the size that the reserve should have, the room, and whether the disk is almost full. */
export function assess(
  { freeBytes, sizeBytes, reserveBytes, pendingBytes }: Measurement,
  { configuredBytes, directories }: ReserveSettings,
  wasAlmostFull: boolean,
): Assessment {
  const usualBytes = defaultReserveBytes(sizeBytes, directories)
  // A larger reserve would leave nothing to records.
  const largestBytes = Math.floor(sizeBytes / 4 / directories)
  const targetBytes = configuredBytes < 0 ? usualBytes : Math.min(configuredBytes, largestBytes)
  const roomBytes = freeBytes + Math.min(reserveBytes, targetBytes) - pendingBytes
  const warnsBelow = Math.min(sizeBytes * almostFull.diskShare, usualBytes * almostFull.reserves)
  const leftBytes = roomBytes - roomLimits[ranks.producer].refusedBelow * targetBytes
  const isAlmostFull = sizeBytes > 0 && leftBytes < warnsBelow * (wasAlmostFull ? almostFull.endsAt : 1)
  return { freeBytes, sizeBytes, targetBytes, roomBytes, isAlmostFull }
}

/** Returns the lowest rank whose appends may continue with this room. */
export function lowestAcceptedRank(roomBytes: number, targetBytes: number): number {
  if (targetBytes === 0) return ranks.producer
  const rank = roomLimits.findIndex(({ refusedBelow }) => roomBytes >= refusedBelow * targetBytes)
  invariant(rank >= 0, "metadata is accepted with any room")
  return rank
}

/** Returns the lowest rank whose appends may begin again after a refusal. That needs more room than to continue. */
export function lowestResumedRank(roomBytes: number, targetBytes: number): number {
  const rank = roomLimits.findIndex(({ resumesAt }) => Math.max(0, roomBytes) >= resumesAt * targetBytes)
  invariant(rank >= 0, "metadata is accepted again with any room")
  return rank
}

/** Returns the room at which to measure again: half of the way to the next limit, because others use the disk too. */
export function nextCheckBytes(roomBytes: number, targetBytes: number): number {
  if (targetBytes === 0) return Number.NEGATIVE_INFINITY
  return (roomBytes + roomLimits[lowestAcceptedRank(roomBytes, targetBytes)]!.refusedBelow * targetBytes) / 2
}

/** Returns the bytes to add to a reserve that holds `reserveBytes`. Negative: it shrinks. */
export function reserveChange(
  { targetBytes, freeBytes }: Assessment,
  reserveBytes: number,
  { configuredBytes }: ReserveSettings,
): number {
  const missingBytes = targetBytes - reserveBytes
  // The size of some file systems changes all the time, so only the setting makes the reserve smaller.
  if (missingBytes < 0 && configuredBytes >= 0) return missingBytes
  return Math.max(0, Math.min(missingBytes, growthBytesMax, freeBytes - leftFreeBytes))
}
