/**
 * Sends single records to a cluster at a fixed rate, and measures the time from each send until a consumer has it.
 *
 * A record is sent when it is due, also if earlier ones are not acknowledged. The clients need little CPU, so that
 * three brokers fit on the same machine. The consumer has a fetch session with each leader, as Kafka's consumer has.
 */
import { setTimeout as pause } from "node:timers/promises"
import { WireClient } from "../../verify/harness/wire-client.js"
import { quantile } from "../../verify/harness/statistics.js"
import { host } from "../systems.js"
import { leadersOf } from "./leaders.js"
import { endsOf, follow } from "./light-reader.js"
import { orderBatches } from "./orders.js"
import { preparedRequests } from "./requests.js"
import type { Run, Shape } from "./shape.js"

/** Sending waits while the records of this time are under way. So an overloaded cluster shows a lower rate. */
const backlogSecondsMax = 0.5
const deliveryMsMax = 60_000

export function lightClients(shape: Shape, topic: string, admin: WireClient): Run {
  const send = preparedRequests(topic, shape.partitions, orderBatches(shape, 1))
  return async (seconds, measured) => {
    const clients: WireClient[] = []
    /** A partition has its own producer, so its records arrive in the order of `sentMs`. */
    const routes: { readonly producer: WireClient; readonly sentMs: number[] }[] = []
    const latenciesMs: number[] = []
    const onBatch = (partition: number): void => {
      latenciesMs.push(performance.now() - routes[partition]!.sentMs.shift()!)
    }
    let failure: unknown
    const fail = (error: unknown): void => {
      failure ??= error
    }
    try {
      for (const { port, partitions } of await leadersOf(admin, topic)) {
        const length = 1 + partitions.length
        const own = await Promise.all(Array.from({ length }, () => WireClient.connect({ host, port })))
        clients.push(...own)
        const consumer = own.pop()!
        for (const [index, each] of partitions.entries()) routes[each] = { producer: own[index]!, sentMs: [] }
        follow(consumer, topic, await endsOf(consumer, topic, partitions), onBatch).catch(fail)
      }
      await measured(async () => {
        let sent = 0
        const startMs = performance.now()
        for (let elapsedMs = 0; elapsedMs < seconds * 1000 || latenciesMs.length < sent; await pause(1)) {
          elapsedMs = performance.now() - startMs
          if (failure !== undefined) throw failure
          if (elapsedMs > seconds * 1000 + deliveryMsMax)
            throw new Error(`only ${latenciesMs.length} of ${sent} records arrived`)
          const due = elapsedMs < seconds * 1000 ? (elapsedMs * shape.amount) / 1000 : 0
          for (; sent < Math.min(due, latenciesMs.length + backlogSecondsMax * shape.amount); sent++) {
            const { producer, sentMs } = routes[sent % shape.partitions]!
            sentMs.push(performance.now())
            send(producer, sent).catch(fail)
          }
        }
        const took = (performance.now() - startMs) / 1000
        return { records: sent, seconds: took, p50Ms: quantile(latenciesMs, 0.5)!, p99Ms: quantile(latenciesMs, 0.99)! }
      })
    } finally {
      for (const client of clients) client.close()
    }
  }
}
