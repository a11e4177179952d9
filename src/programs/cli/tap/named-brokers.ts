/**
 * Finds the addresses of brokers in decoded responses, so that the tap can replace them by its own.
 *
 * New versions of these responses could contain other addresses. So versions of these APIs that Ottla does not know are
 * removed from the ApiVersions response, unless the broker supports no others.
 */
import type { Api, ResponseOf } from "../../../core/protocol/message.js"
import type { apiVersions } from "../../../core/protocol/messages/api-versions.js"
import { describeCluster } from "../../../core/protocol/messages/describe-cluster.js"
import { fetch } from "../../../core/protocol/messages/fetch.js"
import { findCoordinator } from "../../../core/protocol/messages/find-coordinator.js"
import { metadata } from "../../../core/protocol/messages/metadata.js"
import { produce } from "../../../core/protocol/messages/produce.js"
import { shareAcknowledge } from "../../../core/protocol/messages/share-acknowledge.js"
import { shareFetch } from "../../../core/protocol/messages/share-fetch.js"

/** A broker's address in a decoded response, where it can be changed. */
export interface NamedBroker {
  host: string
  port: number
}

interface Naming {
  readonly api: Api
  of(answer: unknown): readonly NamedBroker[]
}

const naming = <A extends Api>(api: A, of: (answer: ResponseOf<A>) => readonly NamedBroker[]): Naming => ({
  api,
  of: of as Naming["of"],
})

const namings = new Map(
  [
    naming(metadata, ({ brokers }) => brokers),
    naming(describeCluster, ({ brokers }) => brokers),
    naming(findCoordinator, (answer) => [answer, ...answer.coordinators]),
    // KIP-951: the addresses of new leaders.
    naming(produce, ({ nodeEndpoints }) => nodeEndpoints),
    naming(fetch, ({ nodeEndpoints }) => nodeEndpoints),
    naming(shareFetch, ({ nodeEndpoints }) => nodeEndpoints),
    naming(shareAcknowledge, ({ nodeEndpoints }) => nodeEndpoints),
  ].map((each) => [each.api.key, each]),
)

/** Returns the brokers in a decoded response. An entry without host or port means "no broker" and is left out. */
export const brokersNamedIn = (api: Api, answer: unknown): readonly NamedBroker[] =>
  (namings.get(api.key)?.of(answer) ?? []).filter(({ host, port }) => host !== "" && port > 0)

/**
 * Removes versions from an ApiVersions response if their responses could contain broker addresses in unknown fields.
 * False: there were no such versions.
 */
export function withholdUnknownVersions(answer: ResponseOf<typeof apiVersions>): boolean {
  let isChanged = false
  for (const range of answer.apiKeys) {
    const known = namings.get(range.apiKey)?.api.maxVersion ?? Number.POSITIVE_INFINITY
    if (range.maxVersion <= known || range.minVersion > known) continue
    range.maxVersion = known
    isChanged = true
  }
  return isChanged
}
