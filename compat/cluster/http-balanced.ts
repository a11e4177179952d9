/**
 * `npm run compat -- http-balanced`: runs HTTP producers, consumers and workers behind nginx, which sends each request
 * to the next of three nodes. Each node is killed once, and a tenth of the responses is dropped.
 *
 * A response is dropped after it has arrived completely, so no server can notice the loss.
 */
import { randomUUID } from "node:crypto"
import { setTimeout as sleep } from "node:timers/promises"
import { Client } from "../../src/client/index.js"
import { until } from "../../verify/harness/until.js"
import type { Check } from "../check.js"
import { startNginx } from "../nginx.js"
import { expect, expectEqual, freePort } from "../work.js"
import { Cluster } from "../../verify/harness/cluster.js"
import { ClusterView } from "./view.js"

const topic = "orders"
const droppedPart = 0.1
const batchRecords = 5
const pauseMs = 100
/** Records that are stored and read while a node is down, and again after its start. */
const stepRecords = 200
const settings = {
  "offsets.topic.num.partitions": "3",
  "share.coordinator.state.topic.num.partitions": "3",
  "group.share.min.record.lock.duration.ms": "10000",
  "group.share.record.lock.duration.ms": "10000",
}

interface Answer {
  readonly position: string
  readonly messages: readonly { readonly valueJson: number; readonly receipt: string }[]
  readonly results?: readonly { readonly status: number }[]
  readonly type?: string
  readonly total_lag: number
}

const isBadJob = (id: number): boolean => id % 50 === 0

class Callers {
  /** The values of the records are the numbers below it. */
  sent = 0
  readonly read: number[] = []
  readonly worked: number[] = []
  responses = 0
  dropped = 0
  lostLocks = 0
  isProducing = true
  readonly end = new AbortController()

  constructor(private readonly api: string) {}

  /** Repeats the request until its response arrives, and has no failure that can pass. */
  async call(path: string, body?: object, headers: Record<string, string> = {}): Promise<Answer> {
    const post = {
      method: "POST",
      body: JSON.stringify(body),
      headers: { "content-type": "application/json", ...headers },
    }
    for (; ; await sleep(pauseMs)) {
      this.end.signal.throwIfAborted()
      const response = await fetch(this.api + path, body && post).catch(() => undefined)
      const text = await response?.text().catch(() => undefined)
      if (response === undefined || text === undefined || response.status > 500) continue
      this.responses++
      if (Math.random() < droppedPart) {
        this.dropped++
        continue
      }
      const answer = JSON.parse(text) as Answer
      const isSettled = answer.results?.every(({ status }) => status === 200 || status === 409) === true
      if (response.status === 200 || isSettled) return answer
      expect(answer.results !== undefined || answer.type === "urn:ottla:problem:rebalance", `${path}: ${text}`)
    }
  }

  async produce(): Promise<void> {
    for (; this.isProducing; await sleep(pauseMs)) {
      const ids = Array.from({ length: batchRecords }, () => this.sent++)
      const messages = ids.map((id) => ({ key: String(id), valueJson: id }))
      await this.call(`/topics/${topic}/messages/batch`, { messages }, { "idempotency-key": randomUUID() })
    }
  }

  /** It never subscribes again, so the end of its member fails the check. */
  async consume(name: string): Promise<never> {
    let { position } = await this.call("/consumers/readers/subscribe", { topics: [topic], name })
    for (;;) {
      const polled = await this.call(`/consumers/readers/poll?value=json&max_records=20&position=${position}`)
      position = polled.position
      this.read.push(...polled.messages.map(({ valueJson }) => valueJson))
      await this.call("/consumers/readers/offsets", { position })
    }
  }

  async work(): Promise<never> {
    const wanted = { topics: [topic], from: "earliest", max_records: 10, timeout_ms: 1000, attempts: 20 }
    for (;;) {
      const { messages } = await this.call("/queues/workers/receive?value=json", wanted)
      for (const step of ["acknowledge", "reject"]) {
        const jobs = messages.filter(({ valueJson }) => isBadJob(valueJson) === (step === "reject"))
        if (jobs.length === 0) continue
        const { results } = await this.call(`/queues/workers/${step}`, { receipts: jobs.map(({ receipt }) => receipt) })
        const finished = jobs.filter((_, index) => results![index]!.status === 200)
        this.worked.push(...finished.map(({ valueJson }) => valueJson))
        this.lostLocks += jobs.length - finished.length
      }
    }
  }
}

