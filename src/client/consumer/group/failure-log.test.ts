import assert from "node:assert/strict"
import { test } from "node:test"
import type { Env } from "../../../core/env/env.js"
import { FailedRecords } from "./failed-records.js"

function scene() {
  const time = { nowMs: 0 }
  const warnings: Record<string, unknown>[] = []
  const env = {
    clock: { monotonicMs: () => time.nowMs },
    log: { log: (level: string, _: string, fields: never) => level === "warn" && warnings.push(fields) },
  } as unknown as Env
  const failures = new FailedRecords({ env, groupId: "g", topics: ["t"], producer: () => assert.fail() }, {})
  const fail = (error: unknown, line = "failed") =>
    failures.warn(line, { topic: "t", partition: 2, offset: 7n }, error, {})
  return { time, warnings, fail }
}

const fetchError = (why: string): Error =>
  new TypeError("fetch failed", { cause: new AggregateError([new Error(why)]) })

test("the first warning has the place, the causes and the stack", () => {
  const { warnings, fail } = scene()
  fail(fetchError("ECONNREFUSED"))
  const { partition, offset, error, cause, stack } = warnings[0]!
  assert.deepEqual([partition, offset, error], [2, 7, "TypeError: fetch failed"])
  assert.match(String(cause), /ECONNREFUSED/)
  assert.match(String(stack), /at fetchError/)
})

test("a repeated failure is counted in the next warning, and one with another cause is logged at once", () => {
  const { time, warnings, fail } = scene()
  for (const why of ["ECONNREFUSED", "ECONNREFUSED", "ECONNREFUSED", "ENOTFOUND"]) fail(fetchError(why))
  time.nowMs += 1_000
  fail(fetchError("ECONNREFUSED"))
  assert.deepEqual(
    warnings.map(({ omitted }) => omitted),
    [undefined, 2, undefined],
  )
})

test("many messages from one place in the code hide no other failure, and the log is bounded", () => {
  const { warnings, fail } = scene()
  for (let id = 0; id < 100; id++) fail(new Error(`order ${id} is unknown`))
  fail(new Error("the disk is full"))
  assert.deepEqual([warnings.length, warnings.at(-1)!.error], [4, "Error: the disk is full"])
  for (let id = 0; id < 100; id++) fail(Object.assign(new Error(), { name: `Error${id}` }))
  assert.equal(warnings.length, 10)
  fail("the last one", "the run ends")
  assert.equal(warnings.at(-1)!.error, "the last one")
})
