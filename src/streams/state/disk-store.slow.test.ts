import assert from "node:assert/strict"
import { spawn, spawnSync } from "node:child_process"
import { once } from "node:events"
import { existsSync, mkdtempSync, readFileSync, rmSync, statSync, truncateSync, watch, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { type TestContext, test } from "node:test"
import { fileURLToPath } from "node:url"
import * as fc from "fast-check"
import { byTier, isLong } from "../../../verify/harness/series.js"
import { hangMs } from "../../../verify/harness/until.js"
import { createNodeEnv } from "../../core/env/node/index.js"
import { loadLmdb } from "../../core/env/node/lmdb.js"
import { World } from "../../core/sim/world.js"
import { int32 } from "../binary.js"
import type { StoreSpec } from "../plan/graph.js"
import { batchEntriesMax } from "./disk-store.js"
import { DraftBuffer } from "./draft-buffer.js"
import { checkpointAt, openDiskStore } from "./fixtures/disk-world.js"
import { clusterAt, optionsWith, planWith } from "./fixtures/state-world.js"
import { operations, perform, sorted } from "./fixtures/store-model.js"
import { requireLmdb } from "./lmdb-file.js"
import { openLocalState } from "./local-state.js"
import { diskKeyBytesMax } from "./long-keys.js"

const writer = fileURLToPath(new URL("./fixtures/disk-writer.js", import.meta.url))

function newFolder(t: TestContext): string {
  const folder = mkdtempSync(join(tmpdir(), "ottla-state-"))
  t.after(() => rmSync(folder, { recursive: true, force: true }))
  return folder
}

test("a store on the disk behaves like a sorted map through commits, rollbacks and restarts", async (t) => {
  const root = newFolder(t)
  let runs = 0
  const steps = operations("commit", "commit", "written", "rollBack", "restart")
  const check = fc.property(steps, async (steps) => {
    const folder = join(root, `${runs++}`)
    let disk = await openDiskStore(folder)
    let model = new Map<string, string>()
    let committed = new Map(model)
    for (const step of steps)
      if (step.kind !== "event") perform(disk.store.bytes, model, step)
      else if (step.event === "written") await disk.buffers.written
      else if (step.event === "commit") {
        disk.commit(1)
        committed = new Map(model)
      } else {
        disk.store.rollBack()
        model = new Map(committed)
        if (step.event === "rollBack") continue
        await disk.store.close(true)
        disk = await openDiskStore(folder)
      }
    assert.deepEqual([...disk.store.bytes.range("", undefined)], sorted(model))
    disk.store.rollBack()
    await disk.store.close(false)
    assert.deepEqual(disk.problems, [])
  })
  await fc.assert(check, { seed: 1, numRuns: byTier(15, 60) })
})

if (isLong)
  test("an iteration continues while its entries move to the file, and a queue is emptied in linear time", async (t) => {
    const { store, buffers, commit } = await openDiskStore(newFolder(t))
    const count = 30_000
    for (let index = 0; index < count; index++) store.bytes.put(int32(index), "v")
    let seen = 0
    for (const [key] of store.bytes.range("", undefined)) {
      assert.equal(key, int32(seen++))
      if (seen === 10) commit(1)
      if (seen === 20) await buffers.written
    }
    assert.equal(seen, count)
    const front = () => store.bytes.range("", undefined)[Symbol.iterator]().next().value?.[0]
    // With quadratic time this loop would need minutes.
    for (let index = 0; index < count; index++) {
      assert.equal(front(), int32(index))
      store.bytes.delete(int32(index))
    }
    assert.equal(front(), undefined)
    store.bytes.put(int32(7), "v")
    assert.equal(front(), int32(7))
    store.rollBack()
    assert.equal(front(), int32(0))
    await store.close(false)
  })

test("full write buffers ask for a commit, and then for a pause until the disk has caught up", async (t) => {
  const { store, buffers, commit } = await openDiskStore(newFolder(t), 100_000)
  store.bytes.put("a", "x".repeat(60_000))
  assert.deepEqual([buffers.needsCommit, buffers.backlog], [true, undefined])
  commit(1)
  assert.deepEqual([buffers.needsCommit, buffers.backlog], [false, undefined])
  store.bytes.put("b", "x".repeat(60_000))
  commit(2)
  assert.notEqual(buffers.backlog, undefined)
  await buffers.backlog
  assert.deepEqual([buffers.needsCommit, buffers.backlog], [false, undefined])
  await store.close(false)
})

test("long keys with the same start keep their order, also after a restart", async (t) => {
  const folder = newFolder(t)
  const entries = ["", "a", "b", "c", "d"].map((end) => ["\xff".repeat(diskKeyBytesMax) + end, end] as const)
  const before = await openDiskStore(folder)
  for (const [key, value] of entries) before.store.bytes.put(key, value)
  before.commit(1)
  await before.store.close(true)
  const { store } = await openDiskStore(folder)
  assert.deepEqual([...store.bytes.range("", undefined)], entries)
  assert.deepEqual([...store.bytes.range(entries[2]![0], entries[4]![0], true)], [entries[3], entries[2]])
  await store.close(false)
})

test("a file that has lost its end empties the store with a warning", async (t) => {
  const folder = newFolder(t)
  const path = join(folder, "s.lmdb")
  for (const share of [0.001, 0.02, 0.5, 0.999]) {
    const before = await openDiskStore(folder)
    for (let row = 0; row < 3000; row++) before.store.bytes.put(int32(row), "v".repeat(100))
    before.commit(1)
    await before.store.close(true)
    truncateSync(path, Math.floor(statSync(path).size * share))
    const { store, offset, problems } = await openDiskStore(folder)
    assert.deepEqual([offset, [...store.bytes.range("", undefined)]], [undefined, []])
    assert.match(problems.join(), /restored from the changelog/)
    await store.close(false)
  }
})

test("a missing package is reported with its remedy", () => {
  const missing = () => assert.fail("Cannot find module 'lmdb'")
  assert.throws(() => requireLmdb(missing, "s"), { code: "LMDB_MISSING", message: /store s .*npm install lmdb/ })
})

test("a damaged file or journal empties the store with a warning", async (t) => {
  const folder = newFolder(t)
  for (const name of ["s.lmdb", "s.journal"]) {
    const before = await openDiskStore(folder)
    before.store.bytes.put("a", "1")
    before.commit(1)
    await before.store.close(true)
    writeFileSync(join(folder, name), "damaged".repeat(5_000))
    const { store, offset, problems } = await openDiskStore(folder)
    assert.deepEqual([offset, store.bytes.get("a")], [undefined, undefined])
    assert.match(problems.join(), /restored from the changelog/)
    await store.close(false)
  }
})

/** Checks that the store has the entries of exactly one commit of the writer, and returns its offset. */
async function committedOffset(folder: string): Promise<number> {
  const { store, offset, problems } = await openDiskStore(folder)
  const values = [...store.bytes.range("key", "kez")].map(([, value]) => value)
  await store.close(false)
  assert.deepEqual([values.length, [...new Set(values)], problems], [batchEntriesMax * 2.5, [`${offset}`], []])
  return offset!
}

if (isLong)
  test("after kill -9 at any moment, a store has the entries and the offset of one commit", async (t) => {
    const folder = newFolder(t)
    let previous = 0
    let journals = 0
    for (const delayMs of [undefined, 0, 20, 50, undefined, 100]) {
      const child = spawn(process.execPath, [writer, folder], { stdio: ["ignore", "pipe", "inherit"] })
      const exited = once(child, "exit")
      // The second commit starts after the first one was written.
      for (let lines = ""; lines.split("\n").length < 3;) lines += await once(child.stdout, "data")
      const kill = () => child.kill("SIGKILL")
      const watcher = watch(folder, (_, name) => delayMs === undefined && name === "s.journal" && kill())
      if (delayMs !== undefined) setTimeout(kill, delayMs)
      assert.deepEqual(await exited, [null, "SIGKILL"])
      watcher.close()
      if (existsSync(join(folder, "s.journal"))) journals++
      const offset = await committedOffset(folder)
      assert.ok(offset > previous)
      previous = offset
    }
    assert.ok(journals > 0, "no kill has interrupted a journal")
  })

test("a full disk is reported with the folder, and the store keeps a commit", {
  skip: process.platform === "win32",
}, async (t) => {
  const folder = newFolder(t)
  const command = ["-c", 'ulimit -f 12000 && exec "$@"', "sh", process.execPath, writer, folder, "grow"]
  const { stdout, status, stderr } = spawnSync("sh", command, { encoding: "utf8", timeout: hangMs })
  assert.equal(status, 0, stderr)
  assert.match(stdout, /STATE_DISK_FULL: .*Free space/)
  assert.ok(stdout.includes(folder))
  assert.ok((await committedOffset(folder)) > 1)
})

test("a large first restore is kept if it is finished or closed, and is not used after a crash", async (t) => {
  for (const end of ["finish", "close", "crash"]) {
    const folder = newFolder(t)
    const before = await openDiskStore(folder)
    before.store.writes.remembers = false
    for (let key = 0; key < batchEntriesMax * 2.5; key++) before.store.bytes.put(`key ${key}`, "1")
    before.commit(1)
    assert.ok(before.store.isDraft)
    if (end === "finish") await before.store.finishDraft()
    assert.equal(before.store.bytes.get("key 0"), "1")
    await before.store.close(end === "close")
    if (end !== "crash") assert.equal(await committedOffset(folder), 1)
    else {
      const { store, offset } = await openDiskStore(folder)
      assert.deepEqual([offset, store.bytes.get("key 0")], [undefined, undefined])
      await store.close(false)
    }
  }
})

test("a first restore of large values keeps the last write of each key, also while it is read", async (t) => {
  const folder = newFolder(t)
  const before = await openDiskStore(folder)
  const model = new Map<string, string>()
  before.store.writes.remembers = false
  for (const [round, writes] of [10_000, 4_000, 4_000, 100].entries()) {
    for (let index = 0; index < writes; index++) {
      const key = `${(index * 7919 + round) % (round === 0 ? 10_000 : 3_000)}`.padEnd(index % 99 === 0 ? 2_000 : 0)
      const value = index % 7 === 0 ? undefined : `${round} ${index}`.padEnd(2_000)
      perform(before.store.bytes, model, { kind: "write", key, value })
    }
    assert.equal(before.store.writes.entries instanceof DraftBuffer, round > 0)
    if (round === 3) await before.store.finishDraft()
    before.commit(round)
    if (round === 2) assert.deepEqual([...before.store.bytes.range("", undefined)], sorted(model))
    await before.buffers.written
  }
  await before.store.close(true)
  const { store, offset } = await openDiskStore(folder)
  assert.deepEqual([offset, [...store.bytes.range("", undefined)]], [3, sorted(model)])
  await store.close(false)
})

test("a changed byte in an entry is an error, and one in the checkpoint empties the store", async (t) => {
  const longKey = "k".repeat(2_000)
  for (const [text, key] of [["small", "a"], ["large", "b"], ["long", longKey], ["third"], ["offsets"]]) {
    const folder = newFolder(t)
    const path = join(folder, "s.lmdb")
    const before = await openDiskStore(folder)
    for (const entry of Object.entries({ a: "small", b: "large".padEnd(90_000), [longKey]: "long", third: "" }))
      before.store.bytes.put(...entry)
    before.commit(1)
    await before.store.close(true)
    writeFileSync(path, readFileSync(path, "latin1").replaceAll(text!, `${text!.slice(0, -1)}X`), "latin1")
    const { store, offset, problems } = await openDiskStore(folder)
    const all = () => [...store.bytes.range("", undefined)]
    const error = { code: "UNREADABLE_STATE", message: /s\.lmdb is damaged/ }
    if (key !== undefined) assert.throws(() => store.bytes.get(key), error)
    if (text === "offsets") assert.deepEqual([offset, all(), problems.length], [undefined, [], 1])
    else assert.throws(all, error)
    await store.close(false)
  }
})

test("a changed byte in a key hides no entry from a lookup or a range", async (t) => {
  const folder = newFolder(t)
  const path = join(folder, "s.lmdb")
  const keys = Array.from({ length: 120 }, (_, index) => `key-${100 + index}`)
  const before = await openDiskStore(folder)
  for (const key of keys) before.store.bytes.put(key, "v".repeat(200))
  before.commit(1)
  await before.store.close(true)
  const intact = readFileSync(path)
  const places = [...intact.toString("latin1").matchAll(/key-\d{3}/g)]
  // A key that occurs twice is also in a branch of the tree.
  const isInBranch = (key: string) => places.filter(([each]) => each === key).length > 1
  assert.ok(keys.some(isInBranch))
  for (const { 0: changed, index } of places.filter(([key], nth) => nth % 10 === 0 || isInBranch(key)))
    for (const digit of "09") {
      writeFileSync(path, Buffer.from(intact).fill(digit, index + 4, index + 5))
      const { store } = await openDiskStore(folder)
      const finds: Record<string, (key: string) => boolean> = {
        get: (key) => store.bytes.get(key) !== undefined,
        range: (key) => [...store.bytes.range(key, `${key}\0`)].length === 1,
        reversed: (key) => [...store.bytes.range(key, `${key}\0`, true)].length === 1,
      }
      for (const [name, find] of Object.entries(finds))
        for (const key of keys)
          try {
            assert.ok(find(key), `${name} misses ${key} if ${changed} at ${index} has a ${digit}`)
          } catch (error) {
            if ((error as { code?: string }).code !== "UNREADABLE_STATE") throw error
          }
      await store.close(false)
    }
})

for (const isOnlyCopy of [false, true])
  test(`a file without checksums is continued, and gets them ${isOnlyCopy ? "only with" : "with"} a changelog`, async (t) => {
    const folder = newFolder(t)
    const path = join(folder, "s.lmdb")
    const options = { path, noSubdir: true, encoding: "binary", keyEncoding: "binary", overlappingSync: false }
    const database = requireLmdb(loadLmdb, "s").open(options)
    const header = JSON.stringify({ formatVersion: 1, identity: "test", checkpoint: checkpointAt(1) })
    const rows = Array.from({ length: 5_000 }, (_, row) => [`b${row}`, row === 7 ? "large".repeat(9_000) : `${row}`])
    const entries = [["\0", header], ["\x01a", "1"], ...rows.map(([key, value]) => [`\x01${key}`, value])]
    await database.batch(() => {
      for (const [key, value] of entries) database.put(Buffer.from(key!) as never, Buffer.from(value!))
    })
    await database.close()
    writeFileSync(`${path}.tmp`, "from a crash")
    for (const round of [1, 2]) {
      const { store, offset, commit, problems } = await openDiskStore(folder, undefined, isOnlyCopy)
      assert.deepEqual([offset, store.bytes.get("a"), problems], [round, `${round}`, []])
      assert.deepEqual(new Map(store.bytes.range("b", undefined)), new Map(rows as [string, string][]))
      store.bytes.put("a", "2")
      commit(2)
      await store.close(true)
    }
    assert.equal(readFileSync(path, "latin1").includes('\x02{"formatVersion"'), !isOnlyCopy)
  })

test("a changed bit in the header or a pointer of a page hides no entry", async (t) => {
  const folder = newFolder(t)
  const path = join(folder, "s.lmdb")
  const rows = Array.from({ length: 60 }, (_, index): [string, string] => [`key-${100 + index}`, "v".repeat(242)])
  const before = await openDiskStore(folder)
  for (const row of rows) before.store.bytes.put(...row)
  before.commit(1)
  await before.store.close(true)
  const intact = readFileSync(path)
  const pageBytes = intact.readUInt32LE(48)
  const pages = Array.from({ length: intact.length / pageBytes - 2 }, (_, index) => (index + 2) * pageBytes)
  // The first leaf, and the branch with its last child.
  const [leaf, branch] = [2, 1].map((flags) => pages.find((at) => intact[at + 18] === flags)!)
  const lastChild = branch! + 24 + intact.readUInt16LE(branch! + 22 + intact.readUInt16LE(branch! + 20))
  const places = [leaf!, branch!].flatMap((at) => [0, 18, 20, 22, 26, 27].map((each) => at + each))
  for (const at of [...places, lastChild])
    for (const bit of [0, 1]) {
      writeFileSync(path, Buffer.from(intact).fill(intact[at]! ^ (1 << bit), at, at + 1))
      await assert.rejects(openDiskStore(folder, undefined, true), { code: "UNREADABLE_STATE" }, `${at} ${bit}`)
      const { store, offset, problems } = await openDiskStore(folder)
      assert.deepEqual([offset, problems.length], [undefined, 1])
      await store.close(false)
    }
})

test("a store without a changelog is emptied with a warning if it gets other windows", async (t) => {
  const directory = newFolder(t)
  const warnings: string[] = []
  const env = { ...createNodeEnv(), log: { log: (_: string, message: string) => void warnings.push(message) } }
  const found: unknown[] = []
  for (const shape of [undefined, "windows of 1 ms", "windows of 1 ms", "windows of 2 ms"]) {
    const spec = { name: "s", kind: "window", shape } as StoreSpec
    const plan = planWith(() => {}, { spec, changelog: undefined, storage: "disk" })
    // Without a changelog, nothing connects.
    const state = await openLocalState(
      env,
      clusterAt(new World(1).addNode("a").env, "none", 1),
      plan,
      optionsWith({ directory, loadLmdb }),
    )
    const task = state.open(plan.subtopologies[0]!, 0)
    await task.restore()
    found.push(task.bytes("s").get("a"))
    task.bytes("s").put("a", "1")
    task.committed(new Map())
    await state.close()
  }
  assert.deepEqual(found, [undefined, "1", "1", undefined])
  assert.match(warnings.join(), /starts empty/)
})