async function valuesIn(client: Client, name: string): Promise<number[]> {
  const values: number[] = []
  for await (const { value } of client.consumer({ topics: [name], from: "earliest", until: "latest" }))
    values.push(Number(String(value)))
  return values.sort((a, b) => a - b)
}

async function killEachNode(cluster: Cluster, callers: Callers, produced: Promise<unknown>): Promise<string> {
  await using client = new Client({ bootstrap: cluster.bootstrap })
  const finished = (): number[] => [new Set(callers.read).size, new Set(callers.worked).size]
  const reach = (count: number) =>
    until(
      `${count} records are read and worked on`,
      () => {
        callers.end.signal.throwIfAborted()
        return Math.min(...finished()) >= count
      },
      { state: () => `${finished()} of ${callers.sent}` },
    )
  const stableEpoch = () =>
    until("both consumers have their partitions", async () => {
      const group = (await client.admin().describeGroups(["readers"]))[0]!
      return group.error === undefined && group.state === "Stable" && group.members.length === 2 && group.epoch
    })
  await reach(stepRecords)
  const epoch = await stableEpoch()
  for (const node of cluster.nodes) {
    await node.kill()
    await reach(callers.sent + stepRecords)
    await node.start()
    await new ClusterView(cluster.bootstrap).inSync(topic)
    await reach(callers.sent + stepRecords)
  }
  callers.isProducing = false
  await produced
  const { sent, read, worked } = callers
  await reach(sent)
  await until("everything is committed", async () => (await callers.call("/groups/readers/lag")).total_lag === 0)
  const ids = Array.from({ length: sent }, (_, id) => id)
  const letters = await valuesIn(client, "workers.dead-letters")
  expectEqual(await valuesIn(client, topic), ids, "the stored records")
  expectEqual([...new Set(letters)], ids.filter(isBadJob), "the dead letters")
  expectEqual(await stableEpoch(), epoch, "the epoch of the group after the kills")
  return [
    `${cluster.nodes.length} kills, ${callers.dropped} of ${callers.responses} responses dropped`,
    `${sent} records stored once, none skipped, no rebalance`,
    `twice: ${read.length - sent} reads, ${worked.length - sent} jobs, ${letters.length - new Set(letters).size} of ${letters.length} letters`,
    `${callers.lostLocks} locks lost`,
  ].join("; ")
}

export const httpBalanced: Check = {
  name: "http-balanced",
  about: "HTTP producers, consumers and workers behind nginx",
  needsBroker: false,
  async run({ against }) {
    if (against === "kafka") return "Apache Kafka has no HTTP API"
    const [port, ...ports] = [await freePort(), await freePort(), await freePort(), await freePort()]
    const stopNginx = await startNginx(
      port,
      `upstream nodes { ${ports.map((each) => `server 127.0.0.1:${each} max_fails=0;`).join(" ")} }
      server {
        listen 127.0.0.1:${port};
        location / { proxy_pass http://nodes; proxy_set_header Host $http_host; }
      }`,
    )
    const cluster = await Cluster.create({ settings, optionsOf: ({ id }) => ({ httpPort: ports[id - 1]! }) })
    const callers = new Callers(`http://127.0.0.1:${port}`)
    try {
      await cluster.start()
      const view = new ClusterView(cluster.bootstrap)
      await view.ask((client) => client.createTopic(topic, 6))
      await view.inSync(topic)
      const produced = Promise.all([callers.produce(), callers.produce()])
      const all = [produced, callers.consume("a"), callers.consume("b"), callers.work(), callers.work(), callers.work()]
      Promise.all(all).catch((error: unknown) => callers.end.abort(error))
      return await killEachNode(cluster, callers, produced)
    } finally {
      callers.end.abort()
      await Promise.all([stopNginx(), cluster.kill()])
    }
  },
}
