/** Epochs of fetch sessions, which number the requests of a session (KIP-227; `FetchMetadata` of Kafka). */

/** Requests a new session. */
export const initialSessionEpoch = 0
/** Ends a session, or requests data without one. */
export const finalSessionEpoch = -1

export const nextSessionEpoch = (epoch: number): number => (epoch === 0x7fffffff ? 1 : epoch + 1)
