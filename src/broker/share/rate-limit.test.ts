import assert from "node:assert/strict"
import { test } from "node:test"
import { RateLimit } from "./rate-limit.js"

test("a start that is given back makes room only within its own span", () => {
  const [limit, rate] = [new RateLimit(Number.NEGATIVE_INFINITY), { jobs: 2, perMs: 1000 }]
  const send = (nowMs: number) => {
    limit.acquired(2)
    return limit.sent(2, nowMs)
  }
  const early = send(0)
  limit.giveBack(early, 1)
  assert.deepEqual([limit.roomAt(1, rate).room, limit.roomAt(2000, rate).room], [1, 2])
  send(2000)
  limit.giveBack(early, 1)
  assert.equal(limit.roomAt(2001, rate).room, 0)
})
