/** Records of `__remote_log_metadata`: which segments are in the object store (KIP-405). They have no keys. */
import { array, bool, bytes, int32, int64, int8, string, struct, uuid } from "../field.js"
import { record } from "../message.js"

const topicIdPartition = struct({ name: string(), id: uuid(), partition: int32() })
const remoteLogSegmentId = struct({ topicIdPartition, id: uuid() })

export const remoteLogSegmentMetadataRecord = record({
  name: "RemoteLogSegmentMetadataRecord",
  key: 0,
  versions: "0",
  flexible: "0+",
  fields: {
    remoteLogSegmentId,
    startOffset: int64(),
    // inclusive
    endOffset: int64(),
    brokerId: int32(),
    maxTimestampMs: int64(),
    eventTimestampMs: int64(),
    segmentLeaderEpochs: array({ leaderEpoch: int32(), offset: int64() }),
    segmentSizeInBytes: int32(),
    customMetadata: bytes({ nullableVersions: "0+", default: null }),
    remoteLogSegmentState: int8(),
    txnIndexEmpty: bool({ taggedVersions: "0+", tag: 0 }),
  },
})

export const remoteLogSegmentMetadataUpdateRecord = record({
  name: "RemoteLogSegmentMetadataUpdateRecord",
  key: 1,
  versions: "0",
  flexible: "0+",
  fields: {
    remoteLogSegmentId,
    brokerId: int32(),
    eventTimestampMs: int64(),
    customMetadata: bytes({ nullableVersions: "0+", default: null }),
    remoteLogSegmentState: int8(),
  },
})

export const remotePartitionDeleteMetadataRecord = record({
  name: "RemotePartitionDeleteMetadataRecord",
  key: 2,
  versions: "0",
  flexible: "0+",
  fields: {
    topicIdPartition,
    brokerId: int32(),
    eventTimestampMs: int64(),
    // 0: marked, 1: started, 2: finished
    remotePartitionDeleteState: int8(),
  },
})
