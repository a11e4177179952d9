/** Counts words in two stores, in memory and on the disk. Arguments: build, brokers, state folder, prefix of names. */
import { importFrom } from "../../verify/promises/releases.js"
import { optionsFor } from "./option-names.js"

const [root, bootstrap, stateDir, prefix] = process.argv.slice(2) as [string, string, string, string]
const { Streams, string, topic, topology } = await importFrom<typeof import("ottla/streams")>(root, "dist/streams.mjs")
const codecs = { key: string, value: string }
const graph = topology()
const words = graph.stream(topic(`${prefix}words`, codecs)).groupByKey()
for (const storage of ["memory", "disk"] as const)
  words
    .count({ store: storage, storage })
    .toStream()
    .mapValues((count) => String(count))
    .to(topic(`${prefix}counts-${storage}`, codecs))
await new Streams(graph, optionsFor(root, "streams", { group: `${prefix}counting`, bootstrap, stateDir })).run()
