/** A service with `closeOnSignal` that gets SIGTERM during slow work. Arguments: a checkout, its kind, a broker. */
import { once } from "node:events"
import { createServer } from "node:http"
import type { AddressInfo } from "node:net"
import { setTimeout as sleep } from "node:timers/promises"
import type * as client from "ottla/client"
import type * as kafkajs from "../../src/client/kafkajs/index.js"
import { importFrom } from "../../verify/promises/releases.js"

const workMs = 15_000

const [root, kind, bootstrap] = process.argv.slice(2) as [string, "kafkajs" | "request", string]
const { closeOnSignal } = await importFrom<typeof client>(root, "dist/client.mjs")

/** Stands for a resource that the work needs, and that is closed after it. */
let isPoolOpen = true
const closePool = (): void => {
  isPoolOpen = false
}

async function work(): Promise<void> {
  process.kill(process.pid, "SIGTERM")
  await sleep(workMs)
  process.stdout.write(isPoolOpen ? "finished\n" : "the pool was closed\n")
}

if (kind === "kafkajs") {
  const { Kafka } = await importFrom<typeof kafkajs>(root, "dist/kafkajs.mjs")
  const consumer = new Kafka({ brokers: [bootstrap], logLevel: 0 }).consumer({ groupId: "g" })
  closeOnSignal(() => consumer.disconnect(), closePool)
  await consumer.connect()
  await consumer.subscribe({ topic: "in", fromBeginning: true })
  await consumer.run({ eachMessage: work })
} else {
  const server = createServer((_, response) => work().then(() => response.setHeader("connection", "close").end()))
  await once(server.listen(0, "127.0.0.1"), "listening")
  const requested = fetch(`http://127.0.0.1:${(server.address() as AddressInfo).port}`).then(
    ({ status }) => process.stdout.write(`status ${status}\n`),
    () => process.stdout.write("the request was cut\n"),
  )
  closeOnSignal(server, closePool, () => requested)
}
