import assert from "node:assert/strict"
import { test } from "node:test"
import { everyNth } from "../../../../verify/harness/series.js"
import { ReplicaLoad } from "../../../broker/controller/rules/replica-load.js"
import { placeReplicas } from "../../../broker/controller/rules/replica-placer.js"
import { SeededRandom } from "../../../core/sim/random.js"
import { broker, cluster, partition } from "../../../programs/cli/cluster/fixtures/states.js"
import { planMoves } from "./plan.js"

for (const [size, racks] of everyNth(4, [
  [1, 1],
  [10, 1],
  [10, 3],
  [200, 1],
  [200, 3],
  [10_000, 1],
  [10_000, 3],
] as const))
  test(`a 61st broker causes at most 1.1 times the necessary copies: topics of ${size}, ${racks} racks`, (t) => {
    const brokers = Array.from({ length: 61 }, (_, id) => broker(id, { rack: `r${id % racks}` }))
    const old = brokers
      .slice(0, 60)
      .map(({ id }) => ({ brokerId: id, rack: id % racks, machine: id, lane: 0, fenced: false }))
    const [random, load] = [new SeededRandom("large plan"), new ReplicaLoad()]
    const partitions = Array.from({ length: 10_000 / size }, (_, topic) =>
      placeReplicas(old, 0, size, 3, (below) => random.int(below), load).map((replicas, index) => {
        load.count(replicas)
        return partition(index, replicas, { topic: `t${topic}` })
      }),
    ).flat()
    const began = process.cpuUsage()
    const plan = planMoves(cluster({ brokers, partitions }), new Map(), { kind: "balance" })
    const cpuMs = Math.round(process.cpuUsage(began).user / 1000)
    assert.ok("moves" in plan)
    const copies = plan.moves.flatMap(({ replicas, before }) => replicas.filter((id) => !before.includes(id)))
    // With three racks, it can take replicas only from the brokers of its own rack.
    const share = Math.floor(30_000 / racks / Math.ceil(61 / racks))
    const received = copies.filter((id) => id === 60).length
    t.diagnostic(`${copies.length} copies, ${received} to the new broker, whose share is ${share}; ${cpuMs} ms of CPU`)
    assert.ok(received >= 0.9 * share && copies.length <= 1.1 * share, `${received} of ${copies.length}`)
  })
