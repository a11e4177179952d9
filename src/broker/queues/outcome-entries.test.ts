import assert from "node:assert/strict"
import { test } from "node:test"
import { SeededRandom } from "../../core/sim/random.js"
import { endings, type OutcomeFacts } from "../share/outcome-contract.js"
import { OutcomeEntries } from "./outcome-entries.js"

function counted(): { entries: OutcomeEntries; share: { bytes: number } } {
  const share = { bytes: 0, add: (bytes: number) => void (share.bytes += bytes) }
  return { entries: new OutcomeEntries(share), share }
}

const done = (offset: number): OutcomeFacts => ({
  ending: "done",
  source: "t 0",
  offset,
  jobEpoch: 0,
  redriven: -1,
  epoch: 0,
})

test("entries that forget are unsure, or give the answers of those that do not, and return their budget", () => {
  for (let seed = 1; seed <= 50; seed++) {
    const random = new SeededRandom(`${seed}`)
    const [all, few] = [counted(), counted()]
    for (let at = 0; at < 200; at++) {
      const isRedriven = random.chance(0.1)
      const offset = Math.max(0, at - (random.chance(0.3) ? random.int(30) : 0))
      const facts: OutcomeFacts = {
        ...{ ending: random.pick(endings), source: random.chance(0.05) ? "t 1" : "t 0", offset, epoch: at >> 5 },
        ...{ jobEpoch: isRedriven ? -1 : offset >> 5, redriven: isRedriven ? at : -1 },
      }
      const key = `${random.int(8)}`
      all.entries.add(key, at, facts)
      if (random.chance(0.05)) few.entries.skip(at, facts)
      else few.entries.add(key, at, facts)
      few.entries.shrinkTo(random.between(500, 2000))
      const awaited = random.chance(0.5) ? -1 : random.int(at + 1)
      const wanted = { key: `${random.int(9)}`, awaited, logEnd: awaited + 1 + random.int(10) }
      const [found, expected] = [few, all].map(({ entries }) => entries.find(wanted, 0))
      assert.notEqual(expected, "unsure")
      if (found !== "unsure") assert.equal(found?.at, (expected as { at: number })?.at, `seed ${seed}, record ${at}`)
    }
    few.entries.shrinkTo(0)
    assert.equal(few.share.bytes, 0)
  }
})

test("the outcome of a new job needs no search, and neither does any key once the forgotten records are deleted", () => {
  const { entries } = counted()
  entries.add("old", 0, done(5))
  entries.shrinkTo(0)
  entries.add("new", 1, done(6))
  const find = (key: string, logStartOffset: number) => entries.find({ key, awaited: -1, logEnd: 7 }, logStartOffset)
  assert.deepEqual([typeof find("new", 0), find("old", 0), find("old", 1)], ["object", "unsure", undefined])
})
