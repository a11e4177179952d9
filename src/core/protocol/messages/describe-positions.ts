/**
 * DescribePositions: a group coordinator asks the leader of partitions what it needs for the lag. Only Ottla has it.
 */
import { array, int16, int32, int64, string } from "../field.js"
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
    }),
  },
  response: {
    errorCode: int16(),
    // in the order of the request
    positions: array({
      // the log start offset and the high watermark; -1: not known, as below
      start: int64(),
      end: int64(),
      // of the first record from `offset` on; 0: there is none
      ageMs: int64(),
    }),
  },
})
