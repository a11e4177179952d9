/**
 * Functions that all loads on a group coordinator share.
 *
 * They wait until groups can be used, repeat requests while the coordinator is not available yet, open many
 * connections, and distribute work over them.
 */
import { BrokerError, WireClient } from "../../verify/harness/wire-client.js"
import { host } from "../systems.js"
import { Errors } from "../../src/core/protocol/errors.js"

export const offsetsTopic = "__consumer_offsets"
export const offsetsPartitions = 50
const retryEveryMs = 10
const readyTimeoutMs = 60_000

const early: readonly number[] = [
  Errors.COORDINATOR_LOAD_IN_PROGRESS,
  Errors.COORDINATOR_NOT_AVAILABLE,
  Errors.NOT_COORDINATOR,
]

export const isEarly = (errorCode: number): boolean => early.includes(errorCode)

export const pause = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms))

/** Makes the broker create the offsets topic, and waits until its partitions have leaders. */
export async function coordinatorReady(client: WireClient): Promise<void> {
  await client.coordinates("any")
  await client.untilServed([{ name: offsetsTopic, partitions: offsetsPartitions }])
}

/**
 * Retries while the response says that the coordinator is not available yet. Errors: BrokerError for every other error.
 */
export async function whenReady<T extends { readonly errorCode: number }>(
  what: string,
  ask: () => Promise<T>,
  allowed: number = Errors.NONE,
): Promise<T> {
  for (const deadline = Date.now() + readyTimeoutMs; ; await pause(retryEveryMs)) {
    const answer = await ask()
    if (answer.errorCode === Errors.NONE || answer.errorCode === allowed) return answer
    if (!isEarly(answer.errorCode) || Date.now() > deadline) throw new BrokerError(what, answer.errorCode)
  }
}

/** Kafka's queue of connections that are not accepted yet has 50 places. */
const connectsAtOnce = 32

export async function connectMany(port: number, count: number): Promise<WireClient[]> {
  const clients: WireClient[] = []
  while (clients.length < count) {
    const some = Math.min(connectsAtOnce, count - clients.length)
    clients.push(...(await Promise.all(Array.from({ length: some }, () => WireClient.connect({ host, port })))))
  }
  return clients
}

/** Calls `work` for all items, with one call in progress for each client. */
export async function spread<T>(
  clients: readonly WireClient[],
  items: readonly T[],
  work: (client: WireClient, item: T) => Promise<void>,
): Promise<void> {
  let next = 0
  await Promise.all(
    clients.map(async (client) => {
      while (next < items.length) await work(client, items[next++]!)
    }),
  )
}
