import assert from "node:assert/strict"
import { before, test } from "node:test"
import { isLong } from "../harness/series.js"
import { drawYears } from "./availability.js"
import { measureController } from "./controller-alone.js"
import { heirsOf, leaderlessMs, reportText } from "./report.js"
import { type Figures, type RunResult, runLargeCluster } from "./run.js"
import { type ScenarioName, scenarioNames } from "./scenarios.js"
import type { Size } from "./size.js"

const leaderlessMsMax = 1000
const availabilityMin = 0.9999
const size: Size = {
  brokers: 10,
  topics: 16,
  clients: 80,
  movedPartitions: 12,
  newTopicPartitions: 20,
  restartedBrokers: 10,
}
/** The default of `ottla.broker.unreachable.timeout.ms`, less one interval between heartbeats. */
const silenceMsMin = 400

let result: RunResult
const of = (name: ScenarioName): Figures => result.scenarios.get(name)!

before(async () => {
  result = await runLargeCluster({ size, seed: 1, scenarios: scenarioNames })
})

test("no record that was acknowledged or read is lost in any scenario", () => {
  assert.ok(result.acknowledged > result.placement.length && result.read > result.placement.length)
  assert.equal(result.lost, 0)
})

test("the partitions of a killed broker can be written within a second, on all brokers of the other racks", () => {
  assert.equal(of("killed").takeovers.length, 16)
  assert.ok(leaderlessMs(of("killed"))! < leaderlessMsMax)
  assert.ok(of("killed").waits.longestMs < leaderlessMsMax)
  assert.equal(heirsOf(of("killed")).length, 8)
})

test("the leaderships of a silent broker move within a second, and clients soon find them", () => {
  const { waits } = of("silent")
  assert.ok(leaderlessMs(of("silent"))! >= silenceMsMin && leaderlessMs(of("silent"))! < leaderlessMsMax)
  assert.ok(waits.longestMs >= leaderlessMs(of("silent"))! - 1 && waits.longestMs < 2 * leaderlessMsMax)
})

test("planned changes and the loss of the active controller leave no partition without a leader", () => {
  for (const name of ["restart", "move", "controller"] as const) {
    assert.deepEqual(of(name).takeovers, [], name)
    assert.ok(of(name).waits.longestMs < leaderlessMsMax, name)
  }
  assert.equal(of("restart").waits.probedMs.size, result.placement.length)
})

test("the load of the controller and the metadata responses are counted", () => {
  const { load, metadataRecords } = of("killed")
  assert.ok(metadataRecords > 0 && load.controllerRequests > 0 && load.controllerSentBytes > 0)
  assert.ok(load.decisionsCpuMs > 0 && load.decisionsCpuMs < load.controllerCpuMs)
  assert.ok(load.metadataResponses > 0 && load.metadataBytesMost < result.allTopicsBytes)
  assert.equal(of("quiet").load.decisionsCpuMs, 0)
})

test("the report has the moved leaderships and the lost records", () => {
  const text = reportText([result], 1, "")
  assert.match(text, /broker killed: 16 leaderships move in [\d.]+ ms/)
  assert.match(text, /broker silent: \d+ leaderships/)
  assert.match(reportText([{ ...result, lost: 1 }], 1, ""), /records lost: 1 of/)
  assert.doesNotMatch(text, /NaN|undefined|Infinity/)
})

test("the availability falls if faults take longer", () => {
  const { waits } = of("killed")
  const probedMs = new Map([...waits.probedMs.keys()].map((name) => [name, 3_600_000]))
  const scenarios = new Map(result.scenarios).set("killed", { ...of("killed"), waits: { ...waits, probedMs } })
  const [usual] = drawYears(result, 1, 1)
  const [slow] = drawYears({ ...result, scenarios }, 1, 1)
  assert.ok(slow!.ofPartition < Math.min(availabilityMin, usual!.ofPartition))
})

test("a rolling restart of some brokers counts for all of them in the year", () => {
  const [ofAll] = drawYears(result, 1, 1)
  const [ofHalf] = drawYears({ ...result, size: { ...size, restartedBrokers: 5 } }, 1, 1)
  assert.ok(ofHalf!.changesSeconds > ofAll!.changesSeconds)
})

if (isLong)
  test("the controller alone writes as many records for each broker in a larger cluster", async () => {
    const [small, large] = [await measureController(10), await measureController(30)]
    for (const [index, { records }] of small.entries())
      assert.ok(
        records > 0 && Math.abs(large[index]!.records / records - 3) < 0.2,
        `${records}, ${large[index]!.records}`,
      )
    assert.match(reportText([result], 1, "", new Map([[10, small]])), /\| rolling restart \| [\d,]+ x [\d.,]+ µs \|/)
  })
