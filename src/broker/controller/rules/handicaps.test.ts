import assert from "node:assert/strict"
import { test } from "node:test"
import { balanceLeaders } from "./elections.js"
import { ClusterTest } from "./fixtures/cluster-test.js"
import type { Handicap } from "./handicaps.js"

function cluster(): ClusterTest {
  const t = new ClusterTest()
  t.start([1, 2, 3])
  for (const name of ["a", "__consumer_offsets"]) t.topic(name, [[1, 2, 3]], { minInsyncReplicas: 2 })
  return t
}

function report(t: ClusterTest, id: number, handicap: Partial<Handicap>): void {
  const none = { brokerEpoch: t.epochOf(id), fullLogDirs: [], exhaustedLogDirs: [], unreachableBrokers: [] }
  t.handicaps.reported(t.image, id, { ...none, ...handicap })
  t.heartbeat(id)
}

const full = (t: ClusterTest, id: number) => ({ fullLogDirs: t.image.brokers.get(id)!.logDirs })
const exhausted = (t: ClusterTest, id: number) => ({ ...full(t, id), exhaustedLogDirs: full(t, id).fullLogDirs })

test("disks that fill up together stay in sync, and share the leaderships again", () => {
  const t = cluster()
  for (const id of [1, 2, 3, 1, 2, 3]) report(t, id, full(t, id))
  assert.equal(t.state("a"), "3@2 isr 1,2,3")
  t.apply(balanceLeaders(t.view).records)
  assert.equal(t.state("a"), "1@3 isr 1,2,3")
})

test("a replica without room for copies is out of the ISR while another one takes records", () => {
  const t = cluster()
  report(t, 1, exhausted(t, 1))
  assert.equal(t.state("a"), "2@1 isr 2,3")
  assert.equal(t.alterIsr("a", [2, 3, 1]), 107)
  report(t, 2, exhausted(t, 2))
  assert.equal(t.state("a"), "3@2 isr 3 elr 2")
  assert.equal(t.state("__consumer_offsets"), "3@2 isr 2,3")
  report(t, 3, full(t, 3))
  assert.equal(t.alterIsr("a", [2, 3, 1]), 0)
})

test("a full directory does not move the replicas of another directory", () => {
  const t = cluster()
  const other = ["BBBBBBBBBBBBBBBBBBBBBA"]
  report(t, 1, { fullLogDirs: other, exhaustedLogDirs: other })
  assert.equal(t.state("a"), "1@0 isr 1,2,3")
})

test("a broker that was stuck is a better leader than a full one", () => {
  const t = cluster()
  t.demoted.add(2).add(3)
  report(t, 1, full(t, 1))
  assert.equal(t.state("a"), "2@1 isr 1,2,3")
})

test("the broker with the most broken links is isolated, but never most brokers", () => {
  const t = cluster()
  const isolatedAfter = (id: number, unreachableBrokers: number[]) => {
    report(t, id, { unreachableBrokers })
    return [...t.handicaps.isolated]
  }
  assert.deepEqual(isolatedAfter(1, [2]), [2])
  assert.deepEqual(isolatedAfter(2, [1]), [2])
  assert.deepEqual(isolatedAfter(1, [2, 3]), [1])
  assert.deepEqual(isolatedAfter(3, [1, 2]), [])
  t.fence(1)
  assert.deepEqual(isolatedAfter(3, [1]), [])
})
