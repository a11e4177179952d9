import assert from "node:assert/strict"
import { test } from "node:test"
import { SeededRandom } from "../sim/random.js"
import { type Assignment, type AssignorMember, type GroupAssignment, partitionsIn } from "./assignor.js"
import { assignSimple } from "./simple.js"

const range = (count: number): number[] => Array.from({ length: count }, (_, index) => index)
const member = (memberId: string, topicIds: string[], before?: GroupAssignment): AssignorMember => ({
  memberId,
  instanceId: null,
  rackId: null,
  topicIds,
  target: before?.get(memberId) ?? new Map(),
})
const membersOf = (result: GroupAssignment, topicId: string, partition: number): number =>
  [...result.values()].filter((assignment) => assignment.get(topicId)?.includes(partition)).length

test("after any change all partitions have equally many members, and members differ by one partition at most", () => {
  const random = new SeededRandom("simple")
  let result: GroupAssignment = new Map()
  for (let round = 0; round < 2000; round++) {
    const partitions: Assignment = new Map([
      ["a", range(1 + random.int(6))],
      ["b", range(1 + random.int(4))],
    ])
    const share = 1 + random.int(10)
    const ids = range(30).filter((id) => id === 0 || random.int(10) < share)
    const members = (before: GroupAssignment) => ids.map((id) => member(`m${id}`, ["a", "b"], before))
    result = assignSimple(members(result), partitions)
    const sharing = Math.ceil(ids.length / partitionsIn(partitions))
    for (const [topicId, indexes] of partitions)
      for (const partition of indexes) assert.equal(membersOf(result, topicId, partition), sharing)
    const sizes = [...result.values()].map(partitionsIn)
    assert.equal(
      sizes.reduce((sum, size) => sum + size),
      sharing * partitionsIn(partitions),
    )
    assert.ok(Math.min(...sizes) >= 1 && Math.max(...sizes) - Math.min(...sizes) <= 1, String(sizes))
    assert.deepEqual(assignSimple(members(result).reverse(), partitions), result)
  }
})

test("a new member receives only what the balance needs", () => {
  const partitions = new Map([["a", range(7)]])
  const assign = (ids: string[], before?: GroupAssignment) =>
    assignSimple(
      ids.map((id) => member(id, ["a"], before)),
      partitions,
    )
  const two = assign(["y", "z"])
  const three = assign(["x", "y", "z"], two)
  assert.equal(three.get("x")!.get("a")!.length, 2)
  for (const id of ["y", "z"])
    assert.ok(
      three
        .get(id)!
        .get("a")!
        .every((partition) => two.get(id)!.get("a")!.includes(partition)),
    )
})

test("with different subscriptions every subscriber of a topic receives a part of it, and nothing else", () => {
  const partitions = new Map([
    ["a", [0]],
    ["b", [0, 1, 2, 3]],
    ["c", [0]],
  ])
  const result = assignSimple([member("x", ["a"]), member("y", ["a", "b"]), member("z", ["b", "gone"])], partitions)
  assert.deepEqual(
    [...result].map(([id, assignment]) => [id, Object.fromEntries(assignment)]),
    [
      ["x", { a: [0] }],
      ["y", { a: [0], b: [2, 3] }],
      ["z", { b: [0, 1] }],
    ],
  )
})
