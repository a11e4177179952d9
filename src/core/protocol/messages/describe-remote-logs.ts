/**
 * DescribeRemoteLogs: returns which records of partitions are on the leader's disk and in the object store. Only Ottla
 * has it.
 */
import { array, bool, int16, int32, int64, string } from "../field.js"
import { api } from "../message.js"

export const describeRemoteLogs = api({
  name: "DescribeRemoteLogs",
  key: 20_009,
  versions: "0",
  flexible: "0+",
  unlisted: true,
  request: {
    topics: array({ name: string(), partitions: array(int32()) }),
  },
  response: {
    // such as `s3://events`; null: the broker has no tiered storage
    store: string({ nullableVersions: "0+", default: null }),
    topics: array({
      name: string(),
      partitions: array({
        partitionIndex: int32(),
        // NOT_LEADER_OR_FOLLOWER: another broker leads it
        errorCode: int16(),
        // `remote.storage.enable`
        isTiered: bool({ default: false }),
        logStartOffset: int64({ default: -1 }),
        localStartOffset: int64({ default: -1 }),
        highWatermark: int64({ default: -1 }),
        localBytes: int64({ default: -1 }),
        // exclusive; `logStartOffset` if nothing is copied; this and the next four are -1 while the list of remote
        // segments is not known
        remoteEndOffset: int64({ default: -1 }),
        remoteSegments: int32({ default: -1 }),
        remoteBytes: int64({ default: -1 }),
        // of full segments that are not copied yet
        copyLagSegments: int32({ default: -1 }),
        copyLagBytes: int64({ default: -1 }),
        // why copying, reading or deleting fails now
        problem: string({ nullableVersions: "0+", default: null }),
      }),
    }),
  },
})
