/**
 * Declares `ottla produce`, `consume`, `cat` and `tail`: their options and help. Their work is loaded when they are
 * called.
 */
import { defineCommand } from "../define-command.js"
import { connection, oneName, parsed, registry, text, texts, toggle } from "../flags.js"
import { defaultFormat } from "../forms.js"
import type { Io } from "../../command/io.js"
import { parseDuration, parsePartitions, parseRate, schemaNumber, wholeNumber } from "../units.js"
import type { ConsumeFlags, ReadingFlags } from "./consume.js"
import type { ProduceFlags } from "./produce.js"

const topic = oneName("topic", "Name of the topic")

export const produceCommand = defineCommand({
  docs: {
    brief: "Store records from standard input, one per line",
    fullDescription:
      "Examples:\n  echo hello | ottla produce greetings\n  printf 'k1:v1\\nk2:v2\\n' | ottla produce orders -K :\n  ottla produce orders -k customer-7 -H source=shell --file order.json        (the whole file is one record)\n  ottla produce logs --rate 100/s -o jsonl < app.log\n  ottla produce orders --schema --logical-types < orders.jsonl",
  },
  parameters: {
    flags: {
      ...connection,
      key: text("key", "Key of all records"),
      keyDelimiter: text("text", "Separator of key and value in a line"),
      header: texts("name=value", "Header of all records, as name=value; may be given several times"),
      partition: parsed(wholeNumber("--partition", 0, 1_000_000), "number", "Partition of all records"),
      priority: parsed(
        wholeNumber("--priority", Number.MIN_SAFE_INTEGER, Number.MAX_SAFE_INTEGER),
        "number",
        "In a queue with priorities, lower numbers go first; default: 0",
      ),
      tenant: text("name", "In a queue with priorities, the tenants of one priority share workers"),
      null: { kind: "boolean", brief: "Store empty values as null (tombstones)", default: false },
      file: text("path", "Store this file as one record"),
      schema: toggle("Values are JSON; encode them with the latest schema of the subject TOPIC-value"),
      keySchema: toggle("The same for keys, with the subject TOPIC-key"),
      logicalTypes: {
        kind: "boolean",
        brief: "With a schema: decimals are numbers, and dates and times are ISO texts",
        optional: true,
      },
      subject: text("name", "With --schema: another subject"),
      keySubject: text("name", "With --key-schema: another subject"),
      schemaVersion: parsed(schemaNumber("--schema-version"), "number", "With --schema: another version"),
      messageName: text("name", "With --schema: another Protobuf message than the first"),
      registry,
      rate: parsed(parseRate, "100/s", "Largest rate, such as 100/s"),
      acks: { kind: "enum", values: ["all", "1"], brief: "Which replicas must have a record", default: "all" },
      compression: {
        kind: "enum",
        values: ["none", "gzip", "snappy", "lz4", "zstd"],
        brief: "Compression of batches",
        default: "none",
      },
      output: {
        kind: "enum",
        values: ["none", "json", "jsonl"],
        brief: "Output for each stored record; json and jsonl both print one object on each line",
        default: "none",
      },
    },
    aliases: {
      b: "bootstrapServer",
      k: "key",
      K: "keyDelimiter",
      H: "header",
      p: "partition",
      z: "compression",
      o: "output",
    },
    positional: topic,
  },
  loader: async () => {
    const { produce } = await import("./produce.js")
    return (io: Io, flags: ProduceFlags, name: string) => produce(io, flags, name)
  },
})

const format = {
  kind: "parsed",
  parse: String,
  brief:
    "Output format: json, or a text with %t topic, %p partition, %o offset, %k key, %v value, %h headers, %d time, %T milliseconds, %K and %S length of key and value, \\n, \\t",
  default: defaultFormat,
  placeholder: "format",
} as const

/** It has no short form, because -o is the offset. */
const output = { kind: "enum", values: ["json"], brief: "The same as --format json", optional: true } as const

const decoding = {
  schema: toggle("Decode values with the schema registry, and print them as JSON"),
  keySchema: toggle("The same for keys"),
  logicalTypes: {
    kind: "boolean",
    brief: "With a schema: print decimals as numbers, and dates and times as ISO texts; default on a terminal",
    optional: true,
  },
  registry,
} as const

const reading = {
  ...connection,
  format,
  output,
  ...decoding,
  partition: parsed(parsePartitions, "0,2-4", "Only these partitions"),
  isolation: {
    kind: "enum",
    values: ["read_uncommitted", "read_committed"],
    brief: "read_uncommitted includes open and aborted transactions; default: read_committed",
    optional: true,
  },
  count: parsed(wholeNumber("--count", 1, Number.MAX_SAFE_INTEGER), "count", "Stop after this number of records"),
} as const

const readingAliases = { b: "bootstrapServer", f: "format", p: "partition", n: "count" } as const

export const consumeCommand = defineCommand({
  docs: {
    brief: "Print the records of a topic",
    fullDescription:
      "Waits for new records unless --end is given. An offset is earliest, latest, 47, -5 (five records before the end), +5 (five records after the start), @2026-01-31T10:00:00Z or @10m (ten minutes ago).\nExamples:\n  ottla consume orders -o earliest -e -f '%p %o %k %v\\n'\n  ottla consume orders -o -10 -n 10\n  ottla consume orders -o @1h -f json\n  ottla consume orders -g billing        (-o counts where the group has no committed offset)",
  },
  parameters: {
    flags: {
      ...reading,
      offset: text("position", "Where to start; default: latest, and earliest with --group"),
      group: text("group", "Read as a member of this group, from its committed offsets, and commit printed records"),
      end: { kind: "boolean", brief: "Stop after the last record that exists now", default: false },
      follow: { kind: "boolean", brief: "Wait for new records at the end (default)", default: false },
      timeout: parsed(parseDuration, "10s", "Stop with exit code 124 after this time without records"),
    },
    aliases: { ...readingAliases, o: "offset", g: "group", e: "end", F: "follow" },
    positional: topic,
  },
  loader: async () => {
    const { consume } = await import("./consume.js")
    return (io: Io, flags: ConsumeFlags, name: string) => consume(io, flags, name)
  },
})

export const catCommand = defineCommand({
  docs: {
    brief: "Print all records of a topic: consume -o earliest --end",
    fullDescription: "Example: ottla cat orders -f json > orders.jsonl",
  },
  parameters: { flags: reading, aliases: readingAliases, positional: topic },
  loader: async () => {
    const { consume } = await import("./consume.js")
    return (io: Io, flags: ReadingFlags & Pick<ConsumeFlags, "count">, name: string) =>
      consume(io, { ...flags, offset: "earliest", end: true, follow: false }, name)
  },
})

export const tailCommand = defineCommand({
  docs: {
    brief: "Print the last records of each partition, and new ones",
    fullDescription: "Example: ottla tail orders -n 20",
  },
  parameters: {
    flags: {
      ...connection,
      format,
      output,
      ...decoding,
      partition: reading.partition,
      isolation: reading.isolation,
      lines: {
        kind: "parsed",
        parse: wholeNumber("--lines", 0, Number.MAX_SAFE_INTEGER),
        brief: "Number of earlier records of each partition",
        default: "10",
        placeholder: "count",
      },
    },
    aliases: { b: "bootstrapServer", f: "format", p: "partition", n: "lines" },
    positional: topic,
  },
  loader: async () => {
    const { consume } = await import("./consume.js")
    return (io: Io, flags: ReadingFlags & { readonly lines: number }, name: string) =>
      consume(io, { ...flags, offset: `-${flags.lines}`, end: false, follow: true }, name)
  },
})
