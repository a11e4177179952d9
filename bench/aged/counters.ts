/**
 * `counters.js BOOTSTRAP`: runs an exactly-once count until its store has 100 counters, and prints the cost as JSON.
 *
 * The first run counts the records of the topic, and later ones restore the counters.
 */
import type * as Library from "../../src/streams/index.js"
import { until } from "../../verify/harness/until.js"
import { usageOf } from "./cost.js"

const moduleName = "ottla/streams"
const { Streams, string, topic, topology }: typeof Library = await import(moduleName)

const app = topology()
app
  .stream(topic("views", { key: string, value: string }))
  .groupByKey()
  .count({ store: "counts" })
const streams = new Streams(app, { group: "pages", commitInterval: "3s", bootstrap: process.argv[2]!, logger: {} })
const hasAll = (): boolean =>
  streams.state === "running" &&
  Array.from({ length: 100 }).every((_, page) => Number(streams.store("counts").get(`/products/${page}`)) === 1)

const [beganMs, before] = [performance.now(), usageOf([process])]
await streams.start()
await until("the store has all counters", hasAll, { everyMs: 5 })
process.stdout.write(JSON.stringify({ value: performance.now() - beganMs, ...usageOf([process], before) }))
await streams.close()
