/** Records of `__share_group_state`: the whole state of a share partition, and the changes after it (KIP-932). */
import { bool, int32, int64, string, uuid } from "../field.js"
import { record } from "../message.js"
import { stateBatches } from "./share-state.js"

const keyFields = () => ({ groupId: string(), topicId: uuid(), partition: int32() })
const deliveryCompleteCount = () => int32({ taggedVersions: "0+", tag: 0, default: -1 })

export const shareSnapshotKey = record({
  name: "ShareSnapshotKey",
  key: 0,
  versions: "0",
  flexible: "none",
  fields: keyFields(),
})

export const shareSnapshotValue = record({
  name: "ShareSnapshotValue",
  key: 0,
  versions: "0",
  flexible: "0+",
  fields: {
    snapshotEpoch: int32(),
    stateEpoch: int32(),
    leaderEpoch: int32(),
    startOffset: int64(),
    deliveryCompleteCount: deliveryCompleteCount(),
    createTimestamp: int64(),
    // differs from createTimestamp if the snapshot was written only so that older records can be deleted
    writeTimestamp: int64(),
    stateBatches: stateBatches(),
    // Only Ottla: the batches follow in updates. The older records are needed until the one with isLastPart.
    hasParts: bool({ taggedVersions: "0+", tag: 10_000, default: false }),
  },
})

export const shareUpdateKey = record({
  name: "ShareUpdateKey",
  key: 1,
  versions: "0",
  flexible: "none",
  fields: keyFields(),
})

export const shareUpdateValue = record({
  name: "ShareUpdateValue",
  key: 1,
  versions: "0",
  flexible: "0+",
  fields: {
    snapshotEpoch: int32(),
    leaderEpoch: int32(),
    startOffset: int64(),
    deliveryCompleteCount: deliveryCompleteCount(),
    stateBatches: stateBatches(),
    isLastPart: bool({ taggedVersions: "0+", tag: 10_000, default: false }),
  },
})
