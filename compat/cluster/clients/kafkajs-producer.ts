/**
 * kafkajs as an idempotent producer with acks=all, in its own process.
 *
 * Sends one request at a time per partition. kafkajs is loaded from the working directory.
 */
import { createRequire } from "node:module"
import { join } from "node:path"
import { say, sayError, sayReady } from "../client-lines.js"
import { payloadOf } from "../payload.js"

interface Producer {
  connect(): Promise<void>
  disconnect(): Promise<void>
  send(request: object): Promise<{ readonly baseOffset: string }[]>
}

interface Kafkajs {
  readonly Kafka: new (options: object) => { producer(options: object): Producer }
}

const [name, bootstrap, topic, partitions, tickMs] = process.argv.slice(2) as [string, string, string, string, string]
const recordsPerSendMax = 5
const triesMax = 500
const tryAgainMs = 100
/**
 * How long to wait for the last responses. If a connection breaks while kafkajs holds its internal lock (in
 * eosManager), kafkajs can block for 65 s. The outcome of such a batch is treated as unknown.
 */
const lastAnswersMs = 10_000

process.env.KAFKAJS_NO_PARTITIONER_WARNING = "1"
const { Kafka } = createRequire(join(process.cwd(), "package.json"))("kafkajs") as Kafkajs
const retry = { initialRetryTime: 50, maxRetryTime: 500, retries: 1000 }
const kafka = new Kafka({
  ...{ clientId: name, brokers: bootstrap.split(","), retry, connectionTimeout: 1000, requestTimeout: 2000 },
  logCreator:
    () =>
    ({ log }: { readonly log: { readonly message: string } }) =>
      sayError(log.message),
})
const producer = kafka.producer({ idempotent: true, maxInFlightRequests: 1, retry })
let number = 0
let isEnding = false
process.once("SIGTERM", () => {
  isEnding = true
  setTimeout(() => {
    sayError("records without a response are left open")
    process.exit(0)
  }, lastAnswersMs)
})

let reconnecting: Promise<void> | undefined

/**
 * If ApiVersions times out, kafkajs keeps the connection but fails each request on it with "Broker not connected". A
 * new connection keeps the producer id and the sequence numbers.
 */
function reconnect(): Promise<void> {
  reconnecting ??= producer
    .disconnect()
    .then(() => producer.connect())
    .catch((error: Error) => sayError(error.message))
    .finally(() => {
      reconnecting = undefined
    })
  return reconnecting
}

async function drive(partition: number): Promise<void> {
  for (let count = 1; !isEnding; count = (count % recordsPerSendMax) + 1) {
    const first = number
    number += count
    const numbers = Array.from({ length: count }, (_, index) => first + index)
    for (const one of numbers) say("sent", one, partition)
    const messages = numbers.map((one) => ({ value: payloadOf(name, one), partition }))
    // kafkajs gives up when it loses the connection, and uses the same sequence numbers for the next send. So the next
    // send must contain the same records.
    for (let tries = 1; ; tries++) {
      try {
        const [answer] = await producer.send({ topic, acks: -1, messages })
        for (const one of numbers) say("acked", one, partition, Number(answer!.baseOffset) + one - first)
        break
      } catch (error) {
        const { message } = error as Error
        sayError(`partition ${partition}, record ${first}, attempt ${tries}: ${message}`)
        if (tries === triesMax) {
          for (const one of numbers) say("failed", one, partition, message)
          process.exit(1)
        }
        if (/Broker not connected|producer is disconnected/.test(message)) await reconnect()
        await new Promise((resolve) => setTimeout(resolve, tryAgainMs))
      }
    }
    await new Promise((resolve) => setTimeout(resolve, Number(tickMs)))
  }
}

await producer.connect()
sayReady()
await Promise.all(Array.from({ length: Number(partitions) }, (_, partition) => drive(partition)))
await producer.disconnect()
process.exit(0)
