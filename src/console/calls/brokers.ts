/** Sends requests to brokers with a short time limit, and waits until all brokers know a change. */
import { ClientError } from "../../client/errors.js"
import { pause } from "../../env/waiting.js"
import { Errors } from "../../protocol/errors.js"
import type { Api, RequestInputOf, ResponseOf } from "../../protocol/message.js"
import { describeCluster } from "../../protocol/messages/describe-cluster.js"
import { metadata } from "../../protocol/messages/metadata.js"
import { Operation, type OperationName } from "../../security/acl.js"
import type { UserClients } from "../handler.js"

export type TopicMetadata = ResponseOf<typeof metadata>["topics"][number]

/** A broker that does not respond delays a page by this time. */
export const answerMsMax = 3000
const lookIntervalMs = 25
const noTopicId = "AAAAAAAAAAAAAAAAAAAAAA"
/** The authorized operations of a broker that does not report them. */
const unknownOperations = -(2 ** 31)

/** Null: all topics. */
export const metadataRequest = (names: readonly string[] | null, withOperations = false) => ({
  topics: names?.map((name) => ({ topicId: noTopicId, name })) ?? null,
  allowAutoTopicCreation: false,
  includeClusterAuthorizedOperations: false,
  includeTopicAuthorizedOperations: withOperations,
})

/** Errors: ClientError. */
export const askAny = <A extends Api>({ lookup }: UserClients, api: A, request: RequestInputOf<A>) =>
  lookup.cluster.askAny(api, request, answerMsMax, "admin")

/** Errors: ClientError. */
export async function metadataOf(clients: UserClients, names: readonly string[] | null, withOperations = false) {
  const answer = await askAny(clients, metadata, metadataRequest(names, withOperations))
  clients.lookup.cluster.learn(answer.brokers)
  return answer
}

/**
 * Those of `names` that exist and that the user may describe, with their authorized operations. A request with another
 * name would be a refusal in the audit log, so all topics are listed if there are logins. Errors: ClientError.
 */
export async function describableTopics(clients: UserClients, names: readonly string[]): Promise<TopicMetadata[]> {
  const wanted = new Set<string | null>(names)
  if (wanted.size === 0) return []
  const { topics } = await metadataOf(clients, clients.hasSecurity ? null : [...new Set(names)], true)
  return topics.filter(({ name, errorCode }) => wanted.has(name) && errorCode === Errors.NONE)
}

/** The places in topics that the user may read. Errors: ClientError. */
export async function readable<T extends { readonly topic: string }>(clients: UserClients, places: readonly T[]) {
  const topics = await describableTopics(
    clients,
    places.map(({ topic }) => topic),
  )
  const names = new Set(topics.filter((each) => allows(each.topicAuthorizedOperations, "read")).map(({ name }) => name))
  return places.filter(({ topic }) => names.has(topic))
}

/** Brokers do not call the default topic of schema registries internal. */
export const isInternal = (topic: TopicMetadata): boolean => topic.isInternal || topic.name === "_schemas"

/** For `catch`, where the result is only a part of a page. */
export function withoutResult(error: unknown): undefined {
  if (!(error instanceof ClientError)) throw error
  return undefined
}

/** Call `metadataOf` first. Undefined: the broker does not respond, or does not support the request. */
export const askBroker = <A extends Api>({ lookup }: UserClients, id: number, api: A, request: RequestInputOf<A>) =>
  lookup.cluster.ask(id, api, request, answerMsMax, "admin").catch(withoutResult)

export const allows = (operations: number, operation: OperationName): boolean =>
  operations === unknownOperations || (operations & (1 << Operation[operation])) !== 0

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
