/** Sends the requests of a diagnosis or a page of the console, with a short time limit and the rights of one user. */
import type { Env } from "../../../core/env/env.js"
import { Errors } from "../../../core/protocol/errors.js"
import type { Api, RequestInputOf, ResponseOf } from "../../../core/protocol/message.js"
import { metadata } from "../../../core/protocol/messages/metadata.js"
import { Operation, type OperationName } from "../../../core/security/acl.js"
import type { Cluster } from "../../cluster/cluster.js"
import { ClientError } from "../../errors.js"
import { Admin } from "../admin.js"

/** The connections of one user. Earlier observations are remembered for as long as this object lives. */
export interface Inquirer {
  readonly env: Env
  readonly hasSecurity: boolean
  readonly lookup: { readonly cluster: Cluster }
}

/** For a command, whose requests may be refused. */
export const inquirerOf = ({ cluster }: Admin): Inquirer => ({
  env: cluster.env,
  hasSecurity: false,
  lookup: { cluster },
})

export type TopicMetadata = ResponseOf<typeof metadata>["topics"][number]

/** A broker that does not respond delays a page by this time. */
export const answerMsMax = 3000
const noTopicId = "AAAAAAAAAAAAAAAAAAAAAA"
/** The authorized operations of a broker that does not report them. */
export const unknownOperations = -(2 ** 31)

/** Null: all topics. */
export const metadataRequest = (names: readonly string[] | null, withOperations = false) => ({
  topics: names?.map((name) => ({ topicId: noTopicId, name })) ?? null,
  allowAutoTopicCreation: false,
  includeClusterAuthorizedOperations: false,
  includeTopicAuthorizedOperations: withOperations,
})

/** Errors: ClientError. */
export const askAny = <A extends Api>({ lookup }: Inquirer, api: A, request: RequestInputOf<A>) =>
  lookup.cluster.askAny(api, request, answerMsMax, "admin")

/** Errors: ClientError. */
export async function metadataOf(clients: Inquirer, names: readonly string[] | null, withOperations = false) {
  const answer = await askAny(clients, metadata, metadataRequest(names, withOperations))
  clients.lookup.cluster.learn(answer.brokers)
  return answer
}

/**
 * Those of `names` that exist and that the user may describe, with their authorized operations. A request with another
 * name would be a refusal in the audit log, so all topics are listed if there are logins. Errors: ClientError.
 */
export async function describableTopics(clients: Inquirer, names: readonly string[]): Promise<TopicMetadata[]> {
  const wanted = new Set<string | null>(names)
  if (wanted.size === 0) return []
  const { topics } = await metadataOf(clients, clients.hasSecurity ? null : [...new Set(names)], true)
  return topics.filter(({ name, errorCode }) => wanted.has(name) && errorCode === Errors.NONE)
}

/** The places in topics that the user may read. Errors: ClientError. */
export async function readable<T extends { readonly topic: string }>(clients: Inquirer, places: readonly T[]) {
  const topics = await describableTopics(
    clients,
    places.map(({ topic }) => topic),
  )
  const names = new Set(topics.filter((each) => allows(each.topicAuthorizedOperations, "read")).map(({ name }) => name))
  return places.filter(({ topic }) => names.has(topic))
}

/** For `catch`, where the result is only a part of a page. */
export function withoutResult(error: unknown): undefined {
  if (!(error instanceof ClientError)) throw error
  return undefined
}

/** Call `metadataOf` first. Undefined: the broker does not respond, or does not support the request. */
export const askBroker = <A extends Api>({ lookup }: Inquirer, id: number, api: A, request: RequestInputOf<A>) =>
  lookup.cluster.ask(id, api, request, answerMsMax, "admin").catch(withoutResult)

export const allows = (operations: number, operation: OperationName): boolean =>
  operations === unknownOperations || (operations & (1 << Operation[operation])) !== 0

/** Returns a function that creates one object for each user, such as a cache. */
export function perUser<T, C extends object = Inquirer>(create: (clients: C) => T): (clients: C) => T {
  const created = new WeakMap<C, T>()
  return (clients) => {
    if (!created.has(clients)) created.set(clients, create(clients))
    return created.get(clients)!
  }
}

/** For reading. A broker that is down delays a call only for a short time. */
export const quickAdmin = perUser(({ env, lookup }) => new Admin(env, lookup.cluster, { timeoutMs: answerMsMax }))
