import assert from "node:assert/strict"
import { test } from "node:test"
import { emptyImage } from "./image.js"
import { replay } from "./replay.js"
import { type Continuation, continuation, restoredRecords } from "./restored.js"

const backup = { endOffset: 100, epoch: 3 }
const at = (time: string, last = [backup]) => continuation(last, Date.parse(time)) as Continuation

test("each restore continues with higher numbers than the one before, even from an older backup", () => {
  const first = at("2026-12-21T10:00:00Z")
  const second = at("2026-12-21T10:00:30Z")
  for (const key of ["endOffset", "epoch", "leaderEpoch", "producerId"] as const) assert.ok(second[key] > first[key])
  // A clock that was set back does not matter if the node has its former log.
  const late = at("2026-12-21T09:00:00Z", [backup, second])
  assert.ok(late.endOffset > second.endOffset && late.epoch > second.epoch)
})

test("an impossible clock is reported", () => {
  assert.match(String(continuation([backup], 0)), /the clock shows 1970/)
  assert.match(String(continuation([backup], Date.UTC(2200, 0, 1))), /the clock shows 2200/)
})

test("epochs fit into 31 bits and offsets into exact numbers for decades", () => {
  const { epoch, endOffset, producerId } = at("2080-01-01T00:00:00Z")
  assert.ok(epoch < 2 ** 31 && Number.isSafeInteger(endOffset * 2) && Number.isSafeInteger(producerId * 2))
})

test("restored partitions have no leader, and none of their numbers is used again", () => {
  const from = at("2026-12-21T10:00:00Z")
  const topicId = "AAAAAAAAAAAAAAAAAAAAAQ"
  const partition = {
    ...{ topicId, partitionId: 0, replicas: [1, 2, 3], isr: [1], eligibleLeaderReplicas: [2], lastKnownElr: [3] },
    replicaChoice: 0,
    ...{ leader: 1, leaderEpoch: 4, partitionEpoch: 9, leaderRecoveryState: 0 },
    ...{ addingReplicas: [], removingReplicas: [], directories: [] },
  }
  const withTopic = replay(emptyImage, { type: "TopicRecord", value: { name: "t", topicId } }, 1, 1)
  const image = replay(withTopic, { type: "PartitionRecord", value: partition }, 2, 1)
  const records = [...restoredRecords({ ...image, nextProducerId: 5000 }, from)]
  const { leader, isr, eligibleLeaderReplicas, lastKnownElr, leaderEpoch, partitionEpoch } = records.find(
    (record) => record.type === "PartitionRecord",
  )!.value
  assert.deepEqual([leader, isr, eligibleLeaderReplicas, lastKnownElr], [-1, [], null, null])
  assert.deepEqual([leaderEpoch, partitionEpoch], [from.leaderEpoch, from.leaderEpoch])
  assert.deepEqual(records.slice(-1), [
    { type: "ProducerIdsRecord", value: { brokerId: -1, brokerEpoch: -1, nextProducerId: from.producerId } },
  ])
})
