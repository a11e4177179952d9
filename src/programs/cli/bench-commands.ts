/** Declares `ottla bench`: its commands, options and help. The work of a command is loaded when it is called. */
import { buildRouteMap } from "@stricli/core"
import type { BenchFlags, BenchProduceFlags } from "./bench.js"
import { defineCommand } from "./define-command.js"
import { connection, oneName } from "./flags.js"
import type { Io } from "../command/io.js"
import { parseRate, parseSize, wholeNumber } from "./units.js"

const common = {
  ...connection,
  records: {
    kind: "parsed",
    parse: wholeNumber("--records", 1, 1_000_000_000),
    brief: "Number of records",
    default: "1000000",
    placeholder: "count",
  },
  output: { kind: "enum", values: ["table", "json"], brief: "Output format", default: "table" },
} as const
const aliases = { b: "bootstrapServer", n: "records", o: "output" } as const

const produce = defineCommand({
  docs: {
    brief: "Measure how fast records are stored",
    fullDescription:
      "The topic must exist, and the records stay in it. With a compression, the values are orders in JSON. A batch above max.message.bytes of the topic is split. The command uses one core, so run several for a high rate.\nExample: ottla bench produce load -n 1000000 --size 1000B --compression zstd --batch-records 500 --rate 50k/s",
  },
  parameters: {
    flags: {
      ...common,
      size: { kind: "parsed", parse: parseSize, brief: "Size of a value", default: "100B", placeholder: "size" },
      acks: { kind: "enum", values: ["all", "1"], brief: "Which replicas must have a record", default: "all" },
      compression: {
        kind: "enum",
        values: ["none", "gzip", "snappy", "lz4", "zstd"],
        brief: "Compression of batches",
        default: "none",
      },
      batchRecords: {
        kind: "parsed",
        parse: wholeNumber("--batch-records", 1, 100_000),
        brief: "Records in a batch; default: as the producer collects them",
        optional: true,
        placeholder: "count",
      },
      rate: {
        kind: "parsed",
        parse: parseRate,
        brief: "Largest rate of records, such as 50k/s",
        optional: true,
        placeholder: "rate",
      },
    },
    aliases: { ...aliases, s: "size" },
    positional: oneName("topic", "Name of the topic"),
  },
  loader: async () => {
    const { benchProduce } = await import("./bench.js")
    return (io: Io, flags: BenchProduceFlags, topic: string) => benchProduce(io, flags, topic)
  },
})

const consume = defineCommand({
  docs: {
    brief: "Measure how fast a topic is read",
    fullDescription: "Example: ottla bench consume load",
  },
  parameters: { flags: common, aliases, positional: oneName("topic", "Name of the topic") },
  loader: async () => {
    const { benchConsume } = await import("./bench.js")
    return (io: Io, flags: BenchFlags, topic: string) => benchConsume(io, flags, topic)
  },
})

export const benchRoutes = buildRouteMap({
  routes: { produce, consume },
  docs: {
    brief: "Measure the throughput of a cluster",
    fullDescription: "Example: ottla topic create load && ottla bench produce load && ottla bench consume load",
  },
})
