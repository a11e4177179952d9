/**
 * Runs one load with one client library, in its own process: `worker.js LIBRARY produce|consume PORT TOPIC RECORDS
 * BYTES MODULES`.
 *
 * Each library has the settings that its documentation recommends for throughput: acks from all replicas and, where the
 * library supports them, a linger of 5 ms and requests of up to 1 MB. Prints one line of JSON: the rate and the
 * processor time per record, both after a warm-up, and the memory of this process. MODULES is the folder with the other
 * libraries.
 */
import { createRequire } from "node:module"
import { join } from "node:path"
import { pathToFileURL } from "node:url"
import { Client } from "../../src/client/index.js"

const [library, operation, port, topic, recordsText, bytesText, modules] = process.argv.slice(2) as [
  string,
  "produce" | "consume",
  string,
  string,
  string,
  string,
  string,
]
const records = Number(recordsText)
/**
 * Warm-up records, sent before the measured ones in the same process. The result is then the rate of a program that
 * runs for longer than a second.
 */
const warming = Math.ceil(records / 4)
const bootstrap = `127.0.0.1:${port}`
/** Records in one call, and the number of calls in progress. */
const perCall = 1000
const callsAtOnce = 16

/**
 * The operations of a library. They are called when the library is ready, and resolve when the last record is stored or
 * read.
 */
interface Run {
  produce(count: number): Promise<void>
  /** Calls `took` with the number of records each time records arrive. Ends when `took` returns true. */
  consume(took: (count: number) => boolean): Promise<void>
  close(): Promise<void>
}

const value = Buffer.alloc(Number(bytesText), "0123456789abcdef")
const nextRecord = (): { topic: string; value: Buffer } => ({ topic, value })

/** Calls `send(count)` repeatedly, several calls at once, until all records are sent. */
async function sendAll(records: number, send: (count: number) => Promise<unknown>): Promise<void> {
  let left = records
  const lane = async () => {
    while (left > 0) {
      const count = Math.min(perCall, left)
      left -= count
      await send(count)
    }
  }
  await Promise.all(Array.from({ length: callsAtOnce }, lane))
}

const installed = createRequire(join(modules, "package.json"))

const libraries: Record<string, () => Promise<Run>> = {
  ottla: async () => {
    const client = new Client({ bootstrap })
    const producer = client.producer({ batchBytes: 1_000_000, maxRequestBytes: 1_000_000 })
    return {
      produce: (records) => sendAll(records, (count) => producer.sendAll(Array.from({ length: count }, nextRecord))),
      consume: async (took) => {
        const consumer = client.consumer({ topics: [topic], from: "earliest" })
        for await (const batch of consumer.batches()) if (took(batch.length)) break
      },
      close: () => client.close(),
    }
  },
  kafkajs: async () => {
    const { Kafka, logLevel } = installed("kafkajs")
    const kafka = new Kafka({ brokers: [bootstrap], logLevel: logLevel.NOTHING })
    const producer = kafka.producer({ idempotent: false, maxInFlightRequests: 5 })
    const consumer = kafka.consumer({
      groupId: `bench-${process.pid}`,
      maxBytes: 50 << 20,
      maxBytesPerPartition: 1 << 20,
    })
    await (operation === "produce" ? producer : consumer).connect()
    return {
      produce: (records) =>
        sendAll(records, (count) =>
          producer.send({ topic, acks: -1, messages: Array.from({ length: count }, nextRecord) }),
        ),
      consume: async (took) => {
        await consumer.subscribe({ topic, fromBeginning: true })
        await new Promise<void>((resolve) => {
          void consumer.run({
            autoCommit: false,
            eachBatch: async ({ batch }: { batch: { messages: unknown[] } }) => {
              if (took(batch.messages.length)) resolve()
            },
          })
        })
      },
      close: () => (operation === "produce" ? producer : consumer).disconnect(),
    }
  },
  "@platformatic/kafka": async () => {
    const { Consumer, Producer } = await import(pathToFileURL(installed.resolve("@platformatic/kafka")).href)
    if (operation === "produce") {
      const producer = new Producer({ clientId: "bench", bootstrapBrokers: [bootstrap] })
      return {
        produce: (records) =>
          sendAll(records, (count) => producer.send({ acks: -1, messages: Array.from({ length: count }, nextRecord) })),
        consume: async () => {},
        close: () => producer.close(),
      }
    }
    const consumer = new Consumer({
      clientId: "bench",
      groupId: `bench-${process.pid}`,
      bootstrapBrokers: [bootstrap],
      maxBytes: 50 << 20,
    })
    return {
      produce: async () => {},
      consume: async (took) => {
        const stream = await consumer.consume({
          topics: [topic],
          mode: "earliest",
          autocommit: false,
          maxBytes: 50 << 20,
          highWaterMark: 16_384,
        })
        await new Promise<void>((resolve) => stream.on("data", () => took(1) && resolve()))
      },
      close: () => consumer.close(true),
    }
  },
  "node-rdkafka": librdkafka,
}

