import assert from "node:assert/strict"
import { readFileSync } from "node:fs"
import { join } from "node:path"
import { test } from "node:test"
import { gunzipSync } from "node:zlib"
import { byTier } from "../../verify/harness/series.js"
import { SeededRandom } from "../random.js"
import { repository } from "../work.js"
import { anomalies, plant } from "./anomalies.js"
import { violationsOf } from "./check-run.js"
import { Recorder, type RecordedEvent } from "./recorder.js"

/**
 * Returns what real clients of a real cluster recorded while a leader was killed. Recorded with `cluster-kill-loop
 * --rounds 1 --faults leader --partitions 1 --seed 5 --evidence DIR --evidence-above-ms 1`.
 */
function recorded(): Recorder {
  const recorder = new Recorder()
  const file = join(repository, "compat/cluster/testdata/one-kill.jsonl.gz")
  for (const line of gunzipSync(readFileSync(file)).toString().trim().split("\n"))
    recorder.events.push(JSON.parse(line) as RecordedEvent)
  return recorder
}

const topic = "kills-1"
const seeds = Array.from({ length: byTier(25, 100) }, (_, index) => index + 1)

test("the checks find no violation in a cluster that has only lost its leader", () => {
  assert.deepEqual(violationsOf(recorded(), topic, 1), [])
})

test("a record that was acknowledged without an offset is found by its content", () => {
  const history = recorded()
  const acked = history.events.findIndex(({ event }) => event.kind === "acked")
  const { event } = history.events[acked]!
  history.events[acked] = { ...history.events[acked]!, event: { ...event, offset: -1001 } as typeof event }
  assert.deepEqual(violationsOf(history, topic, 1), [])
})

/** The message that the checks must report for each anomaly. It may report others as well. */
const verdicts: Readonly<Record<string, RegExp>> = {
  lost: /what is committed is kept/,
  "lost without an offset": /was acknowledged without an offset/,
  duplicated: /one offset for a value/,
  reordered: /sends stay in order|one value at an offset/,
  diverged: /one value at an offset/,
  stale: /readers go forward/,
  "decreasing high watermark": /watermarks never go back/,
  phantom: /which no producer sent/,
  damaged: /which no producer sent/,
  "read before it was sent": /nothing comes from nowhere/,
  "two leaders": /one leader in an epoch/,
}

test("every anomaly has an expected message", () => {
  assert.deepEqual(Object.keys(verdicts).sort(), [...anomalies].sort())
})

for (const [anomaly, verdict] of Object.entries(verdicts)) {
  test(`the checks detect the anomaly "${anomaly}" at every position`, () => {
    const history = recorded()
    for (const seed of seeds) {
      const planted = plant(anomaly, history, new SeededRandom(seed))
      assert.ok(planted !== undefined, `seed ${seed}: no place for it`)
      const found = violationsOf(planted, topic, 1)
      assert.ok(
        found.some((text) => verdict.test(text)),
        `seed ${seed}: ${found.join("; ") || "nothing was found"}`,
      )
    }
  })
}
