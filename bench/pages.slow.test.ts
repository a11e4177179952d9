import assert from "node:assert/strict"
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { test } from "node:test"
import { version } from "../src/services/gateway/version.js"
import { repository } from "../verify/harness/processes.js"
import { pagesOf } from "./pages.js"
import { readmeIds } from "./readme.js"
import { readStore, storeFigures, storeReport } from "./stored.js"

const read = (path: string) => readFileSync(join(repository, path), "utf8").replaceAll("\r\n", "\n")
const usual = { version: "1.0.0", date: "2026-01-01", machine: "one", runs: 3, ottla: 100, kafka: 100 }

function pagesWith(changes: Record<string, object>) {
  const figures = Object.fromEntries(readmeIds.map((id) => [id, { ...usual, ...changes[id] }]))
  return pagesOf({ figures, reports: {} }, usual.version, read)
}

test("the pages of the checkout are those of its stored results", () => {
  for (const [path, text] of pagesOf(readStore(repository), version, read).texts)
    assert.ok(read(path) === text, `${path} differs: run npm run bench -- --page-only`)
})

test("a figure of an earlier version gets only into the page with all results", () => {
  const { texts, outdated } = pagesWith({ "start/time": { version: "0.9.0" } })
  assert.deepEqual([...texts.keys()], ["bench/RESULTS.md"])
  assert.match(texts.get("bench/RESULTS.md")!, /Ottla 0.9.0/)
  assert.ok(outdated.includes('"Speed" in README.md'))
})

test("the README has the range over the codecs, and the worst rows beside the best", () => {
  const readme = pagesWith({
    "flood/zstd/10/50/rate": { ottla: 70 },
    "flood/gzip/100/50/rate": { ottla: 90, kafka: 60 },
    "beside/storm": { ottla: 10 },
    "beside/deletion": { kafka: 5 },
    "beside/flood": { ottla: 300 },
  }).texts.get("README.md")!
  assert.match(readme, /gzip \| 70 to 100 \| 60 to 100 \| 0.7 to 1.5 \|/)
  assert.match(readme, /TLS clients.*best.* 0.1 \|\n.*deleted \(worst ratio\).* 20 \|\n.*highest\) \| 300 ms/)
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
  assert.match(readFileSync(join(root, "bench/RESULTS.md"), "utf8"), /## Queues\n\n.*\n\none\ntwo\n\n## /)
})
