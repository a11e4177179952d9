import assert from "node:assert/strict"
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { test } from "node:test"
import { openDiskStore } from "./fixtures/disk-world.js"

for (const [rows, valueBytes] of [
  [3000, 100],
  [12, 100_000],
] as const)
  test(`a short file without a changelog is kept only if it has all used pages, with ${rows} rows`, async (t) => {
    const folder = mkdtempSync(join(tmpdir(), "ottla-state-"))
    t.after(() => rmSync(folder, { recursive: true, force: true }))
    const path = join(folder, "s.lmdb")
    const before = await openDiskStore(folder, undefined, true)
    for (const offset of rows > 100 ? [1, 2] : [1]) {
      for (let row = 0; row < rows; row++) before.store.bytes.put(`${row}`, `${offset}`.repeat(valueBytes))
      before.commit(offset)
      await before.buffers.written
    }
    await before.store.close(true)
    const bytes = readFileSync(path)
    // Both descriptions get a later last page, as if free pages had not been written.
    for (const at of [144, 144 + bytes.readUInt32LE(48)]) bytes.writeUInt32LE(bytes.readUInt32LE(at) + 2, at)
    for (const share of [1, 0.95, 0.5, 0.02]) {
      writeFileSync(path, bytes.subarray(0, Math.floor(bytes.length * share)))
      const { store, problems } = await openDiskStore(folder, undefined, true)
      assert.match(problems.join(), share === 1 ? /^$/ : /has no changelog/)
      assert.equal([...store.bytes.range("", undefined)].length, share === 1 ? rows : 0)
      await store.close(false)
    }
  })
