/** Lists the states of a mirrored partition (KIP-1279). The index is the number of the state in the protocol. */
export const mirrorStates = [
  "LOG_ALIGNMENT",
  "EPOCH_FENCING",
  "ULE_RECOVERY",
  "MIRRORING",
  "PAUSING",
  "PAUSED",
  "STOPPING",
  "STOPPED",
  "FAILED",
] as const
export type MirrorState = (typeof mirrorStates)[number]

/**
 * The stop of a mirror raises the leader epoch by at least this much.
 *
 * So a replica that was away during a fail-back finds its wrong records by the usual comparison of epochs.
 */
export const stopIncrementMin = 10_000
