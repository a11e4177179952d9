/** Takes orders, shows their progress and their counts, and reports readiness over HTTP. */
import Fastify, { type FastifyBaseLogger } from "fastify"
import { type Client, readiness, serverSentEvents, type Status } from "ottla/client"
import type { Streams } from "ottla/streams"
import { z } from "zod"
import { cancelReminder, placeOrder, stepsOf, type Store } from "./database.js"
import { ordersPerMinute } from "./statistics.js"
import { Order, progress, type Step } from "./topics.js"

export interface ServerParts {
  logger: FastifyBaseLogger
  client: Client
  store: Store
  parts: { status: Status }[]
  streams: Pick<Streams, "status" | "query">
}

interface OfOrder {
  Params: { id: string }
  Querystring: { email?: string; from?: string }
}

/** A step can be in the loaded state and also arrive as an event, so the page keeps a set. */
const page = (steps: Step[], position: string) => `<!doctype html>
<title>Your order</title>
<p id="steps"></p>
<script>
  const steps = new Set(${JSON.stringify(steps)})
  const show = () => (document.getElementById("steps").textContent = [...steps].join(", "))
  const events = new EventSource(location.pathname + "/events" + location.search + "&from=${position}")
  events.addEventListener("message", ({ data }) => steps.add(JSON.parse(data)) && show())
  events.addEventListener("reload", () => location.reload())
  show()
</script>`

export function createServer({ logger, client, store, parts, streams }: ServerParts) {
  const server = Fastify({ loggerInstance: logger })

  server.post("/orders", async (request, reply) => {
    const { data: order, error } = Order.omit({ placedAt: true }).safeParse(request.body)
    if (error !== undefined) return reply.code(400).send({ error: z.prettifyError(error) })
    // The response follows only when the order is stored.
    await placeOrder(store, { ...order, placedAt: new Date() })
    return reply.code(202).send({ id: order.id })
  })

  server.get<OfOrder>("/orders/:id", async ({ params: { id }, query }, reply) => {
    // The position comes first, so that no step falls between the state and the events.
    const position = await client.position({ topic: progress, key: id })
    const steps = await stepsOf(store, id, query.email)
    if (steps.length === 0) return reply.code(404).send()
    return reply.type("text/html").header("cache-control", "no-store").send(page(steps, position))
  })

  server.get<OfOrder>("/orders/:id/events", async ({ params: { id }, query, headers }, reply) => {
    // The shop decides who may follow an order. A real one takes the customer from its session.
    if ((await stepsOf(store, id, query.email)).length === 0) return reply.code(404).send()
    return serverSentEvents(client.follow({ topic: progress, key: id, from: headers["last-event-id"] ?? query.from }))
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
