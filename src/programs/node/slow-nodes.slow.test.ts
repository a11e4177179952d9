import assert from "node:assert/strict"
import { test } from "node:test"
import { everyNth, isLong } from "../../../verify/harness/series.js"
import { probationMs } from "../../broker/controller/rules/slow-brokers.js"
import { readHealth } from "../../client/admin/placement/read-state.js"
import { exposition } from "../../core/observe/exposition.js"
import type { ClusterWorld } from "./fixtures/cluster-world.js"
import { ids, otherThan } from "./fixtures/loaded-cluster.js"
import { cut, inWatchedCluster, type WatchedCluster } from "./fixtures/watched-cluster.js"

type End = () => void

function slowDisk(t: ClusterWorld, id: number, ms: number): End {
  const { options } = t.of(id).machine.disk
  const before = options.syncLatencyNs
  options.syncLatencyNs = { least: ms * 1e6, spread: before.spread }
  return () => void (options.syncLatencyNs = before)
}

function slowLinks(t: ClusterWorld, id: number, roundTripMs: number): End {
  const links = ids.flatMap((other) => (other === id ? [] : [[id, other].map((n) => `node-${n}`)]))
  const ways = links.flatMap(([a, b]) => [[a!, b!] as const, [b!, a!] as const])
  for (const way of ways) t.world.network.slowLink(...way, { least: roundTripMs * 5e5, spread: 0 })
  return () => {
    for (const way of ways) t.world.network.quickLink(...way)
  }
}

function repeated(t: ClusterWorld, periodMs: number, strike: () => void): End {
  let isOver = false
  void (async () => {
    for (; !isOver; await t.world.sleep(periodMs)) strike()
  })()
  return () => void (isOver = true)
}

const faults: Record<string, (t: ClusterWorld, id: number) => End> = {
  "syncs of 100 ms": (t, id) => slowDisk(t, id, 100),
  "syncs of a second": (t, id) => slowDisk(t, id, 1000),
  "a disk that stops for 1.2 s again and again": (t, id) => repeated(t, 3000, () => t.of(id).machine.disk.hang(1200)),
  "links of 300 ms": (t, id) => slowLinks(t, id, 300),
  "a tenth of its processor": (t, id) => repeated(t, 300, () => t.of(id).machine.pause(270)),
  "no link to the other nodes": (t, id) => cut(t, id, ids),
}

const victimOf = ({ controller }: WatchedCluster, isController: boolean) =>
  isController ? controller : otherThan(controller)

const onEachRole = Object.entries(faults).flatMap((fault) => [false, true].map((is) => [...fault, is] as const))

for (const [name, begin, isController] of everyNth(12, onEachRole.reverse()))
  test(`${isController ? "the active controller" : "a node"} with ${name} gives up its roles, and returns`, (context) =>
    inWatchedCluster(async (cluster, t) => {
      const healthy = await cluster.watch(1000)
      const id = victimOf(cluster, isController)
      const end = begin(t, id)
      const first = await cluster.watch(9000)
      context.diagnostic(JSON.stringify(first))
      assert.ok(Math.max(first.writeMs, first.readMs) <= (isController ? 4000 : 2000), JSON.stringify(first))
      assert.ok(cluster.isOut(id))
      assert.notEqual(cluster.controller, id)
      const { changes } = cluster
      const late = await cluster.watch(probationMs + 2000)
      assert.ok(late.medianMs <= 2 * healthy.medianMs && late.writeMs < 75, JSON.stringify(late))
      assert.equal(cluster.changes, changes)
      end()
      await cluster.until(() => cluster.isWhole, 30_000)
    }))

for (const name of everyNth(3, ["a tenth of its processor", "syncs of 100 ms", "no link to the other nodes"]))
  test(`the leader of the only partition gives it up with ${name}`, () =>
    inWatchedCluster(
      async (cluster, t) => {
        faults[name]!(t, 1)
        await cluster.until(() => cluster.isOut(1), 7000)
      },
      { assignments: [[1, 2, 3]] },
    ))

