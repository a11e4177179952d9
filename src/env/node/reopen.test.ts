import assert from "node:assert/strict"
import { mkdtempSync, openSync, readdirSync, readFileSync, readlinkSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { after, test } from "node:test"
import { setTimeout as pause } from "node:timers/promises"
import { NodeFile } from "./file.js"
import { keptDescriptorsMax } from "./reopen.js"

const options = { skip: process.platform !== "linux" }
const folder = mkdtempSync(join(tmpdir(), "ottla-reopen-"))
after(() => rmSync(folder, { recursive: true }))

const open = (name: string) => new NodeFile(join(folder, name), openSync(join(folder, name), "w+"))

const descriptors = () =>
  readdirSync("/proc/self/fd").filter((fd) => {
    try {
      return readlinkSync(`/proc/self/fd/${fd}`).includes(folder)
    } catch {
      // The descriptor of the listing itself.
      return false
    }
  }).length

test("a closed file has no descriptor, also if it was closed during synced writes", options, async () => {
  for (const closesEarly of [false, true]) {
    const file = open("closed")
    await file.writeAndSync([Buffer.from("a")], 0)
    const writes = Promise.all([file.writeAndSync([Buffer.from("b")], 1), file.writeAndSync([Buffer.from("c")], 2)])
    if (!closesEarly) await writes
    await Promise.all([file.close(), writes])
    assert.deepEqual([descriptors(), readFileSync(file.path, "utf8")], [0, "abc"])
  }
})

test("synced writes leave only a few additional descriptors open, and none for long", options, async () => {
  const files = Array.from({ length: 3 * keptDescriptorsMax }, (_, index) => open(String(index)))
  for (const position of [0, 1])
    await Promise.all(files.map((file, index) => file.writeAndSync([Buffer.of(index)], position)))
  assert.ok(descriptors() <= files.length + keptDescriptorsMax)
  for (let look = 0; look < 500 && descriptors() > files.length; look++) await pause(20)
  assert.equal(descriptors(), files.length)
  for (const [index, file] of files.entries()) assert.deepEqual([...readFileSync(file.path)], [index, index])
  await Promise.all(files.map((file) => file.close()))
})
