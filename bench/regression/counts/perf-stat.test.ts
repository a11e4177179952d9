import assert from "node:assert/strict"
import { test } from "node:test"
import { parsePerfStat } from "./perf-stat.js"

test("an event that the machine does not support has no count", () => {
  const output = "29,,raw_syscalls:sys_enter,612,100.00,,\n<not supported>,,instructions,0,100.00,,\n"
  assert.deepEqual(parsePerfStat(output), { "system calls": 29 })
})

test("the instructions of different kinds of cores are added", () => {
  const output = "700,,cpu_core/instructions/,612,100.00,,\n50,,cpu_atom/instructions/,612,100.00,,\n"
  assert.deepEqual(parsePerfStat(output), { instructions: 750 })
})

test("a process that has only slept has the count 0", () => {
  assert.deepEqual(parsePerfStat("<not counted>,,raw_syscalls:sys_enter,0,100.00,,\n"), { "system calls": 0 })
})
