/** Sends the admin requests of the pages for groups, transactions and security. */
import * as v from "valibot"
import { ClientError } from "../../../client/errors.js"
import { Problem } from "../../../core/http/problem.js"
import type { UserClients } from "../handler.js"
import { listBrokers } from "../load/brokers.js"

/** Kafka's limit for the length of a text. */
export const nameSchema = v.pipe(v.string(), v.maxLength(32_767))
export const offsetSchema = v.pipe(v.number(), v.safeInteger(), v.minValue(0))
export const partitionSchema = v.pipe(offsetSchema, v.maxValue(2 ** 31 - 1))

export const hasCode = (error: unknown, code: string): boolean => error instanceof ClientError && error.code === code

/** Throws the first error of these results. */
export function accepted<T extends { readonly error?: ClientError | undefined }>(results: readonly T[]) {
  for (const { error } of results) if (error !== undefined) throw error
  return results as readonly Exclude<T, { readonly error: ClientError }>[]
}

export const refused = (status: number, detail: string, remedy?: string): Problem =>
  new Problem({ status, slug: "refused", title: "The request is refused", detail, ...(remedy && { remedy }) })

export const sentence = (text: string): string => `${text[0]!.toUpperCase()}${text.slice(1).replace(/\.$/, "")}.`

/** Whether a later call can succeed without a change by a user. */
export const isPassing = ({ code, retriable }: ClientError): boolean =>
  code === "BROKER_NOT_AVAILABLE" || (retriable && !code.startsWith("UNKNOWN_TOPIC_"))

/** Sends a request that only Ottla has. Undefined: the brokers lack it. Apache Kafka would log an error for it. */
export const askOttla = async <T>({ lookup }: UserClients, ask: () => Promise<T>): Promise<T | undefined> =>
  (await listBrokers(lookup.cluster)).capabilities.isOttla ? ask() : undefined
