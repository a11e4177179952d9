/** Compares Ottla's client with the other clients for Node when they produce and consume keyed JSON with each codec. */
import { rmSync } from "node:fs"
import { join } from "node:path"
import * as zlib from "node:zlib"
import { machineLine } from "../../verify/harness/machine.js"
import { WireClient } from "../../verify/harness/wire-client.js"
import type { Processes } from "../processes.js"
import { median } from "../../verify/harness/statistics.js"
import { host, type System } from "../systems.js"
import { type Codec, codecPartitions, codecRecordBytes, codecRecords, codecs } from "./codec-load.js"
import { kafkajsCodecPackages } from "./kafkajs-codecs.js"
import { install, type Library, type Result, runWorker, versions } from "./libraries.js"

const libraries: readonly Library[] = ["ottla", "kafkajs", "@platformatic/kafka", "@confluentinc/kafka-javascript"]
const operations = ["produce", "consume"] as const

export interface CodecContext {
  readonly processes: Processes
  /** The folder for the libraries and the broker's data. */
  readonly work: string
  readonly runs: number
  /** Undefined: all codecs. */
  readonly codec?: string | undefined
  readonly say: (line: string) => void
}

export interface CodecSample extends Result {
  readonly codec: Codec
  readonly operation: (typeof operations)[number]
  readonly library: Library
}

const supports = (library: Library, codec: Codec): boolean =>
  library !== "@platformatic/kafka" || codec !== "zstd" || "zstdCompressSync" in zlib

/** Starts a broker of `system`, and returns a sample for each run, codec, library and operation. */
export async function measureCodecs(context: CodecContext, system: System): Promise<CodecSample[]> {
  const { processes, work, runs, say } = context
  const selected = codecs.filter((codec) => codec === (context.codec ?? codec))
  if (selected.length === 0) throw new Error(`there is no codec ${context.codec}; there are ${codecs.join(", ")}`)
  const modules = join(work, "clients")
  const present = install(modules, libraries, say)
  install(modules, kafkajsCodecPackages, say)
  const directory = join(work, "clients-data", system.name)
  rmSync(directory, { recursive: true, force: true })
  await system.prepare(directory)
  const server = await system.with({ settings: ["group.initial.rebalance.delay.ms=0"] }).start(directory)
  const admin = await WireClient.connect({ host, port: server.port })
  const samples: CodecSample[] = []
  try {
    // Run 0 warms the broker.
    for (const codec of selected)
      for (let run = 0; run <= runs; run++)
        for (const library of present.filter((each) => (run === 0 ? each === "ottla" : supports(each, codec)))) {
          say(`${library}, ${codec}, run ${run} of ${runs}`)
          const topic = `orders-${codec}-${run}-${present.indexOf(library)}`
          await admin.createTopic(topic, codecPartitions)
          for (const operation of operations) {
            const args = [library, operation, server.port, topic, codecRecords, codecRecordBytes, modules, codec]
            const result = await runWorker(processes, args)
            if (run > 0) samples.push({ codec, operation, library, ...result })
          }
        }
  } finally {
    admin.close()
    await server.kill()
    rmSync(directory, { recursive: true, force: true })
  }
  return samples
}

/** The lines for one operation with one codec. */
function tableLines(work: string, samples: readonly CodecSample[]): string[] {
  const of = (library: Library, figure: keyof Result): number =>
    median(samples.filter((sample) => sample.library === library).map((sample) => sample[figure])) ?? 0
  return libraries.flatMap((library) => {
    const rate = of(library, "rate")
    if (rate === 0) return []
    const ratio = (figure: keyof Result): string =>
      library === "ottla" ? "" : `${(of("ottla", figure) / of(library, figure)).toFixed(2)} x`
    const figures = [
      Math.round(rate).toLocaleString("en"),
      of(library, "cpuMicros").toFixed(2),
      Math.round(of(library, "residentMb")),
    ]
    return `| ${[work, library, ...figures, ratio("rate"), ratio("cpuMicros")].join(" | ")} |`
  })
}

/** Measures, and returns the text of a section of bench/RESULTS.md. */
export async function codecSection(context: CodecContext, system: System): Promise<string> {
  const samples = await measureCodecs(context, system)
  const lines = operations.flatMap((operation) =>
    codecs.flatMap((codec) =>
      tableLines(
        `${operation} ${codec}`,
        samples.filter((sample) => sample.operation === operation && sample.codec === codec),
      ),
    ),
  )
  const named = (names: readonly Library[]): string => names.map((name) => `${name} ${versions[name]}`).join(", ")
  return `\`npm run bench -- clients --only codecs\` measures keyed orders in JSON of ${codecRecordBytes} bytes in ${codecPartitions} partitions of one ${system.title} broker. Each client uses its default compression level, and reads what it has written. Figures are medians of ${context.runs} runs, each after a warm-up in its process. ${named(libraries.slice(1))}. kafkajs uses ${named(kafkajsCodecPackages)}. Platformatic's client has zstd only from Node 22.15.

${machineLine(context.work)}, ${new Date().toISOString().slice(0, 10)}.

| work | client | records/s | CPU of the client, us per record | resident memory, MB | ratio of Ottla's client: rate | CPU |
|---|---|---:|---:|---:|---:|---:|
${lines.join("\n")}
`
}
