import assert from "node:assert/strict"
import { test } from "node:test"
import { configureTopics, type InternalTopic, type SubtopologyTopics } from "./streams-topology.js"

const internal = (name: string, partitions = 0): InternalTopic => ({
  name,
  partitions,
  replicationFactor: 0,
  configs: {},
})

function configured(topics: Record<string, number>, ...parts: Partial<SubtopologyTopics>[]) {
  const subtopologies = parts.map((part, index) => ({
    id: String(index),
    sourceTopics: [],
    repartitionSourceTopics: [],
    repartitionSinkTopics: [],
    changelogTopics: [],
    copartitionGroups: [],
    ...part,
  }))
  const result = configureTopics(subtopologies, (name) => topics[name])
  if ("detail" in result) return `${result.status}: ${result.detail}`
  const missing = result.missing.map(({ name, partitions }) => ` ${name}=${partitions}`).join("")
  return `${result.status} ${[...result.taskCounts.values()].join()}${missing}`
}

const reads = (...names: string[]) => ({ repartitionSourceTopics: names.map((name) => internal(name)) })

test("internal topics get the partitions of the largest topic before them, in any order of the subtopologies", () => {
  const parts = [
    { ...reads("r2"), changelogTopics: [internal("c")] },
    { ...reads("r1"), repartitionSinkTopics: ["r2"] },
    { sourceTopics: ["a", "b"], repartitionSinkTopics: ["r1"] },
  ]
  assert.equal(configured({ a: 2, b: 5 }, ...parts), "missingInternalTopics 5,5,5 r2=5 r1=5 c=5")
  assert.equal(configured({ a: 2, b: 5, r1: 5, r2: 5, c: 5 }, ...parts), "ready 5,5,5")
  assert.equal(
    configured({ a: 2, b: 5, c: 4 }, ...parts),
    "incorrectlyPartitioned: Existing topic c has different number of partitions: expected 5, found 4",
  )
})

test("missing source topics are named, but not all of them", () => {
  assert.equal(
    configured({ c: 1 }, { sourceTopics: ["f", "e", "d", "c", "b", "a"] }),
    "missingSourceTopics: Source topics a, b, d and 2 additional topics are missing.",
  )
})

test("a repartition topic follows the topics that it is joined with, unless its number is fixed", () => {
  const writer = { sourceTopics: ["a"], repartitionSinkTopics: ["r"] }
  const join = (fixed: number) => ({
    sourceTopics: ["b"],
    repartitionSourceTopics: [internal("r", fixed)],
    copartitionGroups: [["b", "r"]],
  })
  assert.equal(configured({ a: 8, b: 3 }, writer, join(0)), "missingInternalTopics 8,3 r=3")
  assert.match(configured({ a: 8, b: 3 }, writer, join(4)), /\[4\] of repartition topic \[r\] doesn't match .* \[3\]/)
  const other = { sourceTopics: ["b"], repartitionSinkTopics: ["s"] }
  const both = { ...reads("r", "s"), copartitionGroups: [["r", "s"]] }
  assert.equal(configured({ a: 8, b: 3 }, writer, other, both), "missingInternalTopics 8,3,8 r=8 s=8")
})

test("source topics that are joined need the same number of partitions", () => {
  assert.equal(
    configured({ a: 2, b: 3 }, { sourceTopics: ["b", "a"], copartitionGroups: [["b", "a"]] }),
    "incorrectlyPartitioned: Following topics do not have the same number of partitions: [{a=2, b=3}]",
  )
})

test("a repartition topic needs a writer with a known input", () => {
  assert.throws(() => configured({}, { ...reads("r"), repartitionSinkTopics: ["r"] }), /loops in the topology/)
  assert.throws(() => configured({ a: 1 }, { sourceTopics: ["a"], ...reads("r") }), /never used as a sink/)
})
