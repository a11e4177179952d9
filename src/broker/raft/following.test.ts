import assert from "node:assert/strict"
import { test } from "node:test"
import { Errors } from "../../core/protocol/errors.js"
import { coreOf, indulge } from "./fixtures/one-core.js"
import { testTiming, votersOf } from "./fixtures/raft-test.js"
import type { OutgoingFetch } from "./requests.js"

const { fetchTimeoutMs } = testTiming

/** An observer last hears leader 2 at time 0, and a voter names it again at `namedMs`. Returns whom it asks next. */
function askedAfter(namedMs: number): number | undefined {
  const core = coreOf({ voters: votersOf([2, 3, 4]) })
  const fetchAt = (nowMs: number): OutgoingFetch | undefined => {
    core.onTick(nowMs)
    return indulge(core).findLast((request) => request.kind === "fetch")
  }
  const answer = { leaderId: 2, epoch: 4, comparison: { kind: "valid" }, highWatermark: 0 } as const
  const hint = { ...answer, errorCode: Errors.NOT_LEADER_OR_FOLLOWER }
  core.onFetchAnswer(fetchAt(0)!, hint, 0)
  core.onFetchAnswer(fetchAt(0)!, { ...answer, errorCode: Errors.NONE }, 0)
  core.onAppended(true, 0)
  core.onFetchAnswer(fetchAt(fetchTimeoutMs)!, hint, namedMs)
  assert.equal(fetchAt(namedMs)?.to, 2)
  return fetchAt(namedMs + fetchTimeoutMs / 4)?.to
}

test("an observer that is sent back to its silent leader soon searches again, but does not hurry it for ever", () => {
  assert.deepEqual([askedAfter(fetchTimeoutMs), askedAfter(2 * fetchTimeoutMs)], [-1, undefined])
})
