/**
 * Runs one topology of the benchmark with the published module: `application.js WORK BOOTSTRAP ID GUARANTEE STATE
 * DIRECTORY WARMING RECORDS INPUT PROTOCOL`.
 *
 * Prints "restoring" when a restore begins, "warm" after WARMING records and "done" after RECORDS. Closes when its
 * stdin ends. `Application.java` does the same with Kafka Streams.
 */
import type * as Library from "../../src/streams/index.js"

// The package itself, because separate source files would need longer to load.
const moduleName = "ottla/streams"
const { keyValueStore, long, Streams, string, topic, topology, tumbling, windowed }: typeof Library = await import(
  moduleName
)

const [work, bootstrap, applicationId, guarantee, state, directory, ...rest] = process.argv.slice(2) as [
  string,
  string,
  string,
  "exactly_once" | "at_least_once",
  "memory" | "disk",
  string,
  ...string[],
]
const [warming, records] = [Number(rest[0]), Number(rest[1])]
const groupProtocol = rest[3] as "classic" | "streams"
const texts = { key: string, value: string }
const output = topic(`${applicationId}-output`, texts)

let seen = 0
const app = topology()
const input = app.stream(topic(rest[2]!, texts)).peek(() => {
  if (++seen === warming) console.log("warm")
  if (seen === records) console.log("done")
})
if (work === "stateless")
  input
    .filter((value) => value![9] !== "0")
    .mapValues((value) => value!.toUpperCase())
    .to(output)
else if (work === "asynchronous")
  input
    .filter((value) => value![9] !== "0")
    .mapValues(async (value) => value!.toUpperCase())
    .to(output)
else if (work === "count") {
  const minutes = tumbling("1m", { grace: 0 })
  input
    .groupByKey()
    .windowedBy(minutes)
    .count({ store: "counts" })
    .to(topic(output.name, { key: windowed(string, minutes), value: long }))
} else if (work === "join")
  input.join(app.table(topic("rows", texts)), (value, row) => value!.slice(0, 10) + row, { row: "current" }).to(output)
else {
  const rows = keyValueStore("rows", texts)
  input
    .processValues(
      (context) => {
        const store = context.store(rows)
        return { process: ({ key }) => ({ value: store.get(key!) ?? "" }) }
      },
      { stores: [rows] },
    )
    .to(output)
}

const streams = new Streams(app, {
  ...{ group: applicationId, bootstrap, processingGuarantee: guarantee, groupProtocol, state },
  ...(state === "disk" && { stateDir: directory }),
  onStateChange: (now) => now === "restoring" && console.log("restoring"),
})
process.stdin.on("end", () => void streams.close()).resume()
await streams.run()
