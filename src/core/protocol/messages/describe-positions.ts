/**
 * DescribePositions: a group coordinator asks the leader of partitions what it needs for the lag. Only Ottla has it.
 */
import { array, bool, int16, int32, int64, string } from "../field.js"
import { api } from "../message.js"

export const describePositions = api({
  name: "DescribePositions",
  key: 20_021,
  versions: "0",
  flexible: "0+",
  unlisted: true,
  request: {
    // the most important one first
    positions: array({
      topic: string(),
      partition: int32(),
      // -1: `ageMs` is not wanted
      offset: int64(),
      // not empty: the offset is the start of this share group
      shareGroupId: string({ taggedVersions: "0+", tag: 0 }),
      asksBytes: bool({ taggedVersions: "0+", tag: 1 }),
    }),
  },
  response: {
    errorCode: int16(),
    // in the order of the request
    positions: array({
      // the log start offset and the high watermark; -1: not known, as below
      start: int64(),
      end: int64(),
      // of the first record from `offset` on; 0: there is none. For a share group: since its oldest job is due.
      ageMs: int64(),
      // the jobs of a share group that wait for their time
      delayed: int64({ taggedVersions: "0+", tag: 0, default: 0 }),
      // of the log from `offset` on, with `asksBytes`
      bytes: int64({ taggedVersions: "0+", tag: 1, default: -1 }),
    }),
  },
})
