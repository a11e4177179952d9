import assert from "node:assert/strict"
import { test } from "node:test"
import { byTier, isLong } from "../../../verify/harness/series.js"
import { createTopics } from "../../core/protocol/messages/create-topics.js"
import { gap, isWhole, otherThan, quorum, settings, states, underLoad, victim } from "./fixtures/loaded-cluster.js"
import { warmUpMs } from "./load-grace.js"

/** The victim alternates between the active controller and another node. */
const rounds = byTier(2, 4)
const lossyMinutes = byTier(3, 10)

const summary = (all: readonly number[]): string => {
  const sorted = [...all].sort((a, b) => a - b)
  const at = (part: number) => sorted[Math.min(sorted.length - 1, Math.floor(sorted.length * part))]!.toFixed(0)
  return `${sorted.length} times: median ${at(0.5)} ms, p99 ${at(0.99)} ms, at most ${sorted.at(-1)!.toFixed(0)} ms without an acknowledgement`
}

test("a killed node is noticed at once, whatever it led", async (context) => {
  const all: number[] = []
  for (const seed of byTier([1], [1, 2])) {
    await underLoad(seed, async (t, pulses) => {
      for (let round = 0; round < rounds; round++) {
        const id = await victim(t, round)
        all.push(await gap(t, pulses, () => t.crash(id), 1500))
        await t.start(id, settings(t))
        await t.until("all are in sync", isWhole(t, id))
        await t.passTime(500)
      }
    })
  }
  context.diagnostic(summary(all))
  assert.ok(Math.max(...all) <= 1000, summary(all))
})

test("a silent node is noticed within two seconds", async (context) => {
  const all: number[] = []
  for (const seed of byTier([1], [1, 2])) {
    await underLoad(seed, async (t, pulses) => {
      for (let round = 0; round < rounds; round++) {
        const id = await victim(t, round)
        all.push(await gap(t, pulses, () => t.of(id).machine.pause(5000), 5000))
        await t.passTime(2000)
        await t.until("all are in sync", isWhole(t, id))
      }
    })
  }
  context.diagnostic(summary(all))
  // After the fencing, a producer can wait for the silent node twice more: for its record, and for metadata.
  assert.ok(Math.max(...all) <= 3200, summary(all))
})

if (isLong)
  test("a hanging disk of a leader or the controller delays producers for three seconds at most", async (context) => {
    const all: number[] = []
    for (const seed of byTier([1], [1, 2])) {
      await underLoad(seed, async (t, pulses) => {
        for (let round = 0; round < rounds; round++) {
          const id = await victim(t, round)
          const other = otherThan(id)
          all.push(await gap(t, pulses, () => t.of(id).machine.disk.hang(6_000), 5_000))
          const now = await states(t, other)
          assert.ok(now.every(({ leaderId, isrNodes }) => leaderId !== id && !isrNodes.includes(id)))
          assert.notEqual((await quorum(t, other)).leaderId, id)
          await t.passTime(1_500)
          await t.until("it is in sync again", isWhole(t, other))
        }
      })
    }
    context.diagnostic(summary(all))
    assert.ok(Math.max(...all) <= 3000, summary(all))
  })

if (isLong)
  test("a broker whose disk becomes 100 ms slower loses its leaderships and that of the quorum", async () => {
    await underLoad(1, async (t, pulses) => {
      await t.passTime(warmUpMs)
      const id = (await quorum(t)).leaderId
      const other = otherThan(id)
      const { options } = t.of(id).machine.disk
      options.syncLatencyNs = { least: options.syncLatencyNs.least + 100e6, spread: options.syncLatencyNs.spread }
      const fromMs = t.world.nowMs
      // If the slow broker is the controller, it may resign first. The next one watches the waits for some seconds.
      await t.until(
        "others lead",
        async () => ((await states(t, other)).every(({ leaderId }) => leaderId !== id) ? true : undefined),
        9000,
      )
      assert.ok(pulses.every((pulse) => pulse.longestGapMs(fromMs) < 1000))
      // The metadata log is written only when there are decisions.
      for (let number = 0; number < 8 && (await quorum(t, other)).leaderId === id; number++) {
        const topic = { name: `u${number}`, numPartitions: 1, replicationFactor: 3, assignments: [], configs: [] }
        await t.ask(other, createTopics, { topics: [topic], timeoutMs: 5000, validateOnly: false })
        await t.passTime(500)
      }
      assert.notEqual((await quorum(t, other)).leaderId, id)
    })
  })

test("a leader whose event loop was blocked for longer than clients wait loses its leaderships", async () => {
  await underLoad(1, async (t, pulses) => {
    const id = otherThan((await quorum(t)).leaderId)
    const led = pulses.filter(({ leaderId }) => leaderId === id)
    assert.ok(led.length > 0)
    const fromMs = t.world.nowMs
    t.of(id).machine.pause(2400)
    await t.passTime(4000)
    const other = otherThan(id)
    assert.ok((await states(t, other)).every(({ leaderId }) => leaderId !== id))
    for (const pulse of pulses) assert.ok(pulse.longestGapMs(fromMs) < 3500)
  })
})

if (isLong)
  test(`a delay of 100 ms with 2 % packet loss ends no session and no term in ${lossyMinutes} minutes`, async () => {
    // Several losses in a row can make a commit wait for 0.6 s, and then the rule for slow brokers moves leaderships.
    const withoutProbation = { "ottla.broker.probation.enable": "false" }
    const story: Parameters<typeof underLoad>[1] = async (t, pulses) => {
      const network = t.world.network.options
      network.latencyNs = { least: 50e6, spread: 100e6 }
      network.stallChance = 0.02
      network.stallNsMax = 400e6
      for (const pulse of pulses) pulse.patienceMs = 10_000
      const [leaders, elected] = [await states(t, 1), await quorum(t)]
      for (let minute = 0; minute < lossyMinutes; minute++) {
        await t.passTime(60_000)
        assert.deepEqual(await states(t, 1), leaders)
        assert.deepEqual(await quorum(t), elected)
      }
      assert.ok(pulses.every(({ count }) => count > 50 * lossyMinutes))
    }
    await underLoad(1, story, withoutProbation)
  })
