import assert from "node:assert/strict"
import { test } from "node:test"
import { SeededRandom } from "../../src/core/sim/random.js"
import { faultKinds } from "./failure-rates.js"
import { racks } from "./size.js"
import { drawFaults, type Fault, outageOfChanges, outageOfOverlaps, type YearNode } from "./year.js"

const nodesOf = (role: YearNode["role"], firstId: number, length: number): YearNode[] =>
  Array.from({ length }, (_, index) => ({ id: firstId + index, role, rack: index % racks }))
const brokers = nodesOf("broker", 0, 10)
const controllers = nodesOf("controller", 100, racks)
const placement = [
  [0, 1, 2],
  [0, 1, 3],
  [1, 2, 3],
]

const away = (node: YearNode | undefined, fromMs: number, untilMs: number): Fault => ({
  kind: faultKinds[0]!,
  absences: [{ node: node!, fromMs, untilMs }],
})

test("a partition cannot be written while two of its replicas are away", () => {
  const faults = [away(brokers[0], 0, 100), away(brokers[1], 70, 200), away(brokers[9], 0, 200)]
  assert.deepEqual(outageOfOverlaps(faults, placement), { partitionMs: 2 * 30, anyMs: 30 })
})

test("two faults of one broker take only one replica, until both have ended", () => {
  const faults = [away(brokers[0], 0, 100), away(brokers[0], 50, 200), away(brokers[2], 190, 300)]
  assert.deepEqual(outageOfOverlaps(faults, placement), { partitionMs: 10, anyMs: 10 })
})

test("without a majority of controllers no partition counts as writable", () => {
  const faults = [away(controllers[0], 0, 100), away(controllers[1], 0, 100), away(controllers[2], 90, 200)]
  assert.deepEqual(outageOfOverlaps(faults, placement), { partitionMs: 3 * 10, anyMs: 10 })
})

test("each fault costs the outage of its scenario, and a controller has its own", () => {
  const faults = [away(brokers[0], 0, 1), away(brokers[1], 5, 6), away(controllers[0], 9, 10)]
  const outage = outageOfChanges(faults, (name) => ({ partitionMs: name === "controller" ? 1 : 100, anyMs: 2 }))
  assert.deepEqual(outage, { partitionMs: 201, anyMs: 6 })
})

test("over many years, each kind of fault occurs at its rate", () => {
  const nodes = [...brokers, ...controllers]
  const random = new SeededRandom("years")
  const years = 1000
  const faults = Array.from({ length: years }, () => drawFaults(random, nodes).map(({ kind }) => kind)).flat()
  for (const kind of faultKinds) {
    const expected = years * kind.perYear * { node: nodes.length, rack: racks, cluster: 1 }[kind.hits]
    const drawn = faults.filter((each) => each === kind).length
    assert.ok(Math.abs(drawn - expected) < 5 * Math.sqrt(expected), `${kind.what}: ${drawn} instead of ${expected}`)
  }
})
