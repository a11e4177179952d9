/** Checks deleted topics, dropped connections and slow links with real clients, and the topic of the registry. */
import { randomBytes } from "node:crypto"
import { setTimeout as sleep } from "node:timers/promises"
import { Kafka } from "../../src/client/kafkajs/index.js"
import type { Settings } from "../../verify/harness/broker-process.js"
import { Cluster } from "../../verify/harness/cluster.js"
import type { Check } from "../check.js"
import { expect, expectEqual, freePort, runOk } from "../work.js"
import { FaultyProxy } from "./faulty-proxy.js"
import { onOneAndThree, Site } from "./site.js"

/** A transaction finds two dropped connections, one after the other. */
const recoveredWithinS = 10

async function seconds(work: Promise<unknown>): Promise<number> {
  const beganMs = performance.now()
  await work
  return Math.round((performance.now() - beganMs) / 100) / 10
}

function post({ nodes }: Site, path: string, body: object): Promise<Response> {
  const headers = { "content-type": "application/json" }
  return fetch(`${nodes[0]!.url}${path}`, { method: "POST", headers, body: JSON.stringify(body) })
}

async function metadataRequests({ nodes }: Site): Promise<number> {
  const texts = await Promise.all(nodes.map(async ({ url }) => (await fetch(`${url}/metrics`)).text()))
  const counts = [...texts.join("").matchAll(/^ottla_requests_total\{.*api="Metadata".*\} (\d+)/gm)]
  expect(counts.length > 0, "the metrics count no Metadata requests")
  return counts.reduce((sum, [, count]) => sum + Number(count), 0)
}

async function deletedTopic(site: Site): Promise<string> {
  const admin = site.client().admin()
  await admin.createTopics([{ name: "job-1", partitions: 3 }, { name: "job-2" }])
  const service = site.client()
  const facade = new Kafka({ brokers: [site.bootstrap], logLevel: 0 }).producer()
  await facade.connect()
  const use = async (topic: string): Promise<void> => {
    const producer = service.producer()
    await producer.send({ topic, value: "v" })
    await producer.close()
    await facade.send({ topic, messages: [{ value: "v" }] })
    const response = await post(site, `/topics/${topic}/messages/batch`, { messages: [{ valueText: "v" }] })
    expect(response.ok, await response.text())
  }
  await use("job-1")
  await admin.deleteTopics(["job-1"])
  await use("job-2")
  await sleep(2000)
  const before = await metadataRequests(site)
  await sleep(4000)
  const requests = (await metadataRequests(site)) - before
  await facade.disconnect()
  expectEqual((await admin.describeTopics(["job-1"]))[0]!.error?.code, "UNKNOWN_TOPIC_OR_PARTITION", "job-1")
  expect(requests <= 2, `${requests} Metadata requests in 4 idle seconds`)
  return `the topic stays deleted, ${requests} Metadata requests in 4 idle seconds`
}

async function droppedConnections(site: Site, proxy: FaultyProxy): Promise<string> {
  const record = { topic: "t", value: "v" }
  const admin = site.client().admin()
  const producer = site.client().producer({ deliveryTimeout: 10_000 })
  const transactional = site.client().producer({ transactionalId: "id" })
  const facade = new Kafka({ brokers: [site.bootstrap], logLevel: 0 }).producer()
  await admin.createTopics([{ name: "t" }])
  await facade.connect()
  const calls = (): Promise<number[]> =>
    Promise.all([
      seconds(producer.send(record)),
      seconds(facade.send({ topic: "t", messages: [{ value: "v" }] })),
      seconds(admin.listTopics()),
      seconds(transactional.transaction((open) => open.send(record))),
    ])
  await calls()
  await fetch(`${site.nodes[0]!.url}/healthz`)
  await sleep(3000)
  const accepted = site.nodes
    .flatMap(({ options }) => [options.port, options.httpPort])
    .map((port) => `sport = :${port}`)
  const filter = [...proxy.ports.map((port) => `dport = :${port}`), ...accepted].join(" or ")
  const sockets = (await runOk("ss", ["-Htno", "state", "established", filter])).trim().split("\n")
  // A socket with bytes in flight shows another timer.
  expectEqual(
    sockets.filter((line) => !line.includes("timer:")),
    [],
    "sockets without keep-alive",
  )
  proxy.forget()
  const times = await calls()
  await facade.disconnect()
  expect(Math.max(...times) < recoveredWithinS, `the calls took ${times.join(", ")} s`)
  expectEqual((await site.values("t")).length, 6, "records")
  return `keep-alive on ${sockets.length} sockets, send/facade/listTopics/transaction ${times.join("/")} s, no duplicates`
}

