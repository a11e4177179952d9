import assert from "node:assert/strict"
import { test } from "node:test"
import { zeroUuid } from "../../core/base/ids.js"
import { formatQuorumState, parseQuorumState } from "./quorum-state.js"

// Written by Apache Kafka 4.3.1 with static voters.
const kafkas =
  '{"clusterId":"","leaderId":1,"leaderEpoch":1,"votedId":-1,"appliedOffset":0,"currentVoters":[{"voterId":1}],"data_version":0}'

test("a file of Apache Kafka is read, and written again byte for byte", () => {
  const state = parseQuorumState(kafkas)!
  assert.deepEqual(state, {
    election: { leaderId: 1, leaderEpoch: 1, votedId: -1, votedDirectoryId: zeroUuid },
    dataVersion: 0,
    currentVoters: [1],
  })
  assert.equal(formatQuorumState(state, [1]), kafkas)
})

test("a vote without a leader survives, and both versions are read as they were written", () => {
  for (const dataVersion of [0, 1] as const) {
    const votedDirectoryId = dataVersion === 1 ? "AAAAAAAAAAAAAAAAAAAACQ" : zeroUuid
    const state = { election: { leaderId: -1, leaderEpoch: 4, votedId: 2, votedDirectoryId }, dataVersion }
    const currentVoters = dataVersion === 1 ? undefined : [2]
    assert.deepEqual(parseQuorumState(formatQuorumState(state, [2])), { ...state, currentVoters })
  }
})

test("an invalid file does not count as an empty quorum state", () => {
  for (const text of [
    "",
    "{",
    "null",
    "[]",
    '{"leaderEpoch":1}',
    '{"leaderEpoch":"1","data_version":0}',
    '{"data_version":1}',
  ]) {
    assert.equal(parseQuorumState(text), undefined, text)
  }
})