for (const roundTripMs of everyNth(3, [480, 700, 1400]))
  test(`the active controller leaves the in-sync sets although heartbeats take ${roundTripMs} ms to it and back`, () =>
    inWatchedCluster(
      async (cluster, t) => {
        assert.equal(cluster.controller, 1)
        slowLinks(t, 1, roundTripMs)
        await cluster.until(() => cluster.isOut(1), 10_000)
      },
      {
        assignments: [
          [2, 3, 1],
          [3, 2, 1],
        ],
      },
    ))

if (isLong)
  test("the probation doubles with a relapse", () =>
    inWatchedCluster(async (cluster, t) => {
      const id = victimOf(cluster, false)
      const outMs = async (): Promise<number> => {
        const end = slowDisk(t, id, 1000)
        await cluster.until(() => cluster.isOut(id), 2000)
        end()
        return cluster.until(() => cluster.isWhole, 60_000)
      }
      const [first, second] = [await outMs(), await outMs()]
      assert.ok(first > probationMs && first < 2 * probationMs && second > 2 * probationMs, `${first}, ${second}`)
    }))

test("a node on probation returns at once when another one dies", () =>
  inWatchedCluster(async (cluster, t) => {
    const [slow, dead] = ids.filter((id) => id !== cluster.controller)
    slowDisk(t, slow!, 100)
    await cluster.until(() => cluster.isOut(slow!), 7000)
    t.world.network.partition([[`node-${dead}`], [`node-${slow}`, `node-${cluster.controller}`, "clients"]])
    await cluster.until(() => cluster.partitions.every(({ isr }) => isr.includes(slow!) && isr.length === 2), 3000)
  }))

test("health and the metrics name the slow node and the evidence", () =>
  inWatchedCluster(async (cluster, t) => {
    const id = victimOf(cluster, false)
    slowDisk(t, id, 1000)
    await t.passTime(6000)
    const { problems, warnings } = await readHealth(cluster.client.admin())
    assert.ok(problems.length > 0)
    assert.match(
      warnings.find(({ kind }) => kind === "slow-broker")!.text,
      new RegExp(
        `broker ${id} is slow: commits on broker \\d would have waited [\\d.]+ s for it, and its syncs took [\\d.]+ m?s`,
      ),
    )
    const metrics = exposition(await t.of(cluster.controller).node!.metrics()).toString()
    assert.match(metrics, new RegExp(`^ottla_slow_broker_wait_seconds\\{.*id="${id}"\\} [12]`, "m"))
  }))

const harmless: Record<string, (t: ClusterWorld, id: number) => unknown> = {
  "a replica at a distance of 60 ms": (t, id) => slowLinks(t, id, 60),
  "syncs of 100 ms on all nodes": (t) => ids.map((id) => slowDisk(t, id, 100)),
  "syncs of two seconds on all nodes": (t) => ids.map((id) => slowDisk(t, id, 2000)),
  "syncs of 300 ms on two nodes": (t) => [1, 2].map((id) => slowDisk(t, id, 300)),
  "one pause of 400 ms": (t, id) => t.of(id).machine.pause(400),
  "pauses of all nodes together": (t) => repeated(t, 600, () => ids.map((id) => t.of(id).machine.pause(400))),
}

for (const [name, begin] of everyNth(3, Object.entries(harmless)))
  test(`no node is removed for ${name}`, () =>
    inWatchedCluster(async (cluster, t) => {
      const { changes } = cluster
      begin(t, victimOf(cluster, false))
      await t.passTime(12_000)
      assert.equal(cluster.changes, changes)
    }))

if (isLong)
  test("a client that asks a slow broker first creates its topic through another one", () =>
    inWatchedCluster(async (cluster, t) => {
      const id = otherThan(cluster.controller)
      slowDisk(t, id, 1400)
      await cluster.until(() => cluster.isOut(id), 5000)
      await t.passTime(8000)
      const beganMs = t.world.nowMs
      await cluster
        .newClient([id])
        .admin()
        .createTopics([{ name: "u", replicationFactor: 3 }])
      assert.ok(t.world.nowMs - beganMs < 1000)
    }))
