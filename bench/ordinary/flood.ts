/** Sends prepared batches to one broker as fast as it acknowledges them. Each request has one batch. */
import { WireClient } from "../../verify/harness/wire-client.js"
import { host } from "../systems.js"
import { orderBatches } from "./orders.js"
import { preparedRequests } from "./requests.js"
import type { Outcome, Shape } from "./shape.js"

const requestsInFlight = 5

/** Sends until one of the limits is reached. */
export type Flood = (port: number, limits: Partial<Pick<Outcome, "seconds" | "records">>) => Promise<Outcome>

export interface FloodOptions {
  readonly connections?: number
  /** The number of different batches. No two of them share a key. */
  readonly batches?: number
}

export function prepareFlood(shape: Shape, topic: string, { connections = 8, batches }: FloodOptions = {}): Flood {
  const send = preparedRequests(topic, shape.partitions, orderBatches(shape, shape.amount, batches))
  return async (port, { seconds = Infinity, records = Infinity }) => {
    const clients = await Promise.all(Array.from({ length: connections }, () => WireClient.connect({ host, port })))
    const startMs = performance.now()
    const elapsed = (): number => (performance.now() - startMs) / 1000
    let sent = 0
    const keepSending = async (client: WireClient): Promise<void> => {
      while (sent * shape.amount < records && elapsed() < seconds) await send(client, sent++)
    }
    try {
      await Promise.all(
        clients.flatMap((client) => Array.from({ length: requestsInFlight }, () => keepSending(client))),
      )
      return { records: sent * shape.amount, seconds: elapsed() }
    } finally {
      for (const client of clients) client.close()
    }
  }
}
