import assert from "node:assert/strict"
import { test } from "node:test"
import { zeroUuid } from "../../core/base/ids.js"
import { simulate, type World } from "../../core/sim/world.js"
import type { PartitionImage } from "../metadata/image.js"
import { CommitWaits, watchedPartitionsMax } from "./commit-waits.js"
import { LeaderState } from "./leader-state.js"

const state = { leader: 1, replicas: [1, 2, 3], isr: [1, 2, 3] } as unknown as PartitionImage

interface Replica {
  /** Time between two reports. */
  readonly roundMs: number
  /** Records that it takes in a round. */
  readonly takes?: number
  /** Sent to it in each millisecond. */
  readonly bytes?: number
}

/** A record arrives each millisecond. Returns the reported waits by broker, and how often a partition was read. */
async function measure(replicas: Record<number, Replica>, partitions = 1, stallsMs: number[] = []) {
  let result = { waits: {} as Record<number, number>, reads: 0 }
  await simulate(1, async (world: World) => {
    const { env } = world.addNode("node-1")
    const waits = new CommitWaits({
      env,
      nodeId: 1,
      brokers: { eligibleEpoch: () => 7 },
      isHeldBack: () => false,
      stallsMs: () => stallsMs,
    })
    const leadership = new LeaderState(1, state, 0, 0)
    const [log, safe] = [{ logEndOffset: 0, config: { minInsyncReplicas: 2 } }, [0, 0, 0, 0]]
    let reads = 0
    const led = Array.from({ length: partitions }, () => ({
      ...{ leadership, log, servesAsLeader: true },
      get locallySafeOffset() {
        reads++
        return safe[1]!
      },
    }))
    for (let ms = 0; ms < 2500; ms += 5, await world.sleep(5)) {
      for (const id of [1, 2, 3]) {
        const { roundMs, takes = Number.POSITIVE_INFINITY, bytes = 0 } = replicas[id] ?? { roundMs: 5 }
        if (ms % roundMs === 0) safe[id] = Math.min(log.logEndOffset, safe[id]! + takes)
        waits.sent(id, 5 * bytes)
      }
      for (const follower of leadership.followers) follower.safeOffset = safe[follower.brokerId]!
      log.logEndOffset += 5
      for (const partition of led) waits.watch(partition)
    }
    result = { waits: Object.fromEntries(waits.report().map((each) => [each.brokerId, each.waitMs])), reads }
    waits.stop()
  })
  return result
}

const reported = async (replicas: Record<number, Replica>) => Object.keys((await measure(replicas)).waits).join()

test("the replica that reports its progress rarely is named with the length of its waits, also the leader's own", async () => {
  for (const id of [1, 3]) {
    const { waits } = await measure({ [id]: { roundMs: 300 } })
    assert.deepEqual(Object.keys(waits), [String(id)])
    assert.ok(Math.abs(waits[id]! - 300) <= 40, `${waits[id]} ms`)
  }
})

test("a follower that falls further and further behind, but advances all the time, is not named", async () => {
  assert.equal(await reported({ 3: { roundMs: 20, takes: 5 } }), "")
})

test("a follower that gets the backlog of other partitions meanwhile is not named", async () => {
  assert.equal(await reported({ 3: { roundMs: 1000, bytes: 200_000 } }), "")
})

test("nobody is named if the others are nearly as slow", async () => {
  assert.equal(await reported({ 1: { roundMs: 200 }, 2: { roundMs: 150 }, 3: { roundMs: 300 } }), "")
})

test("a leader that no follower answers names itself", async () => {
  assert.equal(await reported({ 2: { roundMs: 10_000 }, 3: { roundMs: 10_000 } }), "1")
})

test("a leader that has stood still twice names itself, and not after one stall", async () => {
  assert.deepEqual((await measure({}, 1, [1500])).waits, {})
  assert.deepEqual((await measure({}, 1, [400, 1500])).waits, { 1: 400 })
})

test("the work does not grow with the number of partitions", async () => {
  const few = await measure({ 3: { roundMs: 300 } }, watchedPartitionsMax)
  assert.deepEqual(await measure({ 3: { roundMs: 300 } }, 10 * watchedPartitionsMax), few)
  assert.deepEqual(Object.keys(few.waits), ["3"])
})

/** Broker 3 asks for the same offset every 100 ms, while the others advance. Returns the brokers named at the end. */
async function reportedWhileStuck(forMs: number, isr: number[], unreadableOffset = -1): Promise<number[]> {
  let named: number[] = []
  await simulate(1, async (world: World) => {
    const { env } = world.addNode("node-1")
    const brokers = { eligibleEpoch: () => 7, slowBrokers: new Set(isr.includes(3) ? [] : [3]) }
    const waits = new CommitWaits({ env, nodeId: 1, brokers, isHeldBack: () => false, stallsMs: () => [] })
    const leadership = new LeaderState(1, { ...state, isr }, 0, 0)
    Object.assign(leadership.follower(3)!, { unreadableOffset })
    const log = { logEndOffset: 0, config: { minInsyncReplicas: 2 } }
    const led = { leadership, log, servesAsLeader: true, locallySafeOffset: 0 }
    for (; world.nowMs < forMs; await world.sleep(100)) {
      led.locallySafeOffset = ++log.logEndOffset
      for (const follower of leadership.followers) {
        const safeOffset = follower.brokerId === 3 ? 0 : log.logEndOffset
        const fetch = {
          replicaId: follower.brokerId,
          brokerEpoch: 7,
          safeOffset,
          logStartOffset: 0,
          directoryId: zeroUuid,
        }
        leadership.onFetch(follower, fetch, log.logEndOffset, env.clock.monotonicMs())
      }
      waits.watch(led)
    }
    named = waits.report().map(({ brokerId }) => brokerId)
    waits.stop()
  })
  return named
}

test("a follower is not named for records that its leader cannot read", async () => {
  assert.deepEqual([await reportedWhileStuck(1000, [1, 2, 3]), await reportedWhileStuck(1000, [1, 2, 3], 0)], [[3], []])
})

test("a broker that is out is not named for ever because of a partition that cannot advance", async () => {
  assert.deepEqual([await reportedWhileStuck(2000, [1, 2]), await reportedWhileStuck(9000, [1, 2])], [[3], []])
})
