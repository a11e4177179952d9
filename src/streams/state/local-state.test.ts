import assert from "node:assert/strict"
import { mkdtempSync, readdirSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { test } from "node:test"
import { createNodeEnv } from "../../core/env/node/index.js"
import { loadLmdb } from "../../core/env/node/lmdb.js"
import { createBroker } from "../../programs/testing/index.js"
import { batchEntriesMax } from "./disk-store.js"
import { clusterAt, contentOf, optionsWith, planWith, recordsOf } from "./fixtures/state-world.js"
import { openLocalState } from "./local-state.js"

test("a store on the disk is restored through small write buffers, and continues after its last commit", async (t) => {
  const directory = mkdtempSync(join(tmpdir(), "ottla-state-"))
  const broker = await createBroker({ port: 0, topics: { log: 1 } })
  const env = createNodeEnv()
  const cluster = clusterAt(env, "127.0.0.1", Number(String(broker.bootstrap).split(":")[1]))
  t.after(async () => {
    cluster.close()
    await broker.close()
    rmSync(directory, { recursive: true, force: true })
  })
  const producer = broker.client().producer()
  const count = batchEntriesMax * 4
  const entries = Object.fromEntries(Array.from({ length: count }, (_, index) => [`key ${index}`, `${index}`]))
  await producer.sendAll(recordsOf(entries))
  let applied = 0
  const plan = planWith(() => applied++, { storage: "disk" })
  await assert.rejects(openLocalState(env, cluster, plan, optionsWith({ loadLmdb })), /store s .* set stateDir/)
  const restored = async () => {
    const options = optionsWith({ directory, loadLmdb, writeBufferBytes: 2 << 20, memoryBytesMax: 1 })
    const state = await openLocalState(env, cluster, plan, options)
    const task = state.open(plan.subtopologies[0]!, 0)
    await task.restore()
    return { state, task, bytes: task.bytes("s") }
  }

  const first = await restored()
  assert.deepEqual([contentOf(first.bytes), first.task.progress.restored], [entries, count])
  assert.deepEqual(
    readdirSync(join(directory, "app/0/0_0")).filter((name) => name.endsWith(".draft")),
    [],
  )
  first.bytes.put("committed", "1")
  await producer.sendAll(recordsOf({ committed: "1", later: "1" }))
  first.task.committed(new Map([["log", count + 1]]))
  first.bytes.put("uncommitted", "1")
  await first.state.close()

  const second = await restored()
  assert.deepEqual([contentOf(second.bytes), applied], [{ ...entries, committed: "1", later: "1" }, count + 1])
  await second.state.close()
})
