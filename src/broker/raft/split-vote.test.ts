import assert from "node:assert/strict"
import { test } from "node:test"
import { MemoryLog } from "./fixtures/memory-log.js"
import { coreOf, directory, indulge, vote } from "./fixtures/one-core.js"
import type { OutgoingVote } from "./requests.js"

for (const [id, rivalOffset, isFirst] of [
  [1, 2, true],
  [3, 2, false],
  [3, 1, true],
] as const)
  test(`beside a silent voter, node ${id} ${isFirst ? "ends" : "waits in"} a split vote with node 2 at offset ${rivalOffset}`, () => {
    const core = coreOf({ self: { id, directoryId: directory }, log: MemoryLog.of(1, 1) })
    indulge(core)
    core.onTick(1000)
    const preVote = core.take()!.send.find(({ to }) => to === 2) as OutgoingVote
    core.onVoteAnswer(preVote, { errorCode: 0, leaderId: -1, epoch: core.epoch, granted: true }, 1000)
    core.onPersisted(core.take()!.persist!, 1000)
    core.onVote(vote({ epoch: core.epoch, lastEpoch: 1, lastOffset: rivalOffset }), undefined, 1000)
    core.onTick(1100)
    assert.equal(core.role, "candidate")
    core.onTick(1200)
    assert.equal(core.role, isFirst ? "prospective" : "candidate")
  })
