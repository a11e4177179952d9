import assert from "node:assert/strict"
import fs from "node:fs"
import { syncBuiltinESMExports } from "node:module"
import { tmpdir } from "node:os"
import { test } from "node:test"
import { createNodeEnv } from "./index.js"

const skip = process.platform !== "linux" && "only Linux has two sizes of blocks"

test("the size of a disk is exact if it prefers transfers of 1 MiB, as a bind mount on a Mac does", {
  skip,
}, async (t) => {
  const { disk } = createNodeEnv()
  const { blocks, bavail, bsize } = fs.statfsSync(tmpdir())
  t.after(syncBuiltinESMExports)
  const stat = { blocks, bavail, bsize: 1 << 20, frsize: bsize }
  const mock = t.mock.method(fs, "statfs", (_: string, done: (error: null, stat: object) => void) => done(null, stat))
  syncBuiltinESMExports()
  assert.deepEqual(await disk.freeBytes(tmpdir()), { free: bavail * bsize, total: blocks * bsize })
  mock.mock.restore()
})