async function slowLink(site: Site, proxy: FaultyProxy): Promise<string> {
  const client = site.client()
  // One leader, so that one response has the whole backlog.
  await client.admin().createTopics([{ name: "t" }, { name: "backlog", assignments: Array(50).fill([1]) }])
  const value = randomBytes(100_000)
  const producer = client.producer({ compression: "none" })
  await producer.sendAll(
    Array.from({ length: 500 }, (_, index) => ({ topic: "backlog", partition: index % 50, value })),
  )
  Object.assign(proxy.bytesPerSecond, { up: 20_000, down: 600_000 })
  const polled = client.consumer({ topics: ["backlog"], from: "earliest" }).poll({ timeout: 110_000 })
  const sent = site
    .client()
    .producer()
    .send({ topic: "t", value: randomBytes(900_000) })
  const [down, up] = await Promise.all([seconds(polled), seconds(sent)])
  expect((await polled).length > 0, "the consumer has returned no record")
  proxy.bytesPerSecond.down = Number.POSITIVE_INFINITY
  expectEqual((await site.values("t")).length, 1, "uploaded records")
  return `records of 50 MB at 600 KB/s after ${down} s, 900 KB at 20 KB/s stored once after ${up} s`
}

async function keptSchemas(site: Site): Promise<string> {
  const register = async (type: string): Promise<unknown> =>
    (await post(site, `/subjects/${type}/versions`, { schema: `"${type}"` })).json()
  const setPolicy = async (value: string): Promise<string | undefined> => {
    const changes = [
      { name: "cleanup.policy", value },
      { name: "retention.ms", value: "1" },
    ]
    return (
      await site
        .client()
        .admin()
        .incrementalAlterConfigs([{ type: "topic", name: "_schemas", changes }])
    )[0]!.error?.code
  }
  expectEqual(await register("int"), { id: 1 }, "the first schema")
  expectEqual(await setPolicy("delete"), "INVALID_CONFIG", "cleanup.policy=delete")
  await site.killAndStart()
  expectEqual(await register("long"), { id: 2 }, "the second schema")
  // What an earlier version has left after retention.
  const admin = site.client().admin()
  await admin.deleteTopics(["_schemas"])
  await admin.createTopics([{ name: "_schemas" }])
  await site.client().producer().send({ topic: "_schemas", key: "k", value: "v" })
  await admin.deleteRecords([{ topic: "_schemas", partition: 0, before: 1n }])
  await setPolicy("compact")
  await site.killAndStart()
  const refusal = JSON.stringify(await register("string"))
  expect(refusal.includes("42205"), `a schema after the loss: ${refusal}`)
  return "delete refused, id 2 after a restart, 42205 in an emptied topic"
}

/** Clients reach the nodes through the proxy, and nodes reach each other directly. */
async function behindProxy(count: number, steps: (site: Site, proxy: FaultyProxy) => Promise<string>): Promise<string> {
  const proxy = new FaultyProxy()
  try {
    const listeners = new Map<number, Settings>()
    const cluster = await Cluster.create({
      count,
      settings: {
        "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,NODES:PLAINTEXT,CONTROLLER:PLAINTEXT",
        "inter.broker.listener.name": "NODES",
        "transaction.state.log.num.partitions": "1",
      },
      optionsOf: ({ id }) => ({ settings: listeners.get(id)! }),
    })
    for (const node of cluster.nodes) {
      const inner = `NODES://127.0.0.1:${await freePort()}`
      listeners.set(node.id, {
        listeners: `${node.listeners},${inner}`,
        "advertised.listeners": `PLAINTEXT://127.0.0.1:${await proxy.open(node.address.port)},${inner}`,
      })
    }
    return await new Site(cluster, `127.0.0.1:${proxy.ports[0]}`).run((site) => steps(site, proxy))
  } finally {
    proxy.close()
  }
}

export const linkChecks: readonly Check[] = [
  { name: "links-deleted-topic", about: "a topic that is no longer used", steps: deletedTopic },
  { name: "links-dropped", about: "a proxy that forgets connections", steps: droppedConnections },
  { name: "links-slow", about: "a slow link", steps: slowLink },
  { name: "links-kept-schemas", about: "retention of _schemas", steps: keptSchemas },
].map(({ name, about, steps }) => ({
  name,
  about,
  needsBroker: false,
  run: () => onOneAndThree((count) => behindProxy(count, steps)),
}))
