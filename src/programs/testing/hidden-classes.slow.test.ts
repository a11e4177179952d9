import assert from "node:assert/strict"
import { spawnSync } from "node:child_process"
import { mkdtempSync, readFileSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { test } from "node:test"
import { byTier } from "../../../verify/harness/series.js"

const rounds = byTier(100, 400)

test("replicated transactions and their reader do not create new hidden classes in each round", (t) => {
  const cwd = mkdtempSync(join(tmpdir(), "ottla-classes-"))
  t.after(() => rmSync(cwd, { recursive: true }))
  const program = `
    import { createBroker } from ${JSON.stringify(new URL("./index.js", import.meta.url).href)}
    const cluster = await createBroker({ brokers: 3, topics: { t: 1 } })
    const producer = cluster.client().producer({ transactionalId: "p", linger: 0 })
    const consumer = cluster.client().consumer({ group: "g", topics: ["t"], from: "earliest", isolationLevel: "read_committed" })
    for (let round = 0; round < ${rounds}; round++) {
      await producer.transaction((transaction) => transaction.send({ topic: "t", value: "v" }))
      while ((await consumer.poll()).length === 0);
      await consumer.commit()
      // Shows that the log is understood.
      Object.create({}).newInEachRound = round
    }
    process.exit(0)`
  const flags = ["--log-maps", "--no-log-maps-details", "--logfile=log", "--no-logfile-per-isolate"]
  const { status, stderr } = spawnSync(process.execPath, [...flags, "--input-type=module", "-e", program], { cwd })
  assert.equal(status, 0, String(stderr))
  const counts = new Map<string, number>()
  const transitions = /^map,Transition,(?:\w*,){4}(\d+),\d+,\w*,(\w+)\r?$/gm
  const log = readFileSync(join(cwd, "log"), "latin1")
  // Before the first round, the loader of some versions of Node creates a class for each module.
  for (const [, line, field] of log.slice(log.search(/^map,Transition,.*,newInEachRound/m)).matchAll(transitions))
    counts.set(`${field} in line ${line}`, (counts.get(`${field} in line ${line}`) ?? 0) + 1)
  const frequent = [...counts].filter(([, count]) => count > 0.75 * rounds).map(([place]) => place)
  assert.match(frequent.join("\n"), /^newInEachRound in line \d+$/)
})
