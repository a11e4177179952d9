import assert from "node:assert/strict"
import { test } from "node:test"
import { Poll, PollLedger } from "./poll-ledger.js"
import { SlowPolls } from "./slow-polls.js"

const partition = { topic: "t", partition: 0 }
const clock = { monotonicMs: () => 0, wallMs: () => 0 }

for (const gathers of [false, true])
  test(`a commit counts only for records whose response has left, ${gathers ? "without" : "with"} holds`, () => {
    const host = { leaseMs: () => 1000, position: () => 4, changed: () => {} }
    const ledger = new PollLedger(clock, host, new SlowPolls(clock), gathers)
    const committed = (): number => ledger.commit([{ ...partition, offset: 4 }], false)[0]!.offset
    const poll = new Poll()
    ledger.take(poll, partition, [0, 1, 2, 3])
    assert.deepEqual([committed(), poll.isIntact], [0, true])
    ledger.responded(poll)
    assert.equal(committed(), 4)
  })
