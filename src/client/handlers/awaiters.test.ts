import assert from "node:assert/strict"
import { test } from "node:test"
import { awaiterNames, Mark } from "./awaiters.js"

test("a mark is among the awaiters only of the calls that its own result waits for", async () => {
  const { prepareStackTrace, stackTraceLimit } = Error
  const [own, other] = [new Mark(), new Mark()]
  const found: Record<string, boolean[]> = {}
  const look = async (name: string, depth = 0): Promise<void> => {
    await undefined
    if (depth > 0) await look(name, depth - 1)
    else found[name] = [own, other].map((mark) => awaiterNames().has(mark.name))
  }
  const handler = async () => {
    void look("not awaited")
    await look("nested", 20)
  }
  await own.wait(handler(), () => {})
  assert.deepEqual(found, { "not awaited": [false, false], nested: [true, false] })
  assert.deepEqual([Error.prepareStackTrace, Error.stackTraceLimit], [prepareStackTrace, stackTraceLimit])
})
