import assert from "node:assert/strict"
import { test } from "node:test"
import { LoadingCache } from "./loading-cache.js"

test("a full cache drops its oldest value", async () => {
  const cache = new LoadingCache<number, object>(2)
  const get = (key: number) => cache.get(key, async () => ({ key }))
  for (const key of [1, 2, 3]) await get(key)
  assert.deepEqual(
    [3, 2, 1].map((key) => get(key) instanceof Promise),
    [false, false, true],
  )
})
