/** Computes how long a broker may work on a request, so that its response arrives within the client's time limit. */

/** The time for the network is a tenth of the limit, and at most this. */
const networkMsMax = 5_000

export const brokerTimeoutMs = (requestTimeoutMs: number): number =>
  requestTimeoutMs - Math.min(networkMsMax, Math.floor(requestTimeoutMs / 10))
