/** Runs what a query of the benchmark does, written in TypeScript: `application.js WORK BOOTSTRAP ID DIRECTORY`. */
import type * as Library from "../../src/streams/index.js"

const moduleName = "ottla/streams"
const { json, Streams, string, topic, topology }: typeof Library = await import(moduleName)
const [work, bootstrap, applicationId, stateDir] = process.argv.slice(2) as [string, string, string, string]

const app = topology()
const orders = app.stream(topic("orders", { key: string, value: json<{ item: string; amount: number }>() }))
const output = topic(applicationId, { key: string, value: json<object>() })
if (work === "filter")
  orders
    .filter((order) => order!.amount >= 100)
    .mapValues((order) => ({ ITEM: order!.item.toUpperCase(), TWICE: order!.amount * 2 }))
    .to(output)
else
  orders
    .groupByKey()
    .aggregate(
      () => ({ N: 0, TOTAL: 0 }),
      ({ N, TOTAL }, order) => ({ N: N + 1, TOTAL: TOTAL + order!.amount }),
      { store: "sums" },
    )
    .to(output)

await new Streams(app, { applicationId, bootstrap, stateDir, processingGuarantee: "exactly_once" }).run()
