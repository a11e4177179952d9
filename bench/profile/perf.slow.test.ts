import assert from "node:assert/strict"
import { readFileSync } from "node:fs"
import { test } from "node:test"
import { categoryOf } from "./categories.js"
import { readPerfScript, samplePeriodNs } from "./perf.js"
import { RowProfile } from "./stacks.js"

/** Ten samples of a broker that stores records, from perf 6.1. Each has only its first frames. */
const recorded = readFileSync("bench/profile/testdata/perf-script.txt", "utf8")
const brokerPid = 29716

async function read(isMeasured: (seconds: number) => boolean, pid = brokerPid): Promise<RowProfile> {
  const profile = new RowProfile()
  await readPerfScript(recorded.split("\n"), (seconds) => (isMeasured(seconds) ? profile : undefined), new Set([pid]))
  return profile
}

test("each recorded sample is in the category of its work", async () => {
  const { stacks } = await read(() => true)
  assert.deepEqual(
    stacks.map(({ frames }) => categoryOf(frames)),
    [
      "kernel: copies",
      "kernel: other network",
      "kernel: file system and disk",
      "kernel: other (scheduling, page faults)",
      "checksums",
      "parsing and encoding",
      "garbage collection",
      "other JavaScript",
      "Node, libuv and other native code",
      "parsing and encoding",
    ],
  )
})

test("samples outside the measured phase are left out, and other threads are kept", async () => {
  const { stacks } = await read((seconds) => seconds > 12430.4 && seconds < 12430.7)
  assert.deepEqual(
    stacks.map(({ frames, isMainThread }) => [frames[0]!.name, isMainThread]),
    [
      ["ext4_es_lookup_extent", false],
      ["#plainRecords chunk-EY75MD5X.mjs:21041:16", true],
    ],
  )
})

test("a process that is not a broker counts only as another program", async () => {
  const { stacks, others } = await read(() => true, brokerPid + 1)
  assert.deepEqual(stacks, [])
  assert.equal(Math.round((others.get("node")! * 1e9) / samplePeriodNs), 10)
})
