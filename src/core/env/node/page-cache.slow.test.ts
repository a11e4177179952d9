import assert from "node:assert/strict"
import { spawnSync } from "node:child_process"
import { randomBytes } from "node:crypto"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { test } from "node:test"
import { NodeDisk } from "./disk.js"
import type { NodeFile } from "./file.js"
import { receivedOf } from "./fixtures/received.js"
import { errorNumbers, loadNative, type Native } from "./native.js"

const native = loadNative()!
const bytes = randomBytes(6_000_001)
const isCached = (file: NodeFile, position: number) =>
  native.readCached(file.fd, Buffer.alloc(1), 0, 1, position) !== -errorNumbers.EAGAIN

test("a second copy of the module has the native calls too", { skip: native === undefined }, async () => {
  const second = await import(`${new URL("./native.js", import.meta.url).href}?second`)
  assert.notEqual(second.loadNative(), undefined)
})

test("the event loop does not wait for the disk to send a region", { skip: native === undefined }, async (t) => {
  const root = mkdtempSync(join(tmpdir(), "ottla-page-cache-"))
  const file = (await new NodeDisk(native).open(join(root, "f"), { create: true })) as NodeFile
  t.after(() => file.close().then(() => rmSync(root, { recursive: true })))
  await file.writeAndSync([bytes], 0)
  let sentFromDisk: number[] = []
  let calls = 0
  const sendfile: Native["sendfile"] = (socketFd, fileFd, position, count) => {
    calls++
    if (!isCached(file, position + (count >> 2))) sentFromDisk.push(position)
    return native.sendfile(socketFd, fileFd, position, count)
  }
  // The kernel loads and frees pages between the look at one of them and the send. A missing load fails each attempt.
  for (let attempt = 0; attempt === 0 || (attempt < 3 && sentFromDisk.length > 0); attempt++) {
    spawnSync("dd", [`if=${file.path}`, "iflag=nocache", "count=0"])
    if (isCached(file, bytes.length - 1)) return t.skip("the file cannot be removed from the page cache")
    sentFromDisk = []
    const received = await receivedOf([[{ file, position: 0, length: bytes.length }]], { ...native, sendfile })
    assert.ok(received.equals(bytes))
  }
  assert.ok(calls > 0)
  assert.deepEqual(sentFromDisk, [])
})

test("any number of loads can wait, and a garbage collection meanwhile damages no memory", {
  skip: native === undefined,
}, () => {
  const program = `import { pbkdf2 } from "node:crypto"
    import { openSync } from "node:fs"
    const native = (await import(${JSON.stringify(new URL("./native.js", import.meta.url).href)})).loadNative()
    const fd = openSync(process.execPath)
    // The only thread is busy, so the loads start after the collection.
    pbkdf2("a", "b", 200_000, 32, "sha512", () => {})
    const loads = Array.from({ length: 1000 }, () => new Promise((done) => native.load(fd, 0, 4096, done)))
    for (let round = 0; round < 3; round++) await new Promise((done) => setImmediate(done, gc()))
    const others = Array.from({ length: 5000 }, () => Buffer.allocUnsafeSlow(8).fill(0))
    await Promise.all(loads)
    process.stdout.write(String(others.filter((other) => other.some(Boolean)).length))`
  const { stdout, stderr } = spawnSync(process.execPath, ["--expose-gc", "--input-type=module", "-e", program], {
    encoding: "utf8",
    env: { UV_THREADPOOL_SIZE: "1" },
  })
  assert.equal(stdout, "0", stderr)
})
