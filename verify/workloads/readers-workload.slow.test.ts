import assert from "node:assert/strict"
import { test } from "node:test"
import { byTier } from "../harness/series.js"
import { readers, readersWorkload, storyOfSeed, storyWorkload } from "./readers-workload.js"
import { textOf } from "./readers/story.js"
import { runSeed } from "./workload.js"

/** Shrunk stories that have broken the contract. */
const stories = {
  "a reader from the end skips no record after its start": [
    "HTTP polls, latest, 1: start, send 0",
    "HTTP polls without holds, latest, 1: start, kill, import 0",
    "run, latest, 1: start, wait, seek 0, grow, send 1",
    "eachMessage, latest, 1: start, old 0, wait, stop, old 0, old 0, trim 3",
    "process, latest, 2: start, recreate, join",
    "saved query, latest, 1: start, send 0, kill",
    "push query, latest, 1: send 0, start, recreate, send 0",
    "event stream, latest, 1: send 0, send 0, start, kill, wipe, send 0, send 0",
    "HTTP jobs, earliest, 1: start, import 0, wipe, send 0",
    "ottla consume, latest, 1: start, send 0, wipe, send 0",
  ],
  "an open transaction hides no acknowledged row": [
    "pull query of a table, earliest, 1: open 0, send 0",
    "join of a saved query, earliest, 1: open 0, send 0",
    "join of a stream application, earliest, 1: open 0, send 0",
    "join of a push query, earliest, 1: open 0, send 0",
  ],
  "reading up to the end includes each acknowledged record": [
    "broker.records, earliest, 1: import 0",
    "until, earliest, 1: send 0, import 0, before 3",
  ],
  "a time finds a record, and no marker": [
    "broker.records, earliest, 1: import 0, trim 7",
    "run, earliest, 1: import 0, import 0, start, wait, seek 3",
  ],
  "a redrive reaches only its own group": ["run, earliest, 1: send 0, redrive"],
  "a graceful stop repeats nothing": [
    "batches, earliest, 1: send 0, send 0, send 0, start, pass 1, pass 1, pass 1, stop",
  ],
  "a rebalance ends no pause": ["run, earliest, 2: start, pause 0, pause 1, join, send 0, send 1"],
}

for (const [rule, texts] of Object.entries(stories))
  test(rule, async () => {
    for (const text of texts)
      for (const seed of ["1", "2", "10"])
        assert.equal((await runSeed(storyWorkload(text), seed)).error, undefined, text)
  })

test("each reader keeps the contract in generated stories", async () => {
  const count = Object.keys(readers).length * byTier(2, 30)
  for (let seed = 0; seed < count; seed++) {
    const { error } = await runSeed(readersWorkload, String(seed))
    assert.equal(error, undefined, `seed ${seed}: ${textOf(storyOfSeed(String(seed)))}`)
  }
})

test("two runs of a seed have one trace", async () => {
  for (const seed of ["3", "14", "25"])
    assert.equal((await runSeed(readersWorkload, seed)).traceHash, (await runSeed(readersWorkload, seed)).traceHash)
})
