import assert from "node:assert/strict"
import { test } from "node:test"
import { DiskError } from "../env.js"
import { syncFolder } from "./folder-sync.js"

async function callsWith(errors: Record<string, string>): Promise<string> {
  const calls: string[] = []
  const call = async (name: string): Promise<void> => {
    calls.push(name)
    if (errors[name]) throw new DiskError(errors[name], name, "/d")
  }
  await syncFolder(() => call("open").then(() => ({ sync: () => call("sync"), close: () => call("close") })))
  return calls.join()
}

test("Windows syncs a folder where it can, and reports a failed disk", async () => {
  assert.equal(await callsWith({}), "open,sync,close")
  assert.equal(await callsWith({ open: "EPERM" }), "open")
  assert.equal(await callsWith({ sync: "EISDIR" }), "open,sync,close")
  await assert.rejects(callsWith({ sync: "EIO" }), { code: "EIO" })
})
