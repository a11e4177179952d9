/** `npm run compat -- budgets`: uses up each budget of real processes, on one node and on three. */
import { randomBytes } from "node:crypto"
import { setTimeout as sleep } from "node:timers/promises"
import { batchOf, produceRequest } from "../../src/programs/node/fixtures/broker-world.js"
import { findCoordinator } from "../../src/core/protocol/messages/find-coordinator.js"
import { initProducerId } from "../../src/core/protocol/messages/init-producer-id.js"
import { produce } from "../../src/core/protocol/messages/produce.js"
import { encodeRequest } from "../../src/core/protocol/request-header.js"
import { ownProgram } from "../../verify/harness/broker-process.js"
import { until } from "../../verify/harness/until.js"
import type { Check } from "../check.js"
import { ClusterView } from "../cluster/view.js"
import { expect, expectEqual, run, runOk } from "../work.js"
import { budgetFigure, LimitedNodes, type Limits, peakMiB } from "./limited-nodes.js"
import { leakedProducers, refusedClients } from "./producer-leak.js"

const frameOf = (bytes: number): Buffer =>
  Buffer.concat(encodeRequest(produce, 12, 1, "slow", produceRequest("x".repeat(bytes))) as Buffer[])

async function countRecords({ bootstrap }: LimitedNodes, count: number): Promise<number> {
  return (await runOk("kcat", ["-C", "-b", bootstrap, "-t", "t", "-o", "beginning", "-c", String(count), "-f", "."]))
    .length
}

async function descriptors(nodes: LimitedNodes): Promise<string> {
  const broker = await nodes.createTopic(1200)
  const producer = nodes.client.producer()
  await Promise.all(
    Array.from({ length: 20_000 }, (_, index) => producer.send({ topic: "t", partition: index % 1200, value: "a" })),
  )
  expectEqual(await countRecords(nodes, 20_000), 20_000, "records")
  for (let count = 0; count < 1100; count++) await nodes.connect(broker.port)
  const used = await budgetFigure(broker, "used", "file-descriptors")
  for (const { output } of nodes.brokers)
    expect(!output.includes("EMFILE"), `a node had no descriptor: ${/.*EMFILE.*/.exec(output)}`)
  return `20000 records in 1200 partitions, then 1100 connections: ${used} of 1024 descriptors, no EMFILE`
}

async function connections(nodes: LimitedNodes): Promise<string> {
  await nodes.createTopic(3)
  const isCluster = nodes.brokers.length > 1
  const controller = isCluster ? nodes.cluster.node(await new ClusterView(nodes.bootstrap).controller()) : undefined
  const full = nodes.brokers.filter((broker) => broker !== controller?.process)
  const leak = (): Promise<unknown> => Promise.all(full.map(({ port }) => nodes.connect(port)))
  for (let count = 0; count < 150; count++) await leak()
  const leaking = setInterval(leak, 50)
  try {
    await controller?.kill()
    await controller?.start()
    if (controller) await new ClusterView(controller.process.bootstrap).inSync("t")
    const health = await run(process.execPath, [ownProgram, "cluster", "health", "--bootstrap", full[0]!.bootstrap])
    expect(/of 100 connections/.test(health.stdout), `health does not name the limit: ${health.stdout}${health.stderr}`)
    const refused = await until(
      "refusals",
      async () => (await budgetFigure(full[0]!, "refused_total", "connections")) || false,
    )
    return `${refused} refused, health names the limit${controller ? ", the killed controller is in sync again" : ""}`
  } finally {
    clearInterval(leaking)
  }
}

async function httpConnections(nodes: LimitedNodes): Promise<string> {
  const broker = nodes.brokers[0]!
  for (let count = 0; count < 2100; count++) {
    const connection = await nodes.connect(broker.options.httpPort)
    connection.connection.pause()
    connection.sendBytes(Buffer.from("GET /healthz HTTP/1.1\r\nHost: localhost\r\n\r\n"))
  }
  const statuses: number[] = []
  for (const path of ["healthz", "readyz", "metrics", "v1/topics"])
    statuses.push((await fetch(`${broker.url}/${path}`)).status)
  expectEqual(statuses.join(), "200,200,200,503", "statuses")
  await broker.printed(/refused.*http-connections/)
  return "2100 idle connections: probes 200, others 503"
}

