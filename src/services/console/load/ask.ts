/** Sends the requests of a sample, with a short time limit and without a second attempt. */
import type { Cluster } from "../../../client/cluster/cluster.js"
import { ClientError, ClosedError } from "../../../client/errors.js"
import { PeerError } from "../../../core/net/peer.js"
import type { Api, RequestInputOf, ResponseOf } from "../../../core/protocol/message.js"

export const sampleTimeoutMs = 3000

/** Undefined: the request has failed. Errors: ClosedError. */
export const orUnknown = <T>(asked: Promise<T>): Promise<T | undefined> =>
  asked.catch((error: unknown) => {
    if (error instanceof PeerError || (error instanceof ClientError && !(error instanceof ClosedError)))
      return undefined
    throw error
  })

/** Unlike `Cluster.ask`, it keeps the connection after an API that only Ottla has. */
export const askBroker = async <A extends Api>(
  cluster: Cluster,
  nodeId: number,
  api: A,
  request: RequestInputOf<A>,
): Promise<ResponseOf<A> | undefined> => {
  const asked = cluster.broker(nodeId, "admin")?.request(api, request, { timeoutMs: sampleTimeoutMs })
  return asked && (await orUnknown(asked))?.response
}

/** Errors: ClientError. */
export const askAny = <A extends Api>(cluster: Cluster, api: A, request: RequestInputOf<A>): Promise<ResponseOf<A>> =>
  cluster.askAny(api, request, sampleTimeoutMs, "admin")
