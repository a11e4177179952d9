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
