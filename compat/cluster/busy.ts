/**
 * `npm run compat -- busy-cluster`: creates a thousand topics with one request, on three nodes that share the CPU with
 * ten busy processes.
 *
 * The check passes if no broker is fenced, the active controller does not change, each topic is created once, and the
 * client receives a success response for each.
 */
import { Client } from "../../src/client/index.js"
import { cpuSeconds } from "../../verify/harness/machine.js"
import type { Check } from "../check.js"
import { expect, expectEqual, start } from "../work.js"
import { Cluster, nodeCount } from "../../verify/harness/cluster.js"

const topicCount = 1000
const partitionsPerTopic = 10
const busyProcesses = 10
/** The busy processes end by themselves after this time, in case this process cannot stop them. */
const busyMs = 60_000
/** Longer than `busyMs`: on a slow machine the response may be late, but it must be correct. */
const createTimeoutMs = 120_000
/** The cluster is observed for this time after the topics were created, because effects may appear later. */
const watchedAfterMs = 5_000

export const busyCluster: Check = {
  name: "busy-cluster",
  about: "1,000 new topics at once, on busy processors",
  needsBroker: false,
  async run() {
    const cluster = await Cluster.create()
    await cluster.start()
    const cpuBefore = cluster.nodes.map(({ process }) => cpuSeconds(process.pid))
    const outputBefore = cluster.nodes.map(({ output }) => output.length)
    const work = `const end = Date.now() + ${busyMs}; while (Date.now() < end);`
    const busy = Array.from({ length: busyProcesses }, () => start(process.execPath, ["-e", work], { stdio: "ignore" }))
    let tookMs: number
    try {
      await using client = new Client({ bootstrap: cluster.bootstrap })
      const admin = client.admin()
      const beganMs = Date.now()
      const names = Array.from({ length: topicCount }, (_, index) => `busy-${index}`)
      const results = await admin.createTopics(
        names.map((name) => ({ name, partitions: partitionsPerTopic, replicationFactor: nodeCount })),
        { timeout: createTimeoutMs },
      )
      tookMs = Date.now() - beganMs
      const failed = results.filter(({ error }) => error !== undefined)
      expect(failed.length === 0, `${failed.length} topics: ${failed[0]?.error?.message}`)
      const listed = await admin.listTopics()
      expectEqual(listed.filter(({ name }) => name.startsWith("busy-")).length, topicCount, "topics")
      await new Promise((resolve) => setTimeout(resolve, watchedAfterMs))
    } finally {
      for (const each of busy) each.kill("SIGKILL")
    }
    cluster.expectAlive()
    const linesWith = (what: RegExp) =>
      cluster.nodes.flatMap(({ id, output }, index) =>
        output
          .slice(outputBefore[index])
          .split("\n")
          .filter((line) => what.test(line))
          .map((line) => `node ${id}: ${line}`),
      )
    const [fencings, elections] = [linesWith(/a broker is fenced/), linesWith(/is the active controller/)]
    const cpu = cluster.nodes.map(({ process }, index) => (cpuSeconds(process.pid) ?? 0) - (cpuBefore[index] ?? 0))
    const figures = `${topicCount} topics with ${partitionsPerTopic} partitions each in ${tookMs} ms, ${fencings.length} fencings, ${elections.length} elections, CPU seconds of the nodes ${cpu.map((seconds) => seconds.toFixed(1)).join(", ")}`
    const changes = [...fencings, ...elections, ...linesWith(/diverges/)]
    expect(
      changes.length === 0,
      `brokers were fenced or controllers elected, although no node failed: ${figures}\n${changes.join("\n")}`,
    )
    await cluster.stop()
    return figures
  },
}
