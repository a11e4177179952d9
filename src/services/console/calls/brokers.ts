/** Asks brokers for the rights of a user, and waits until all brokers know a change. */
import {
  allows,
  answerMsMax,
  askAny,
  askBroker,
  metadataOf,
  type TopicMetadata,
  unknownOperations,
  withoutResult,
} from "../../../client/admin/diagnosis/inquirer.js"
import { pause } from "../../../core/env/waiting.js"
import type { Api, RequestInputOf, ResponseOf } from "../../../core/protocol/message.js"
import { describeCluster } from "../../../core/protocol/messages/describe-cluster.js"
import type { OperationName } from "../../../core/security/acl.js"
import type { UserClients } from "../handler.js"
import { isOttlaTopic } from "../internal-topics.js"

const lookIntervalMs = 25

export const isInternal = (topic: TopicMetadata): boolean => topic.isInternal || isOttlaTopic(topic.name!)

/** True if the broker cannot tell. */
export async function clusterAllows(clients: UserClients, operation: OperationName): Promise<boolean> {
  const request = { includeClusterAuthorizedOperations: true, includeFencedBrokers: false }
  const answer = await askAny(clients, describeCluster, request).catch(withoutResult)
  return allows(answer?.clusterAuthorizedOperations ?? unknownOperations, operation)
}

/** The authorized operations for a topic name. The topic need not exist. Errors: ClientError. */
export const topicOperations = async (clients: UserClients, name: string): Promise<number> =>
  (await metadataOf(clients, [name], true)).topics[0]?.topicAuthorizedOperations ?? 0

/**
 * Repeats a request until the response of each broker shows a change. Brokers learn of a change at different times, and
 * the next call may ask any of them. The change is already made, so a broker that fails or lags is no error.
 */
export async function untilBrokersShow<A extends Api>(
  clients: UserClients,
  api: A,
  request: RequestInputOf<A>,
  shows: (answer: ResponseOf<A>) => boolean,
  onlyBroker?: number,
): Promise<void> {
  const { clock, timers } = clients.env
  const deadlineMs = clock.monotonicMs() + answerMsMax
  const { brokers = [] } = (await metadataOf(clients, []).catch(withoutResult)) ?? {}
  const wait = async (id: number): Promise<void> => {
    while (clock.monotonicMs() < deadlineMs) {
      const answer = await askBroker(clients, id, api, request)
      if (answer === undefined || shows(answer)) return
      await pause(timers, lookIntervalMs)
    }
  }
  await Promise.all((onlyBroker === undefined ? brokers.map(({ nodeId }) => nodeId) : [onlyBroker]).map(wait))
}
