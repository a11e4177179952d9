/** Takes orders, serves their counts, and reports readiness over HTTP. */
import Fastify, { type FastifyBaseLogger } from "fastify"
import { type GroupConsumer, type Producer, type Queue, readiness } from "ottla/client"
import type { Streams } from "ottla/streams"
import { z } from "zod"
import { ordersPerMinute } from "./statistics.js"
import { Order, orders } from "./topics.js"

export interface ServerParts {
  logger: FastifyBaseLogger
  producer: Producer
  consumer: Pick<GroupConsumer, "status">
  queue: Pick<Queue, "status">
  streams: Pick<Streams, "status" | "query">
}

export function createServer({ logger, producer, consumer, queue, streams }: ServerParts) {
  const server = Fastify({ loggerInstance: logger })

  server.post("/orders", async (request, reply) => {
    const { data: order, error } = Order.safeParse(request.body)
    if (error !== undefined) return reply.code(400).send({ error: z.prettifyError(error) })
    // The response follows only when the order is stored.
    await orders.send(producer, { key: order.email, value: order })
    return reply.code(202).send({ id: order.id })
  })

  server.get("/orders-per-minute", async () => {
    const minutes = []
    for await (const { key, value } of streams.query(ordersPerMinute).fetch("all"))
      minutes.push({ minute: new Date(key.start), orders: value })
    return minutes
  })

  server.get("/ready", { logLevel: "warn" }, () => readiness(consumer, queue, streams))

  return server
}
