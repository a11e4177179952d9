/**
 * Starts processes that produce or consume records, and returns the rate that they reach.
 *
 * The process is `rdkafka_performance` from librdkafka, or `load-worker.ts`, which sends prepared batches; `broker.ts`
 * chooses. The settings are the same for every system. `drain` always uses `load-worker.ts`. A missing record is an
 * error.
 */
import { fileURLToPath } from "node:url"
import { run } from "../verify/harness/processes.js"
import type { OtherHost } from "./other-host.js"
import { runLong, timeoutMs } from "./run.js"
import { host } from "./systems.js"

export interface Load {
  readonly port: number
  readonly topic: string
  readonly partitions: number
  /** Number of records in the whole load. */
  readonly records: number
  readonly recordBytes: number
  /** Default: 1. -1 waits for all in-sync replicas. */
  readonly acks?: 1 | -1
  /** The port has TLS. The certificate is not verified. */
  readonly tls?: boolean
  /** Where `load-worker.ts` or `drain.c` runs. Default: on this host. */
  readonly otherHost?: OtherHost
}

export interface LoadResult {
  /** Records per second. */
  readonly rate: number
  readonly seconds: number
}

export interface Generator {
  readonly name: string
  /** The settings of the generator, for the report. */
  readonly settings: string
  produce(load: Load): Promise<LoadResult>
  consume(load: Load): Promise<LoadResult>
}

/**
 * With these settings Apache Kafka reaches its known throughput on such a machine. Larger batches or more batches in
 * flight make neither system faster.
 */
const producerSettings = [
  "linger.ms=5",
  "batch.size=1000000",
  "batch.num.messages=10000",
  "queue.buffering.max.messages=500000",
  "queue.buffering.max.kbytes=1000000",
]
const tlsSettings = ["security.protocol=ssl", "enable.ssl.certificate.verification=false"]
const consumerSettings = ["queued.max.messages.kbytes=200000", "check.crcs=false", "fetch.error.backoff.ms=10"]

export const rdkafkaDescription = {
  name: "rdkafka_performance (librdkafka 2.12.0)",
  settings: `producer -a 1, with three brokers -a -1, ${producerSettings.join(" ")}; consumer -C -o beginning ${consumerSettings.join(" ")}`,
}

export function rdkafkaPerformance(path: string): Generator {
  const options = (settings: readonly string[]) => settings.flatMap((setting) => ["-X", setting])
  const common = ({ port, topic, records, tls }: Load) => [
    "-t",
    topic,
    "-b",
    `${host}:${port}`,
    "-c",
    String(records),
    "-q",
    ...options(tls ? tlsSettings : []),
  ]
  const result = (output: string, records: number, pattern: RegExp): LoadResult => {
    const match = pattern.exec(output)
    if (match === null || Number(match[1]) !== records) throw new Error(`rdkafka_performance: ${output.slice(-2000)}`)
    const seconds = Number(match[2]) / 1000
    return { rate: records / seconds, seconds }
  }
  return {
    ...rdkafkaDescription,
    produce: async (load) => {
      const args = [
        "-P",
        ...common(load),
        "-s",
        String(load.recordBytes),
        "-a",
        String(load.acks ?? 1),
        ...options(producerSettings),
      ]
      // The program can exit with an error although all records were delivered: its threads share a counter without a
      // lock, and the count can then be too low by one.
      const { stdout, stderr } = await run(path, args, { timeoutMs })
      return result(stdout + stderr, load.records, /, (\d+) delivered \(offset \d+, 0 failed\) in (\d+)ms/)
    },
    consume: async (load) => {
      const partitions = Array.from({ length: load.partitions }, (_, index) => ["-p", String(index)]).flat()
      const args = ["-C", ...common(load), ...partitions, "-o", "beginning", ...options(consumerSettings)]
      const output = await runLong(path, args)
      return result(output, load.records, /% (\d+) messages \(\d+ bytes\) consumed in (\d+)ms/)
    },
  }
}

export interface WorkerTask {
  readonly task: "produce" | "drain"
  readonly port: number
  readonly topic: string
  readonly partitions: readonly number[]
  readonly records: number
  readonly recordBytes: number
  readonly acks?: 1 | -1
  readonly tls?: boolean
  readonly otherHost?: OtherHost
  /**
   * For `drain`: reads only this number of bytes at the end of each partition, repeatedly, until the number of records
   * is reached.
   */
  readonly tailBytes?: number
}

const workerPath = fileURLToPath(new URL("./load-worker.js", import.meta.url))

function runOnHost(otherHost: OtherHost | undefined, words: readonly string[]): Promise<string> {
  const [command, ...args] = [...(otherHost?.commandPrefix ?? []), ...words]
  return runLong(command!, args)
}

async function runWorker(task: WorkerTask): Promise<LoadResult> {
  const output = await runOnHost(task.otherHost, [process.execPath, workerPath, JSON.stringify(task)])
  return JSON.parse(output) as LoadResult
}

export function typescriptGenerator(): Generator {
  const partitions = (load: Load) => Array.from({ length: load.partitions }, (_, index) => index)
  return {
    name: "bench/load-worker.ts",
    settings:
      "one connection with 5 requests of 256 KiB in flight; it sends ready-made batches, so it costs less than a real client",
    produce: (load) => runWorker({ ...load, task: "produce", partitions: partitions(load) }),
    consume: (load) => drain(load),
  }
}

/** Reads without decoding records. This measures how fast the broker can send, not how fast a client can process. */
export function drain(load: Load, tailBytes?: number): Promise<LoadResult> {
  const partitions = Array.from({ length: load.partitions }, (_, index) => index)
  return runWorker({ ...load, task: "drain", partitions, ...(tailBytes === undefined ? {} : { tailBytes }) })
}

/** Like `drain` for a whole topic, with less CPU. `program` is the compiled `drain.c`. */
export async function drainInC(program: string, load: Load): Promise<LoadResult> {
  const { otherHost, port, topic, partitions } = load
  const words = [program, otherHost?.brokerAddress ?? host, String(port), topic, String(partitions)]
  const [records, seconds] = (await runOnHost(otherHost, words)).split(" ").map(Number) as [number, number]
  if (records !== load.records) throw new Error(`${records} of ${load.records} records were read`)
  return { rate: records / seconds, seconds }
}
