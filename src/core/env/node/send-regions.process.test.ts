import assert from "node:assert/strict"
import { mkdtempSync, rmSync } from "node:fs"
import { constants, tmpdir } from "node:os"
import { join } from "node:path"
import { after, test } from "node:test"
import { isFileRegion, type Payload } from "../env.js"
import { NodeDisk } from "./disk.js"
import type { NodeFile } from "./file.js"
import { receivedOf } from "./fixtures/received.js"
import { cachedReadBytesMax, errorNumbers, loadNative } from "./native.js"

const native = loadNative()!
const options = { skip: native === undefined }
const stored = Buffer.alloc(12_000_000, "eleven byte")
const root = mkdtempSync(join(tmpdir(), "ottla-regions-"))
const file = (await new NodeDisk(native).open(join(root, "f"), { create: true })) as NodeFile
await file.write([stored], 0)
after(() => file.close().then(() => rmSync(root, { recursive: true })))

const region = (length: number, position = 0) => ({ file, position, length })
const text = (value: string) => Buffer.from(value)
const bytesOf = (each: Payload) =>
  isFileRegion(each) ? stored.subarray(each.position, each.position + each.length) : each

test("bytes wait in the kernel only if a region with bytes follows in their message", options, async () => {
  const messages = [
    [text("first"), region(10), text("second"), region(5, 3), text("end")],
    [region(7), text("before nothing"), region(0)],
    [text("whole message")],
    [text("in one write with it"), region(1)],
  ]
  const waited: string[] = []
  const received = await receivedOf(messages, {
    ...native,
    sendPrefix(fd, bytes) {
      waited.push(String(bytes))
      return native.sendPrefix(fd, bytes)
    },
  })
  assert.deepEqual(received, Buffer.concat(messages.flat().map(bytesOf)))
  assert.deepEqual(waited, ["first", "second"])
})

test("the bytes before a region arrive once if the socket takes only a part of them, or none", options, async () => {
  const message = [text("small"), region(10), stored, region(100_000, 1), text("end")]
  for (const sendPrefix of [native.sendPrefix, () => -errorNumbers.EAGAIN])
    assert.ok((await receivedOf([message], { ...native, sendPrefix })).equals(Buffer.concat(message.map(bytesOf))))
})

test("a socket that is never full sends at most 4 MiB of a file in a turn of the event loop", options, async () => {
  let [inTurn, inTurnMax] = [0, 0]
  await receivedOf([[region(stored.length)]], {
    ...native,
    readCached: () => 1,
    sendfile(_socketFd, _fileFd, _position, count) {
      setImmediate(() => (inTurn = 0))
      inTurn += count
      inTurnMax = Math.max(inTurnMax, inTurn)
      return count
    },
  })
  assert.equal(inTurnMax, 4 << 20)
})

test("a read from the page cache changes only the bytes that it reports", options, (t) => {
  if (native.readCached(file.fd, Buffer.alloc(1), 0, 1, 0) === -constants.errno.EOPNOTSUPP)
    return t.skip("the file system has no such reads")
  for (const [length, position, count] of [
    [2 * cachedReadBytesMax, 1, cachedReadBytesMax],
    [1, 2, 1],
    [100, stored.length - 3, 3],
    [100, stored.length, 0],
  ] as const) {
    const [target, expected] = [Buffer.alloc(length + 9), Buffer.alloc(length + 9)]
    stored.copy(expected, 5, position, position + count)
    assert.equal(native.readCached(file.fd, target, 5, length, position), count)
    assert.deepEqual(target, expected)
  }
})
