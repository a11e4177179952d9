import assert from "node:assert/strict"
import { test } from "node:test"
import { isLong } from "../harness/series.js"
import { runMutants } from "./mutants.js"

if (isLong)
  test("a fault is found by a seed or by a test, and a harmless or outdated change is not", async () => {
    const changing = (name: string, file: string, find: string, replace: string) => ({
      name,
      workload: "log" as const,
      edits: [{ file, find, replace }],
    })
    const inLog = ["broker/storage/directory/flusher.js", "this.#sync(jobs, count).then("] as const
    const inReader = ["core/base/reader.js", "high * two32 + (low >>> 0);"] as const
    const test = "src/core/base/reader.test.ts"
    const lines: string[] = []
    const found = await runMutants(
      [
        { ...changing("seed", ...inLog, "new Promise(() => {}).then("), story: '"cleanClose":false' },
        changing("harmless", ...inLog, "this.#sync(jobs, count + 0).then("),
        { ...changing("test", ...inReader, "low;"), test },
        { ...changing("harmless", ...inReader, "(low >>> 0) + high * two32;"), test },
        changing("outdated", ...inLog, "this.renamed(jobs, count).then("),
        { ...changing("outdated", ...inReader, "renamed;"), test },
      ],
      { seconds: 0.001, jobs: 1, say: (line) => lines.push(line) },
    )
    assert.deepEqual(
      lines.map((line) => /^(found|NOT FOUND) +\w+/.exec(line)?.[0].replace(/ +/g, " ")),
      [
        "found seed",
        "NOT FOUND harmless",
        "found test",
        "NOT FOUND harmless",
        "NOT FOUND outdated",
        "NOT FOUND outdated",
      ],
    )
    assert.equal(found, 2)
  })
