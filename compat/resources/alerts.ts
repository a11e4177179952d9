/**
 * Tests the shipped alert rules with a real Prometheus and three nodes: none fires in a rolling restart under load, and
 * each fires in its fault. Also tests the expressions of the dashboard and of the table of Kafka's metrics.
 */
import assert from "node:assert/strict"
import { spawnSync } from "node:child_process"
import { appendFileSync, readFileSync, rmSync, statfsSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { setTimeout as sleep } from "node:timers/promises"
import { type Admin, Client, ClientError, UnreadableError } from "../../src/client/index.js"
import { metrics } from "../../src/core/observe/metrics.js"
import { ownProgram } from "../../verify/harness/broker-process.js"
import { RunningTool } from "../../verify/harness/running-tool.js"
import { until } from "../../verify/harness/until.js"
import type { Check } from "../check.js"
import { Cluster, type ClusterNode } from "../../verify/harness/cluster.js"
import {
  atEnd,
  expect,
  expectEqual,
  freePort,
  repository,
  run,
  runOk,
  Skip,
  start,
  temporaryDirectory,
} from "../work.js"
import { Prometheus } from "./prometheus.js"

/** All durations of the rules are divided by this. */
const speed = 10
/** Longer than any rule waits. */
const restartsMs = (7 * 60_000) / speed
const firesWithinMs = 100_000
const diskMiB = 200
/** A slow node stands still and runs in turn. */
const slowMs = { still: 400, running: 30 }

interface Site {
  readonly cluster: Cluster
  readonly client: Client
  readonly admin: Admin
  readonly prometheus: Prometheus
  /** Of node 3. */
  readonly disk: string
  /** Where Prometheus looks for the runner of a translated mirror. */
  readonly runnerTarget: string
}

interface Fault {
  readonly alerts: readonly string[]
  /** What `ottla cluster health` prints when they fire. */
  readonly health?: RegExp
  /** `over` aborts before `end` is called. */
  cause(site: Site, over: AbortSignal): Promise<unknown> | undefined
  end?(site: Site): Promise<unknown>
}

/** Each continues from the state that the one before has left. */
const faults: readonly Fault[] = [
  {
    alerts: ["OttlaDeadLetters"],
    async cause({ admin, client }) {
      await admin.createTopics([{ name: "orders", partitions: 1 }])
      await client.producer().send({ topic: "orders", value: "tea" })
      await using consumer = client.consumer({ group: "billing", topics: ["orders"], until: "latest" })
      await consumer.run(() => Promise.reject(new Error("declined")), { deadLetterTopic: "unpaid" })
    },
  },
  {
    alerts: ["OttlaRecordsInDanger"],
    health: /warning: .*the group stopped has not read records of unread-0.*\nhealthy/s,
    async cause({ admin, client }) {
      await admin.createTopics([{ name: "unread", partitions: 1, configs: { "retention.bytes": "100" } }])
      await client.producer().send({ topic: "unread", value: "tea" })
      await admin.alterGroupOffsets("stopped", [{ topic: "unread", partition: 0, offset: 0n }])
    },
    end: ({ admin }) => admin.deleteGroups(["stopped"]),
  },
  {
    alerts: ["OttlaProducersRefused"],
    cause: ({ admin }) => setTopic(admin, "load", "max.message.bytes", "100"),
    end: ({ admin }) => setTopic(admin, "load", "max.message.bytes", "1000000"),
  },
  {
    alerts: ["OttlaDamagedRecords"],
    health: /node 1: .*damaged-0.*not healthy/s,
    cause: readDamagedRecord,
    end: ({ admin, cluster }) => admin.deleteTopics(["damaged"]).then(() => untilHealthy(cluster)),
  },
  {
    alerts: ["OttlaSlowBroker"],
    health: /broker 1 is slow/,
    cause: ({ cluster }, over) => void slowDown(cluster.node(1), over),
    end: ({ cluster }) => untilHealthy(cluster),
  },
  {
    alerts: ["OttlaResourceNearItsEnd"],
    health: /warning: node 3: the disk .* (almost full|less than 20 % free).*Remedy.*\nhealthy/s,
    cause: ({ disk }) => fill(disk, 0.15),
  },
  {
    alerts: ["OttlaResourceEnded"],
    health: /node 3: the disk .* is full.*Remedy.*not healthy/s,
    cause: ({ disk }) => fill(disk, 0.02),
    end({ disk, cluster }) {
      rmSync(join(disk, "filler"))
      return untilHealthy(cluster)
    },
  },
  {
    alerts: ["OttlaMirrorRunnerDown"],
    health: /warning: the mirror m has not begun to copy: no runner is alive.*\nhealthy/s,
    async cause({ cluster, prometheus, runnerTarget }) {
      const mirror = (...args: string[]) => [ownProgram, "mirror", ...args, "-b", cluster.bootstrap]
      await runOk(
        process.execPath,
        mirror("create", "m", "--source", `127.0.0.1:${await freePort()}`, "--no-check", "--mode", "translated"),
      )
      const runner = new RunningTool(
        "the runner",
        start(process.execPath, mirror("run", "m", "--metrics", runnerTarget)),
      )
      await until("it is scraped", async () => (await prometheus.query('ottla_condition{mirror="m"}')).length > 0)
      await runner.kill()
    },
  },
  {
    alerts: ["OttlaNodeDown", "OttlaOfflinePartitions", "OttlaUnderMinIsr", "OttlaUnderReplicated", "OttlaNodeAbsent"],
    health: /without a leader.*not healthy/s,
    async cause({ admin, cluster }) {
      await admin.createTopics([
        { name: "single", assignments: [[3]] },
        { name: "strict", assignments: [[2, 3]], configs: { "min.insync.replicas": "2" } },
        { name: "unclean", assignments: [[2, 3]], configs: { "min.insync.replicas": "1" } },
      ])
      await setTopic(admin, "unclean", "unclean.leader.election.enable", "true")
      await cluster.node(3).kill()
    },
  },
  { alerts: ["OttlaNoController"], cause: ({ cluster }) => cluster.node(2).kill() },
  { alerts: ["OttlaUncleanElection"], cause: ({ cluster }) => cluster.node(3).start() },
]

const read = (path: string): string => readFileSync(join(repository, path), "utf8")
const matches = (text: string, pattern: RegExp): string[] => [...text.matchAll(pattern)].map(([, found]) => found!)

async function setTopic(admin: Admin, topic: string, name: string, value: string): Promise<void> {
  const [result] = await admin.incrementalAlterConfigs([{ type: "topic", name: topic, changes: [{ name, value }] }])
  if (result!.error !== undefined) throw result!.error
}

function fill(disk: string, freeShare: number): undefined {
  const { bavail, blocks, bsize } = statfsSync(disk)
  appendFileSync(join(disk, "filler"), Buffer.alloc(Math.floor(bavail - blocks * freeShare) * bsize))
}

/** Changes a record that has no other replica. The restart removes it from the broker's memory. */
async function readDamagedRecord({ admin, client, cluster }: Site): Promise<void> {
  const node = cluster.node(1)
  await admin.createTopics([{ name: "damaged", assignments: [[node.id]] }])
  const producer = client.producer({ compression: "none" })
  // A start checks the batches after the last index entry, and damage there would take the whole log offline.
  const later = Array.from({ length: 3 }, () => "x".repeat(100_000))
  for (const value of ["tea", "coffee", ...later]) await producer.send({ topic: "damaged", value })
  await node.stop()
  const file = join(node.directory, "damaged-0", `${"0".repeat(20)}.log`)
  writeFileSync(file, readFileSync(file, "latin1").replace("coffee", "toffee"), "latin1")
  await node.start()
  await using consumer = client.consumer({ topics: ["damaged"], from: "earliest" })
  await assert.rejects(async () => {
    while ((await consumer.poll({ timeout: "30s" })).length > 0);
  }, UnreadableError)
}

async function slowDown({ process: { child } }: ClusterNode, over: AbortSignal): Promise<void> {
  while (!over.aborted && child.kill("SIGSTOP")) {
    await sleep(slowMs.still)
    child.kill("SIGCONT")
    await sleep(slowMs.running)
  }
}

const health = ({ bootstrap }: Cluster) => run(process.execPath, [ownProgram, "cluster", "health", "-b", bootstrap])

const untilHealthy = (cluster: Cluster): Promise<boolean> =>
  until("the cluster is healthy", async () => (await health(cluster)).code === 0, { everyMs: 1000 })

/** Sends records until `signal` aborts. Returns the number of acknowledged ones. */
async function produce(client: Client, signal: AbortSignal): Promise<number> {
  const producer = client.producer({ deliveryTimeout: 40_000 })
  const records = [0, 1, 2].map((partition) => ({ topic: "load", partition, value: "x".repeat(200) }))
  let count = 0
  while (!signal.aborted) {
    try {
      await producer.sendAll(records)
      count += records.length
    } catch (error) {
      if (!(error instanceof ClientError)) throw error
    }
    await sleep(50)
  }
  return count
}

async function restartInTurn({ cluster, prometheus }: Site): Promise<string> {
  const endMs = performance.now() + restartsMs
  let restarts = 0
  for (; restarts < 3 || performance.now() < endMs; restarts++) {
    const node = cluster.nodes[restarts % 3]!
    await node.stop()
    // A machine that needs a minute and a half to start.
    await sleep(90_000 / speed)
    await node.start()
    await untilHealthy(cluster)
  }
  expectEqual(await prometheus.query('last_over_time(ALERTS{alertstate="firing"}[1h])'), [], "alerts in the restarts")
  return `no alert in ${restarts} restarts`
}

async function fire(site: Site, fault: Fault): Promise<string> {
  const firing = async () => (await site.prometheus.query('ALERTS{alertstate="firing"}')).map((each) => each.alertname!)
  const own = async () => [...new Set(await firing())].filter((name) => fault.alerts.includes(name))
  const options = { withinMs: firesWithinMs, everyMs: 500 }
  await until(`${fault.alerts} is quiet before its fault`, async () => (await own()).length === 0, options)
  const beganMs = performance.now()
  const over = new AbortController()
  await fault.cause(site, over.signal)
  await until(`${fault.alerts} fires`, async () => (await own()).length === fault.alerts.length, options)
  const seconds = Math.round((performance.now() - beganMs) / 1000)
  if (fault.health !== undefined) {
    const { stdout, stderr } = await health(site.cluster)
    expect(fault.health.test(stdout), `with ${fault.alerts}, health prints: ${stdout}${stderr}`)
  }
  over.abort()
  await fault.end?.(site)
  return `${fault.alerts.join(", ")} after ${seconds} s`
}

async function tryExpressions(prometheus: Prometheus): Promise<string> {
  const ofDashboard = matches(read("dashboards/ottla.json"), /"expr": (".*")/g).map((text) =>
    (JSON.parse(text) as string).replaceAll("$instance", ".*").replaceAll("$__rate_interval", "1m"),
  )
  const ofTable = matches(read("docs/reference/kafka-metrics.md"), /\| `([^`]*)` \|$/gm)
  for (const expression of [...ofDashboard, ...ofTable]) {
    const names = matches(expression, /(ottla_\w+?)(?:_bucket|_sum|_count)?\b/g)
    expect(names.length > 0 && names.every((name) => name in metrics), `${expression} names an unknown metric`)
    await prometheus.query(expression)
  }
  return `${ofDashboard.length} expressions of the dashboard and ${ofTable.length} of the table are valid`
}

async function underLoad(site: Site): Promise<string> {
  await site.admin.createTopics([{ name: "load", partitions: 3 }])
  await until("all nodes are scraped", async () => (await site.prometheus.query("up == 1")).length === 3)
  const stop = new AbortController()
  const producing = produce(site.client, stop.signal)
  const lines: string[] = []
  try {
    lines.push(await restartInTurn(site), await tryExpressions(site.prometheus))
    for (const fault of faults) lines.push(await fire(site, fault))
  } finally {
    stop.abort()
  }
  return [`durations divided by ${speed}, ${await producing} records`, ...lines].join("\n")
}

export const alerts: Check = {
  name: "alerts",
  about: "Prometheus with the shipped rules",
  needsBroker: false,
  async run() {
    const shipped = read("dashboards/alerts.yml")
    expectEqual(
      faults.flatMap((each) => each.alerts).sort(),
      matches(shipped, /alert: (\w+)/g).sort(),
      "alerts with a fault",
    )
    const rules = shipped.replace(/\b(\d+)m\b/g, (_, minutes: string) => `${(Number(minutes) * 60) / speed}s`)
    // All disks are small ones, so that a nearly full disk of this machine causes no alert.
    const directories = [1, 2, 3].map(() => temporaryDirectory("alerts"))
    const unmounts = directories.map((path) => {
      const { status } = spawnSync("mount", ["-t", "tmpfs", "-o", `size=${diskMiB}m`, "tmpfs", path])
      if (status !== 0) throw new Skip("a small disk needs the permission to mount")
      return atEnd(() => spawnSync("umount", ["--lazy", path]))
    })
    const cluster = await Cluster.create({ folders: directories })
    const targets = cluster.nodes.map(({ httpPort }) => `127.0.0.1:${httpPort}`)
    const runnerTarget = `127.0.0.1:${await freePort()}`
    const prometheus = await Prometheus.start(rules, targets, [runnerTarget])
    const client = new Client({ bootstrap: cluster.bootstrap, logger: {} })
    try {
      await cluster.start()
      return await underLoad({
        cluster,
        client,
        admin: client.admin(),
        prometheus,
        disk: directories[2]!,
        runnerTarget,
      })
    } finally {
      await client.close()
      await prometheus.process.kill()
      await cluster.kill()
      for (const unmount of unmounts) unmount()
    }
  },
}
