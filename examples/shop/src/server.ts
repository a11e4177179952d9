/** Takes orders, serves their counts, and reports readiness over HTTP. */
import Fastify, { type FastifyBaseLogger } from "fastify"
import { readiness, type Status } from "ottla/client"
import type { Streams } from "ottla/streams"
import { z } from "zod"
import { cancelReminder, placeOrder, type Store } from "./database.js"
import { ordersPerMinute } from "./statistics.js"
import { Order } from "./topics.js"

export interface ServerParts {
  logger: FastifyBaseLogger
  store: Store
  parts: { status: Status }[]
  streams: Pick<Streams, "status" | "query">
}

export function createServer({ logger, store, parts, streams }: ServerParts) {
  const server = Fastify({ loggerInstance: logger })

  server.post("/orders", async (request, reply) => {
    const { data: order, error } = Order.omit({ placedAt: true }).safeParse(request.body)
    if (error !== undefined) return reply.code(400).send({ error: z.prettifyError(error) })
    // The response follows only when the order is stored.
    await placeOrder(store, { ...order, placedAt: new Date() })
    return reply.code(202).send({ id: order.id })
  })

  server.delete<{ Params: { id: string } }>("/reminders/:id", async (request, reply) => {
    await cancelReminder(store, request.params.id)
    return reply.code(202).send()
  })

  server.get("/orders-per-minute", async () => {
    const minutes = []
    for await (const { key, value } of streams.query(ordersPerMinute).fetch("all"))
      minutes.push({ minute: new Date(key.start), orders: value })
    return minutes
  })

  server.get("/ready", { logLevel: "warn" }, () => readiness(...parts, streams))

  return server
}
