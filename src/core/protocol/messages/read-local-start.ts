/**
 * ReadLocalStart: returns what a follower needs to continue after the records that are only in the object store. Only
 * Ottla has it.
 */
import { array, bool, bytes, int16, int32, int64, uuid } from "../field.js"
import { api } from "../message.js"

export const readLocalStart = api({
  name: "ReadLocalStart",
  key: 20_008,
  versions: "0",
  flexible: "0+",
  unlisted: true,
  request: {
    topicId: uuid(),
    partition: int32(),
    currentLeaderEpoch: int32(),
    // the follower has no records, so it may also skip local segments that are copied already (KIP-1023)
    isEmpty: bool(),
  },
  response: {
    // OFFSET_OUT_OF_RANGE: the leader has all records on its disk
    errorCode: int16(),
    logStartOffset: int64({ default: -1 }),
    // where the follower continues
    offset: int64({ default: -1 }),
    // the leader epochs that begin below `offset`
    epochs: array({ epoch: int32(), startOffset: int64() }),
    // the producer snapshot at `offset`
    producers: bytes(),
  },
})
