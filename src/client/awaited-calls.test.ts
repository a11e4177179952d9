import assert from "node:assert/strict"
import { test } from "node:test"
import { deferred } from "../core/env/waiting.js"
import { callAwaited, isInAwaitedCall } from "./awaited-calls.js"

test("a call is recognised before and after its awaits, and code that runs meanwhile is not", async () => {
  const { prepareStackTrace, stackTraceLimit } = Error
  const answers: boolean[] = []
  const released = deferred()
  const nested = async (depth: number): Promise<void> => {
    await released.promise
    if (depth > 0) await nested(depth - 1)
    else answers.push(isInAwaitedCall())
  }
  const called = callAwaited(async () => {
    answers.push(isInAwaitedCall())
    await nested(20)
  })
  answers.push(isInAwaitedCall())
  released.resolve()
  await called
  assert.deepEqual([...answers, isInAwaitedCall()], [true, false, true, false])
  assert.deepEqual([Error.prepareStackTrace, Error.stackTraceLimit], [prepareStackTrace, stackTraceLimit])
})
