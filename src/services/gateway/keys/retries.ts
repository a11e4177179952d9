/** Repeats the requests that a send with an Idempotency-Key makes to brokers. */
import type { Cluster, Lane } from "../../../client/cluster/cluster.js"
import { denialOf } from "../../../client/connections/denial.js"
import { ClientError, ClosedError, ConnectionError, TimeoutError } from "../../../client/errors.js"
import { backoffMs, pause } from "../../../core/env/waiting.js"
import { PeerError } from "../../../core/net/peer.js"
import type { Api, RequestInputOf, ResponseOf } from "../../../core/protocol/message.js"

const retryMs = { first: 10, max: 500 }
/** Each step of a send has this time. */
export const stepMsMax = 30_000

/** Errors: those that are not retriable; TimeoutError; ClosedError. */
export async function withRetries<T>(cluster: Cluster, attempt: () => Promise<T>): Promise<T> {
  const { clock, timers, random } = cluster.env
  const endMs = clock.monotonicMs() + stepMsMax
  for (let failures = 1; !cluster.isClosed; failures++) {
    try {
      return await attempt()
    } catch (error) {
      if (!(error instanceof ClientError) || !error.retriable) throw error
      if (clock.monotonicMs() >= endMs) throw new TimeoutError(error.message, error)
    }
    cluster.refresh()
    await pause(timers, backoffMs(failures, retryMs.first, retryMs.max, random))
  }
  throw new ClosedError("the gateway")
}

/** Unlike `Cluster.ask`, it uses a shared connection for every API. Errors: ConnectionError, AuthenticationError. */
export async function askBroker<A extends Api>(
  cluster: Cluster,
  nodeId: number,
  lane: Lane,
  api: A,
  request: RequestInputOf<A>,
  hasMoved: () => Promise<boolean> = () => cluster.hasLeft(nodeId),
): Promise<ResponseOf<A>> {
  const peer = cluster.broker(nodeId, lane)
  if (peer === undefined) throw new ConnectionError(`no leader is known for ${api.name}`)
  try {
    return (await peer.request(api, request, { timeoutMs: cluster.options.requestTimeoutMs, hasMoved })).response
  } catch (error) {
    if (!(error instanceof PeerError)) throw error
    throw denialOf(error) ?? new ConnectionError(`broker ${nodeId}: ${error.message}`, error)
  }
}

/** For an error of `askBroker`: whether the broker may carry out the request. */
export const mayHaveArrived = (error: unknown): boolean =>
  error instanceof ClientError && error.cause instanceof PeerError && !error.cause.isUnsent
