/**
 * AlterMirrorPartitions: a leader asks the controller to change the state of mirrored partitions. Only Ottla has it.
 *
 * A change is refused unless the broker leads the partition in `leaderEpoch` and its state has `stateEpoch`.
 */
import { array, bool, int8, int16, int32, int64, string, uuid } from "../field.js"
import { api } from "../message.js"

export const alterMirrorPartitions = api({
  name: "AlterMirrorPartitions",
  key: 20_011,
  versions: "0",
  flexible: "0+",
  unlisted: true,
  request: {
    brokerId: int32(),
    partitions: array({
      topicId: uuid(),
      partitionIndex: int32(),
      leaderEpoch: int32(),
      stateEpoch: int32(),
      // the new state, which may be the current one
      state: int8(),
      // the partition needs a new leader epoch, above this one; -1: unchanged, as below
      epochAbove: int32({ default: -1 }),
      // with LOG_ALIGNMENT and ULE_RECOVERY: all records are removed and copied again
      startsAgain: bool({ default: false }),
      // with STOPPED: the epoch of the last mirrored record, and the offset after it
      lastMirroredEpoch: int32({ default: -1 }),
      lastMirroredOffset: int64({ default: -1 }),
      // copying continues here, because the source has deleted records before they were copied
      gapEndOffset: int64({ default: -1 }),
      // wall time at which the partition had all records of the source
      caughtUpAtMs: int64({ default: -1 }),
      // a fail-back removes the records from here on
      removedFromOffset: int64({ default: -1 }),
      // with FAILED: the reason; otherwise a lasting remark for the operator
      remark: string({ nullableVersions: "0+", default: null }),
      // the alignment keeps the records below it
      keptEndOffset: int64({ taggedVersions: "0+", tag: 0, default: -1 }),
      // a copy begins at the source's leader of this epoch: at `caughtUpAtMs`, or after the removal of `startsAgain`
      firstCopyEpoch: int32({ taggedVersions: "0+", tag: 1, default: -1 }),
    }),
  },
  response: {
    errorCode: int16(),
    // in the order of the request
    partitions: array({ errorCode: int16() }),
  },
})
