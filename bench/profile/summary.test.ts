import assert from "node:assert/strict"
import { test } from "node:test"
import { RowProfile } from "./stacks.js"
import { summary } from "./summary.js"

function summaryOf(name: string, bytes: number): string {
  const profile = new RowProfile()
  profile.add({ frames: [{ name, kind: "native" }], isMainThread: true, seconds: 2 })
  return summary(profile, { seconds: 4, bytes, brokerSeconds: 4, runningSeconds: 2, runnableSeconds: 0 })
}

test("a long name of a function is shortened, and its category stays", () => {
  assert.match(summaryOf(`v8::internal::Scavenger::${"x".repeat(200)}`, 0), /::x{1,70}\.\.\. \(garbage collection\)\n/)
})

test("only a row that counts bytes has a column per GB", () => {
  assert.match(summaryOf("write", 4e9), /CPU-s\/GB.*100\.0 % +0\.500 {2}all/s)
  assert.doesNotMatch(summaryOf("write", 0), /GB/)
})
