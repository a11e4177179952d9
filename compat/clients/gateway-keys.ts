/** Sends each request with an Idempotency-Key to two gateways in front of Apache Kafka, and kills them meanwhile. */
import { once } from "node:events"
import { join } from "node:path"
import { setTimeout as sleep } from "node:timers/promises"
import { Client } from "../../src/client/index.js"
import { until } from "../../verify/harness/until.js"
import type { Check } from "../check.js"
import { kafkaVersion, startKafka } from "../kafka.js"
import { expect, expectEqual, freePort, repository, start, temporaryDirectory } from "../work.js"

const kills = 4
const senders = 6
const keysBetweenKills = 30
const keyMsMax = 120_000

/** Undefined: the request must be repeated. */
async function post(port: number, key: string, isAtomic: boolean): Promise<string | undefined> {
  const record = { valueText: key }
  try {
    const response = await fetch(`http://127.0.0.1:${port}/topics/t/messages${isAtomic ? "/batch" : ""}`, {
      method: "POST",
      headers: { "content-type": "application/json", "idempotency-key": key },
      body: JSON.stringify(isAtomic ? { messages: [record], atomic: true } : record),
    })
    const text = await response.text()
    return response.ok ? text : undefined
  } catch {
    return undefined
  }
}

async function answerOf(port: number, key: string, isAtomic: boolean): Promise<string> {
  for (const endMs = Date.now() + keyMsMax; Date.now() < endMs; await sleep(100)) {
    const answer = await post(port, key, isAtomic)
    if (answer !== undefined) return answer
  }
  throw new Error(`the key ${key} gets no result`)
}

async function run(bootstrap: string): Promise<string> {
  await using client = new Client({ bootstrap })
  await client.admin().createTopics([{ name: "t", partitions: 3 }])
  const ports = [await freePort(), await freePort()]
  const startAt = (port: number) => {
    const args = ["gateway", "--bootstrap-server", bootstrap, "--listen", `127.0.0.1:${port}`]
    return start(process.execPath, [join(repository, "dist/ottla.js"), ...args], { stdio: "ignore" })
  }
  const gateways = ports.map(startAt)
  const keys: string[] = []
  let isDone = false
  const send = async (sender: number): Promise<void> => {
    for (let number = 0; !isDone; number++) {
      const key = `${sender}-${number}`
      const [one, other] = await Promise.all(ports.map((port) => answerOf(port, key, sender === 0)))
      expectEqual(one, other, `the responses for ${key}`)
      keys.push(key)
    }
  }
  const kill = async (): Promise<void> => {
    for (let round = 0; round <= kills; round++) {
      const wanted = keys.length + keysBetweenKills
      await until("more keys are stored", () => keys.length >= wanted)
      if (round === kills) return
      const index = round % ports.length
      gateways[index]!.kill("SIGKILL")
      await once(gateways[index]!, "exit")
      gateways[index] = startAt(ports[index]!)
    }
  }
  try {
    await Promise.all([kill().finally(() => (isDone = true)), ...Array.from({ length: senders }, (_, at) => send(at))])
  } finally {
    isDone = true
    for (const gateway of gateways) gateway.kill("SIGKILL")
  }
  const read: string[] = []
  const consumer = client.consumer({ topics: ["t"], from: "earliest", isolationLevel: "read_committed" })
  // The transaction of a killed gateway holds later records back until it times out.
  await client.producer().sendAll([0, 1, 2].map((partition) => ({ topic: "t", partition, value: null })))
  let ends = 0
  for await (const { value } of consumer)
    if (value !== null) read.push(String(value))
    else if (++ends === 3) break
  expectEqual(read.sort(), keys.sort(), "the records")
  expect(
    keys.some((key) => key.startsWith("0-")),
    "no atomic batch was stored",
  )
  return `${keys.length} keys, each sent to 2 gateways and stored once, through ${kills} kills`
}

export const gatewayKeys: Check = {
  name: "gateway-keys",
  about: `Apache Kafka ${kafkaVersion}`,
  needsBroker: false,
  async run() {
    const settings = { "transaction.state.log.num.partitions": "1" }
    const kafka = await startKafka(join(temporaryDirectory("keys"), "data"), settings)
    return run(kafka.bootstrap).finally(() => kafka.kill())
  },
}
