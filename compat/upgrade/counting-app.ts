/** Counts `words` in a store in memory and in one on the disk. Arguments: build, brokers, state folder. */
import { importFrom } from "../../verify/promises/releases.js"

const [root, bootstrap, stateDir] = process.argv.slice(2) as [string, string, string]
const { Streams, string, topic, topology } = await importFrom<typeof import("ottla/streams")>(root, "dist/streams.mjs")
const codecs = { key: string, value: string }
const graph = topology()
const words = graph.stream(topic("words", codecs)).groupByKey()
for (const storage of ["memory", "disk"] as const)
  words
    .count({ store: storage, storage })
    .toStream()
    .mapValues((count) => String(count))
    .to(topic(`counts-${storage}`, codecs))
await new Streams(graph, { applicationId: "counting", bootstrap, stateDir }).run()
