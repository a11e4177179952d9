import assert from "node:assert/strict"
import { test } from "node:test"
import { messageOf } from "./messages.js"
import { partitionsByTopic } from "./topic-partitions.js"

/** Valid names of topics and headers that every JavaScript object inherits. */
const names = ["constructor", "toString", "__proto__"]

test("headers may have names that objects inherit", () => {
  const record = { topic: "t", partition: 0, offset: 0n, timestamp: 0, key: null, value: null }
  const headers = [...names, "constructor"].map((key) => ({ key, value: Buffer.from("x") }))
  const message = messageOf({ ...record, headers })
  assert.equal(Object.getPrototypeOf(message.headers), Object.prototype)
  assert.deepEqual(Object.entries(message.headers), [
    ["constructor", [Buffer.from("x"), Buffer.from("x")]],
    ["toString", Buffer.from("x")],
    ["__proto__", Buffer.from("x")],
  ])
})

test("topics may have names that objects inherit", () => {
  const found = partitionsByTopic([0, 1].flatMap((partition) => names.map((topic) => ({ topic, partition }))))
  assert.equal(Object.getPrototypeOf(found), Object.prototype)
  assert.deepEqual(
    Object.entries(found),
    names.map((name) => [name, [0, 1]]),
  )
})