async function halfSent(nodes: LimitedNodes): Promise<string> {
  const broker = await nodes.createTopic(1)
  const good = await nodes.connect(broker.port)
  const half = frameOf(1_000_000).subarray(0, -1000)
  for (let count = 0; count < 600; count++) (await nodes.connect(broker.port)).sendBytes(half)
  const tookMs: number[] = []
  for (const bytes of [100, 900_000]) {
    const sinceMs = performance.now()
    const { responses } = await good.send(produce, 12, produceRequest(batchOf(["x".repeat(bytes)])))
    expectEqual(responses[0]!.partitionResponses[0]!.errorCode, 0, "error code")
    tookMs.push(Math.round(performance.now() - sinceMs))
  }
  await until("most are closed", async () => (await budgetFigure(broker, "refused_total", "request-memory")) > 450)
  return `600 half-sent MB: peak ${peakMiB(broker)} MiB, a small and a large request took ${tookMs.join(" and ")} ms`
}

async function memory(nodes: LimitedNodes): Promise<string> {
  await nodes.createTopic(1)
  const [producer, value] = [nodes.client.producer({ batchBytes: 110_000 }), randomBytes(100_000)]
  const write = async (): Promise<void> => {
    for (let count = 0; count < 30; count++) await producer.send({ topic: "t", value })
  }
  await Promise.all([countRecords(nodes, 3000), ...Array.from({ length: 100 }, write)])
  for (const { output } of nodes.brokers) expect(!/budget=(memory|heap)/.test(output), `a node warns: ${output}`)
  return `300 MB written and read in 256 MiB: peak ${Math.max(...nodes.brokers.map(peakMiB))} MiB`
}

async function slowUpload(nodes: LimitedNodes): Promise<string> {
  const broker = await nodes.createTopic(1)
  const [slow, trickling, frame] = [
    await nodes.connect(broker.port),
    await nodes.connect(broker.port),
    frameOf(900_000),
  ]
  slow.connection.pause()
  for (let second = 0; second * 20_000 < frame.length; second++) {
    slow.sendBytes(frame.subarray(second * 20_000, (second + 1) * 20_000))
    trickling.sendBytes(frame.subarray(second, second + 1))
    await sleep(1000)
  }
  await countRecords(nodes, 1)
  await broker.printed(/made no progress/)
  return "900 KB at 20 KB/s are stored, 1 B/s is closed and logged"
}

/** Transactional ids have no budget. */
async function heap(nodes: LimitedNodes): Promise<string> {
  const broker = nodes.brokers[0]!
  const connections = await Promise.all(Array.from({ length: 20 }, () => nodes.connect(broker.port)))
  await connections[0]!.send(findCoordinator, 4, { key: "", keyType: 1, coordinatorKeys: ["a"] })
  let count = 0
  const warning = await broker.until("it warns of its heap", async () => {
    const request = () => ({ transactionalId: String(count++).padEnd(10_000, "x"), transactionTimeoutMs: 1000 })
    await Promise.all(connections.map((connection) => connection.send(initProducerId, 1, request())))
    return /\d+ of 128 MiB of the heap/.exec(broker.output)?.[0]
  })
  return `leaked transactional ids: a warning at ${warning}`
}

const smallHeap: Limits = { commandPrefix: ["env", "NODE_OPTIONS=--max-old-space-size=128"] }
const smallContainer: Limits = { memoryBytes: 256 << 20 }

const cases: readonly (readonly [string, Limits, (nodes: LimitedNodes) => Promise<string>])[] = [
  [
    "descriptors",
    { commandPrefix: ["prlimit", "--nofile=1024:1024"], settings: { "ottla.hot.cache.bytes": "0" } },
    descriptors,
  ],
  ["connections", { settings: { "max.connections": "100" } }, connections],
  ["http", {}, httpConnections],
  ["half-sent", smallContainer, halfSent],
  ["memory", smallContainer, memory],
  ["slow-upload", {}, slowUpload],
  ["producers", smallHeap, leakedProducers],
  ["heap", smallHeap, heap],
  ["refused-clients", { settings: { "ottla.producer.entries.max": "1" } }, refusedClients],
]

export const budgetChecks: readonly Check[] = ([1, 3] as const).flatMap((count) =>
  cases.map(([name, limits, steps]) => ({
    name: `budgets-${count}-${name}`,
    about: count === 1 ? "one node" : "three nodes",
    needsBroker: false,
    async run(): Promise<string> {
      const nodes = new LimitedNodes()
      try {
        await nodes.start(count, limits)
        const result = await steps(nodes)
        for (const broker of nodes.brokers) broker.expectAlive()
        return result
      } finally {
        await nodes.close()
      }
    },
  })),
)
