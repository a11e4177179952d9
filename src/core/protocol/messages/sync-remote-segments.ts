/**
 * SyncRemoteSegments: a replica reads the list of its partition's remote segments, and a leader changes it. Only Ottla
 * has it.
 *
 * It is sent to the leader of the partition of `__remote_log_metadata` that has the list.
 */
import { array, bool, int16, int32, int64, int8, string, struct, uint32, uuid } from "../field.js"
import { api } from "../message.js"

/** See `RemoteSegment`. */
const segment = {
  segmentId: uuid(),
  state: int8(),
  leaderEpoch: int32(),
  startOffset: int64(),
  endOffset: int64(),
  maxTimestamp: int64(),
  bytes: int32(),
  epochs: array({ epoch: int32(), startOffset: int64() }),
  hasAborted: bool(),
  trailerPosition: int64(),
  trailerBytes: int32(),
  trailerChecksum: uint32(),
}

export const syncRemoteSegments = api({
  name: "SyncRemoteSegments",
  key: 20_007,
  versions: "0",
  flexible: "0+",
  unlisted: true,
  request: {
    brokerId: int32(),
    partitions: array({
      topicId: uuid(),
      partition: int32(),
      // -1: the sender does not lead the partition, and changes nothing
      leaderEpoch: int32(),
      // of the last response; -1: there was none
      knownVersion: int64(),
      // a change has no effect unless the segment is in `fromState`; -1: the segment is new
      changes: array({ fromState: int8(), segment: struct(segment) }),
    }),
  },
  response: {
    // in the order of the request
    partitions: array({
      errorCode: int16(),
      errorMessage: string({ nullableVersions: "0+", default: null }),
      version: int64({ default: -1 }),
      // false: `segments` has only those that have changed since `knownVersion`
      isWholeList: bool(),
      // the highest end offset of a segment that was readable and is deleted
      deletedBelow: int64(),
      segments: array(segment),
    }),
  },
})
