/** Sends prepared batches to brokers as fast as they acknowledge them. Each request has one batch. */
import { WireClient } from "../../verify/harness/wire-client.js"
import { host } from "../systems.js"
import type { Leader } from "./leaders.js"
import { orderBatches } from "./orders.js"
import { preparedRequests } from "./requests.js"
import type { Outcome, Shape } from "./shape.js"

const requestsInFlight = 5
/** With more leaders than this, they share the connections that so many would have. */
const fullLeadersMax = 3
const preparedRecords = 15_000
const preparedBatchesMax = 200

/** Sends until one of the limits is reached. `to`: the port of the only broker, or the leaders of a cluster. */
export type Flood = (
  to: number | readonly Leader[],
  limits: Partial<Pick<Outcome, "seconds" | "records">>,
) => Promise<Outcome>

export interface FloodOptions {
  /** To each leader. */
  readonly connections?: number
  /** The number of different batches. No two of them share a key. */
  readonly batches?: number
}

export function prepareFlood(shape: Shape, topic: string, { connections = 8, batches }: FloodOptions = {}): Flood {
  const count = batches ?? Math.min(preparedBatchesMax, Math.ceil(preparedRecords / shape.amount))
  const send = preparedRequests(topic, shape.partitions, orderBatches(shape, shape.amount, count))
  return async (to, { seconds = Infinity, records = Infinity }) => {
    const leaders = typeof to === "number" ? [{ port: to, partitions: [...Array(shape.partitions).keys()] }] : to
    const length = Math.ceil(connections * Math.min(1, fullLeadersMax / leaders.length))
    const clients = await Promise.all(
      leaders.map(({ port }) => Promise.all(Array.from({ length }, () => WireClient.connect({ host, port })))),
    )
    const startMs = performance.now()
    const elapsed = (): number => (performance.now() - startMs) / 1000
    let sent = 0
    const floodLeader = ({ partitions }: Leader, index: number): Promise<void>[] => {
      let turn = 0
      const keepSending = async (client: WireClient): Promise<void> => {
        while (sent * shape.amount < records && elapsed() < seconds) {
          const round = Math.floor(turn / partitions.length)
          sent++
          await send(client, round * shape.partitions + partitions[turn++ % partitions.length]!)
        }
      }
      return clients[index]!.flatMap((client) => Array.from({ length: requestsInFlight }, () => keepSending(client)))
    }
    try {
      await Promise.all(leaders.flatMap(floodLeader))
      return { records: sent * shape.amount, seconds: elapsed() }
    } finally {
      for (const client of clients.flat()) client.close()
    }
  }
}
