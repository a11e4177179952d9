import assert from "node:assert/strict"
import { readFileSync } from "node:fs"
import { test } from "node:test"
import type { GoldenCase, Shown } from "./cases.js"
import { type RunOptions, runCase } from "./run-case.js"

const cases: GoldenCase[] = JSON.parse(readFileSync("verify/golden/testdata/cases.json", "utf8"))

const out = (key: string, value: unknown, timestamp: number, start?: number, end?: number): Shown => ({
  topic: "out",
  key,
  value,
  timestamp,
  ...(start !== undefined && end !== undefined && { start, end }),
})

/** The right outputs, by the index of the input, where the case says that Java's are a defect. */
const corrections: Record<string, Record<number, Shown[]>> = {
  "cogroup-windowed-short-retention": { 3: [out("a", ">L1R2R4", 6, 0, 10)] },
  "window-emit-on-close-after-a-gap": { 2: [out("a", "1", 1, 0, 10), out("b", "2", 12, 10, 20)] },
  "sliding-sent-twice": { 2: [out("a", "3", 36, 26, 36)] },
  "session-late-short-retention": { 2: [out("a", "(|1)3", 10, 10, 10)] },
  "suppress-session-twice": { 1: [], 2: [], 3: [out("a", "(|1)3", 10, 10, 10), out("b", "2", 17, 17, 17)] },
  "suppress-sliding": {
    2: [out("a", 1, 20, 10, 20), out("a", 2, 24, 14, 24)],
    3: [out("a", 1, 24, 21, 31), out("b", 1, 36, 26, 36)],
  },
  "stream-outer-join-sent-late": { 5: [out("b", "null+R8", 8)], 6: [out("c", "L9+null", 9), out("d", "L12+null", 12)] },
  "stream-left-join-grace-late": { 1: [] },
  "table-self-join-delete": { 1: [out("a", null, 2)] },
}

/** Ottla's outputs where docs/reference/streams-java.md states another rule, although Java's answer is no defect. */
const statedDifferences: Record<string, Record<number, Shown[]>> = {
  // A record without a value adds nothing, and closes no window.
  "tumbling-null-key-and-value": { 3: [], 4: [], 5: [out("a", "134", 4, 0, 10)] },
}

/** Java drops a record of these cases that lacks a key. Ottla stops, and has the same answers if it is skipped. */
const withMissingKeys = [
  "aggregate",
  "cogroup",
  "fk-join-fans-out",
  "fk-join-null-keys",
  "group-by-repartitions",
  "repartition-null-key",
  "stream-global-left-join",
  "stream-to-table",
  "table-group-by-count",
  "table-join-cached",
  "table-join-stored",
  "table-left-join",
  "table-outer-join",
  "table-outer-join-stored",
  "table-source",
  "table-source-unstored",
  "tumbling-null-key-and-value",
]

const ways: Record<string, RunOptions> = {
  "has the answers of Kafka Streams": {},
  "has them with asynchronous functions": { isAsynchronous: true },
  "has them if it is restored from its changelogs after each input": { restarts: true },
}

for (const golden of cases)
  for (const [rule, way] of Object.entries(ways)) {
    const options = { ...way, skipsMissingKeys: withMissingKeys.includes(golden.name) }
    // Without a changelog there is nothing to restore, and schedules of the wall clock start again.
    if (options.restarts && golden.topology.some(({ logged, clock }) => logged === false || clock === "wall")) continue
    test(`the case ${golden.name} ${rule}`, async () => {
      const corrected = corrections[golden.name] ?? statedDifferences[golden.name]
      if (corrected === undefined) return assert.deepEqual(await runCase(golden, options), [])
      assert.ok(golden.quirk || golden.name in statedDifferences)
      const outputs = golden.outputs!.map((records, index) => corrected[index] ?? records)
      const differences = await runCase({ ...golden, outputs }, options)
      assert.deepEqual(
        differences.filter(({ part }) => part.startsWith("output") || part === "refused"),
        [],
      )
    })
  }

for (const name of withMissingKeys)
  test(`the case ${name} stops at a record that Kafka Streams drops`, async () => {
    const differences = await runCase(cases.find((golden) => golden.name === name)!)
    assert.deepEqual(differences[0]?.ottla, [{ error: "stopped" }])
  })
