import assert from "node:assert/strict"
import { spawn } from "node:child_process"
import { once } from "node:events"
import { closeSync, linkSync, mkdtempSync, openSync, rmSync, symlinkSync, unlinkSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { test } from "node:test"
import { NodeDisk } from "./disk.js"
import { NodeFile } from "./file.js"
import { loadNative } from "./native.js"

const native = loadNative()

test("a descriptor is the only reference when the file has no link, and no reader in any process", {
  skip: native === undefined,
}, async (t) => {
  const root = mkdtempSync(join(tmpdir(), "ottla-shrink-"))
  t.after(() => rmSync(root, { recursive: true, force: true }))
  const [path, link, disk] = [join(root, "f"), join(root, "link"), new NodeDisk(native)]
  writeFileSync(path, "records")
  assert.equal(await new NodeDisk(undefined).openToShrink(path), undefined)
  // The temporary folder may be on a file system whose files are freed at once.
  const file = (await disk.openToShrink(path)) ?? new NodeFile(path, openSync(path, "r+"), native)
  t.after(() => file.close())
  symlinkSync(root, join(root, "folder"))
  assert.equal(await disk.openToShrink(join(root, "folder", "f")), undefined)

  linkSync(path, link)
  unlinkSync(path)
  assert.equal(await file.isOnlyReference(), false, "another link")
  const reader = openSync(link, "r")
  unlinkSync(link)
  assert.equal(await file.isOnlyReference(), false, "a reader in this process")
  const child = spawn("cat", { stdio: ["pipe", "ignore", "ignore", reader] })
  t.after(() => void child.kill())
  closeSync(reader)
  assert.equal(await file.isOnlyReference(), false, "a reader in another process")
  child.stdin!.end()
  await once(child, "exit")
  assert.equal(await file.isOnlyReference(), true)
})
