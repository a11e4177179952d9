import assert from "node:assert/strict"
import { test } from "node:test"
import type { Admin } from "./admin.js"
import { locate } from "./positions.js"

test("a time is not located after a newer record that arrives during the search", async () => {
  // The record with offset 5 arrives when the search for the time has found none.
  let end = 5n
  const listOffsets = async ([query]: readonly { readonly at: unknown }[]) => {
    if (typeof query!.at === "object") {
      end = 6n
      return [{ offset: -1n }]
    }
    await Promise.resolve()
    return [{ offset: query!.at === "latest" ? end : 0n }]
  }
  const admin = { listOffsets, findOffsets: listOffsets } as unknown as Admin
  const [located] = await locate(admin, [{ topic: "t", partition: 0 }], { kind: "time", timestamp: 1000 })
  assert.equal(located!.offset, 5n)
})
