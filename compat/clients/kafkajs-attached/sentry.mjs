// Prints the spans and headers of Sentry in an ES module. Its transport sends nothing.
import * as Sentry from "@sentry/node"
import traffic from "./traffic.cjs"

const client = Sentry.init({
  dsn: `http://key@${process.argv[2]}/1`,
  transport: () => ({ send: async () => ({}), flush: async () => true }),
  tracesSampleRate: 1,
  spotlight: false,
})
const all = []
client.on("spanEnd", (span) => all.push(Sentry.spanToJSON(span)))
const headers = await traffic(await import("kafkajs"))
const spans = all.map(({ name, attributes, parent_span_id }) => ({
  name,
  attributes: Object.entries(attributes).filter(([key]) => key.startsWith("messaging")),
  parent: all.findIndex(({ span_id }) => span_id === parent_span_id),
}))
console.log(JSON.stringify({ spans, headers }))
