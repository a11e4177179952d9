import assert from "node:assert/strict"
import { test } from "node:test"
import type { MirrorDescription, MirroredPartition } from "../../../client/admin/mirror-types.js"
import { lossOf } from "../../../services/mirror/loss.js"
import { describeLines, lossText } from "./report.js"

const running = {
  state: "MIRRORING",
  sourceOffset: 0,
  mirroredOffset: 0,
  lagRecords: 0,
  lagMs: 0,
  problem: null,
} as const

const mirrorOf = (
  partitions: Partial<MirroredPartition>[],
  rest: Partial<MirrorDescription> = {},
): MirrorDescription => ({
  ...{
    name: "m",
    mode: "exact",
    source: "s:1",
    topics: 1,
    partitionsByState: {},
    settings: {},
    tasks: [],
    skipped: [],
  },
  mirroredTopics: [
    {
      name: "t",
      sourceName: "t",
      partitions: partitions.map((each, partition) => ({ ...running, partition, ...each })),
    },
  ],
  ...rest,
})

test("the loss is the sum of records and the longest time, without stopped partitions", () => {
  const partitions = [
    { lagRecords: 1000, lagMs: 2500 },
    { lagRecords: 5, lagMs: 90 },
    { state: "STOPPED", lagRecords: 7 },
  ] as const
  assert.equal(
    describeLines(mirrorOf([...partitions]), false, "")[0],
    "Lost if the source fails now: 1,005 offsets of the last 2.5s",
  )
})

test("the loss is a lower bound if the source is silent, a partition does not ask it, or a topic is left out", () => {
  for (const mirror of [
    mirrorOf([{}], { sourceProblem: "silent" }),
    mirrorOf([{ state: "PAUSED" }]),
    mirrorOf([{ lagRecords: null }]),
    mirrorOf([{}], { skipped: [{ kind: "topic", name: "other", reason: "it exists here" }] }),
  ])
    assert.match(lossText(lossOf(mirror)), /^at least 0 offsets; this is only a lower bound/)
  assert.equal(lossText(lossOf(mirrorOf([{}]))), "no record")
})

test("text from the source has no control characters, and long lists are cut", () => {
  const text = "\x1b[2J\nforged"
  const skipped = Array.from({ length: 30 }, () => ({ kind: "group", name: text, reason: text }) as const)
  const tasks = [{ task: "acls", sinceSuccessMs: null, problem: text }] as const
  const lines = describeLines(mirrorOf([{ problem: text }], { skipped, tasks, sourceProblem: text }), true, "")
  assert.doesNotMatch(lines.join(""), /\p{Cc}/u)
  assert.ok(lines.includes("  and 10 more; see -o json"))
})

test("describe suggests a start only if nothing hinders the mirror", () => {
  const firstLine = (rest: Partial<MirrorDescription>) => describeLines(mirrorOf([], rest), false, "START")[0]!
  assert.match(firstLine({}), /START/)
  assert.doesNotMatch(firstLine({ tasks: [{ task: "topics", sinceSuccessMs: null, problem: "no runner" }] }), /START/)
})
