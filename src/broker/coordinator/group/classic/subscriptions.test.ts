import assert from "node:assert/strict"
import { test } from "node:test"
import { payloadElementsMax, subscribedTopics, subscriptionBytesMax } from "./subscriptions.js"

/** A subscription of version 0 to this number of topics with empty names. */
function subscriptionTo(count: number): Buffer {
  const bytes = Buffer.alloc(6 + 2 * count + 4)
  bytes.writeInt32BE(count, 2)
  bytes.writeInt32BE(-1, 6 + 2 * count)
  return bytes
}

test("the subscribed topics are unknown if a subscription cannot be decoded", () => {
  assert.deepEqual(subscribedTopics([subscriptionTo(1)]), new Set([""]))
  assert.equal(subscribedTopics([subscriptionTo(1), Buffer.from([0, 0, 0])]), undefined)
})

test("the subscribed topics are unknown if a subscription has more topics than the limit", () => {
  assert.notEqual(subscribedTopics([subscriptionTo(payloadElementsMax)]), undefined)
  assert.equal(subscribedTopics([subscriptionTo(payloadElementsMax + 1)]), undefined)
})

test("the subscribed topics are unknown if the subscriptions together are larger than the limit", () => {
  const each = subscriptionTo(50_000)
  const few = Math.floor(subscriptionBytesMax / each.length)
  assert.notEqual(subscribedTopics(Array.from({ length: few }, () => each)), undefined)
  assert.equal(subscribedTopics(Array.from({ length: few + 1 }, () => each)), undefined)
})
