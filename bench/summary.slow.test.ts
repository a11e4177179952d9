import assert from "node:assert/strict"
import { test } from "node:test"
import { Samples } from "./report.js"
import { rows } from "./rows.js"
import { summaryRows, summaryText } from "./summary.js"

const samples = new Samples()
for (const { id } of rows.filter(({ row }) => summaryRows.includes(row)).flatMap(({ figures }) => figures))
  for (const value of [40, 90, 50]) {
    samples.add(id, "ottla", value)
    samples.add(id, "kafka", 100)
  }
const results = samples.results({ version: "1.0.0", date: "2026-01-01", machine: "one", commit: "abc" })

test("the summary has the spread, and marks a lower rate but not a lower latency as slower", () => {
  assert.match(summaryText(results)!, /records\/s \| 50 \| 100 \| \*\*0.50\*\* \| 0.40 to 0.90/)
  assert.match(summaryText(results)!, /p99 \| ms \| 50 \| 100 \| 0.50 \|/)
})

test("the summary does not mix machines, commits or days", () => {
  for (const other of [{ machine: "two" }, { commit: "def" }, { date: "2026-01-02" }])
    assert.equal(summaryText({ ...results, "start/time": { ...results["start/time"]!, ...other } }), undefined)
  assert.equal(summaryText({}), undefined)
})
