/** Sends the admin requests of the pages for groups, transactions and security. */
import * as v from "valibot"
import { Admin } from "../../client/admin/admin.js"
import { ClientError } from "../../client/errors.js"
import { Problem } from "../../http/problem.js"
import { Errors } from "../../protocol/errors.js"
import { perUser, type UserClients } from "../handler.js"
import { answerMsMax, metadataOf } from "./topics/brokers.js"

/** Kafka's limit for the length of a text. */
export const nameSchema = v.pipe(v.string(), v.maxLength(32_767))
export const offsetSchema = v.pipe(v.number(), v.safeInteger(), v.minValue(0))
export const partitionSchema = v.pipe(offsetSchema, v.maxValue(2 ** 31 - 1))

/** For reading. A broker that is down delays a call only for a short time. */
export const quickAdmin = perUser(({ env, lookup }) => new Admin(env, lookup.cluster, { timeoutMs: answerMsMax }))

export const hasCode = (error: unknown, code: string): boolean => error instanceof ClientError && error.code === code

/** Throws the first error of these results. */
export function accepted<T extends { readonly error?: ClientError | undefined }>(results: readonly T[]) {
  for (const { error } of results) if (error !== undefined) throw error
  return results as readonly Exclude<T, { readonly error: ClientError }>[]
}

export const refused = (status: number, detail: string, remedy?: string): Problem =>
  new Problem({ status, slug: "refused", title: "The request is refused", detail, ...(remedy && { remedy }) })

/** A request for a coordinator would create this internal topic. */
export async function lacksTopic(clients: UserClients, topic: string): Promise<boolean> {
  return (await metadataOf(clients, [topic])).topics[0]?.errorCode === Errors.UNKNOWN_TOPIC_OR_PARTITION
}

/** A broker of Ottla that stops also closes the connection, so the request is tried again after this time. */
const otherBrokerMs = 3_600_000
const otherBroker = perUser(() => ({ untilMs: Number.NEGATIVE_INFINITY }))

/** Sends a request that only Ottla has. Undefined: the brokers lack it. Apache Kafka logs an error for each attempt. */
export async function askOttla<T>(clients: UserClients, ask: () => Promise<T>): Promise<T | undefined> {
  const known = otherBroker(clients)
  const nowMs = clients.env.clock.monotonicMs()
  if (nowMs < known.untilMs) return undefined
  try {
    return await ask()
  } catch (error) {
    if (!hasCode(error, "UNSUPPORTED_VERSION")) throw error
    known.untilMs = nowMs + otherBrokerMs
    return undefined
  }
}