async function librdkafka(): Promise<Run> {
  const kafka = installed(library)
  if (operation === "produce") {
    const producer = new kafka.Producer(
      {
        "bootstrap.servers": bootstrap,
        "linger.ms": 5,
        "batch.size": 1_000_000,
        "batch.num.messages": 10_000,
        "queue.buffering.max.messages": 500_000,
        dr_cb: true,
      },
      { acks: -1 },
    )
    await new Promise((resolve, reject) =>
      producer.connect({}, (error: Error) => (error ? reject(error) : resolve(undefined))),
    )
    producer.setPollInterval(1)
    return {
      produce: async (records) => {
        let reported = 0
        const done = new Promise<void>((resolve) => {
          producer.removeAllListeners("delivery-report")
          producer.on("delivery-report", () => ++reported === records && resolve())
        })
        for (let sent = 0; sent < records;) {
          try {
            producer.produce(topic, null, value)
            // The library empties its queue only when this thread returns to the event loop.
            if (++sent % 10_000 === 0) await new Promise(setImmediate)
          } catch {
            await new Promise((resolve) => setTimeout(resolve, 1))
          }
        }
        await done
      },
      consume: async () => {},
      close: () => new Promise<void>((resolve) => producer.disconnect(() => resolve())),
    }
  }
  const consumer = new kafka.KafkaConsumer(
    {
      "bootstrap.servers": bootstrap,
      "group.id": `bench-${process.pid}`,
      "enable.auto.commit": false,
      "fetch.queue.backoff.ms": 10,
    },
    { "auto.offset.reset": "earliest" },
  )
  await new Promise((resolve, reject) =>
    consumer.connect({}, (error: Error) => (error ? reject(error) : resolve(undefined))),
  )
  return {
    produce: async () => {},
    consume: async (took) => {
      consumer.subscribe([topic])
      for (let isOver = false; !isOver;)
        isOver = await new Promise<boolean>((resolve, reject) =>
          consumer.consume(1000, (error: Error | null, messages: unknown[]) =>
            error ? reject(error) : resolve(took(messages.length)),
          ),
        )
    },
    close: () => new Promise<void>((resolve) => consumer.disconnect(() => resolve())),
  }
}

const start = libraries[library]
if (start === undefined) throw new Error(`no library ${library}; there are ${Object.keys(libraries).join(", ")}`)
const run = await start()
let usedBefore = process.cpuUsage()
let began = performance.now()
const begin = () => {
  usedBefore = process.cpuUsage()
  began = performance.now()
}
let measured = records
if (operation === "produce") {
  await run.produce(warming)
  begin()
  await run.produce(records)
} else {
  let read = 0
  await run.consume((count) => {
    const wasWarm = read >= warming
    read += count
    if (!wasWarm && read >= warming) {
      begin()
      measured = warming + records - read
    }
    return read >= warming + records
  })
}
const seconds = (performance.now() - began) / 1000
const { user, system } = process.cpuUsage(usedBefore)
process.stdout.write(
  `${JSON.stringify({ rate: measured / seconds, cpuMicros: (user + system) / measured, residentMb: process.memoryUsage.rss() / 1e6 })}\n`,
)
await Promise.race([run.close(), new Promise((resolve) => setTimeout(resolve, 2000))])
process.exit(0)
