import assert from "node:assert/strict"
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { test } from "node:test"
import { version } from "../src/services/gateway/version.js"
import { repository } from "../verify/harness/processes.js"
import { outdatedResults } from "./outdated.js"
import { pagesOf } from "./pages.js"
import { readmeIds, speedImage } from "./readme.js"
import { readStore, storeFigures, storeReport } from "./stored.js"

const read = (path: string) => readFileSync(join(repository, path), "utf8").replaceAll("\r\n", "\n")
const usual = { version: "1.0.0", date: "2026-01-01", machine: "one", runs: 3, ottla: 100, kafka: 100 }
const library = { name: "other 1.0", value: 50, withDefaults: 70 }

function pagesWith(changes: Record<string, object>) {
  const figures = Object.fromEntries(readmeIds.map((id) => [id, { ...usual, library, ...changes[id] }]))
  return pagesOf({ figures, reports: {} }, usual.version, read)
}

test("the pages of the checkout are those of its stored results", () => {
  for (const [path, text] of pagesOf(readStore(repository), version, read).texts)
    assert.ok(read(path) === text, `${path} differs: run npm run bench -- --page-only`)
})

test("a figure of an earlier version gets only into the page with all results", () => {
  const { texts, outdated } = pagesWith({ "start/time": { version: "0.9.0" } })
  assert.ok(!texts.has("README.md") && !texts.has(speedImage))
  assert.match(texts.get("bench/RESULTS.md")!, /Ottla 0.9.0/)
  assert.ok(outdated.includes('"Speed" in README.md'))
})

test("the picture has six pairs, and its bar for large batches is the default beside Kafka's higher rate", () => {
  const { texts } = pagesWith({
    "flood/lz4/30/500/rate": { ottla: 200, kafka: 300 },
    "header/flood/lz4/30/500/rate": { ottla: 900, kafka: 400 },
  })
  const widths = [...texts.get(speedImage)!.matchAll(/class="(?:own|peer)".*?width="(\d+)"/g)].map(([, n]) => Number(n))
  assert.equal(widths.length, 12)
  assert.equal(widths[0]! / widths[1]!, 0.5)
  assert.match(texts.get("README.md")!, /!\[.*Ottla 200 records\/s, Apache Kafka 400 records\/s.*=header: 900 records/)
})

test("the worst case is the lowest rate or the highest time beside Apache Kafka's, in any table", () => {
  const worst = (id: string, ottla: number) =>
    /worst case.*/.exec(pagesWith({ "start/time": { ottla: 200 }, [id]: { ottla } }).texts.get("README.md")!)![0]
  assert.match(worst("beside/deletion", 300), /while a topic of 800 MB is deleted: 300 ms against 100 ms/)
  assert.match(worst("latency/p99", 300), /one record at a time, until it is read: p99.: 300 ms/)
  assert.match(
    worst("3x1/flood/zstd/30/500/rate", 10),
    /three nodes, batches of 500, zstd.*: 10 records\/s against 100/,
  )
  assert.match(worst("3x1/flood/zstd/30/500/rate", 900), /start until the first response.: 200 ms/)
})

test("each part of the results from another version is named with the command that measures it", () => {
  const old = { ...usual, version: "0.9.0" }
  const figures = { "start/time": old, "latency/p99": old, "beside/import": old, "produce-1k/rate": usual }
  const reports = { Age: { ...old, lines: [] }, Queues: { ...usual, lines: [] } }
  assert.deepEqual(
    outdatedResults({ figures, reports }, usual.version)
      .map(({ title, command }) => `${title}: ${command}`)
      .sort(),
    [
      "Age: npm run bench -- aged",
      "Beside other work: npm run bench -- beside import",
      "latency: npm run bench -- latency",
      "start: npm run bench -- start",
    ],
  )
})

test("a run replaces its own results and keeps all others", (t) => {
  const root = mkdtempSync(join(tmpdir(), "ottla-results-"))
  t.after(() => rmSync(root, { recursive: true }))
  mkdirSync(join(root, "docs/images"), { recursive: true })
  for (const path of ["README.md", "bench/results.json", "docs/reference/performance.md"])
    cpSync(join(repository, path), join(root, path))
  const { figures, reports } = readStore(root)
  storeFigures(root, { "start/time": usual })
  storeReport(root, "Queues", "one\ntwo\n")
  assert.deepEqual(readStore(root), {
    figures: { ...figures, "start/time": usual },
    reports: { ...reports, Queues: { version, lines: ["one", "two"] } },
  })
  assert.match(readFileSync(join(root, "bench/RESULTS.md"), "utf8"), /## Queues\n\n.*\n\none\ntwo\n/)
})
