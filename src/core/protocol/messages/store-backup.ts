/**
 * CutLogs, CopyLogs and EndBackup: one broker makes the leaders save their logs in the object store. RecoverFromStore:
 * a replica without a leader takes the records of the store. Only Ottla has these APIs.
 */
import { array, bool, int16, int32, int64, int8, string, struct, uint32, uuid } from "../field.js"
import { api } from "../message.js"

const own = { versions: "0", flexible: "0+", unlisted: true } as const
const optionalText = string({ nullableVersions: "0+", default: null })
const result = { errorCode: int16({ default: 0 }), errorMessage: optionalText }
const partitionId = { topicId: uuid(), partition: int32() }

/** The committed part of a log at one moment. Also a part of the stored format of a backup. */
export const cutFields = {
  ...partitionId,
  leaderEpoch: int32(),
  logStartOffset: int64(),
  // the records below it are in segments of tiered storage
  fromOffset: int64(),
  // exclusive
  endOffset: int64(),
  // -1: the log is not compacted
  cleanedBelow: int64(),
  epochs: array({ epoch: int32(), startOffset: int64() }),
}

/** Whole batches of one log in a pack. Also a part of the stored format of a backup. */
export const chunkFields = {
  startOffset: int64(),
  // exclusive
  endOffset: int64(),
  pack: string(),
  position: int32(),
  bytes: int32(),
  checksum: uint32(),
}

export const cutLogs = api({
  name: "CutLogs",
  key: 20_040,
  ...own,
  request: { attempt: uuid(), stage: int8() },
  // only the response of the last stage has cuts; `wasHeld`: no transaction has begun or ended between the stages
  response: { ...result, wasHeld: bool({ default: false }), cuts: array(cutFields) },
})

export const copyLogs = api({
  name: "CopyLogs",
  key: 20_041,
  ...own,
  request: {
    attempt: uuid(),
    generation: int32(),
    number: int64(),
    ranges: array({ ...partitionId, startOffset: int64(), endOffset: int64() }),
  },
  response: {
    ...result,
    // the copy quota allows the next request after this time
    waitMs: int32({ default: 0 }),
    // for the first ranges of the request; a chunk may end before its range; `isCleaned`: offsets without records
    copies: array({ problem: optionalText, isCleaned: bool(), chunk: struct(chunkFields) }),
  },
})

export const endBackup = api({
  name: "EndBackup",
  key: 20_042,
  ...own,
  // `saved`: what the newest backup has of the broker's replicas
  request: { saved: array({ ...partitionId, endOffset: int64(), ageMs: int64() }) },
  response: result,
})

export const recoverFromStore = api({
  name: "RecoverFromStore",
  key: 20_043,
  ...own,
  request: {
    isDryRun: bool(),
    // also use all segments that are newer than the restored backup
    takesLatest: bool(),
    // leave out the records of missing and damaged objects
    acceptsMissing: bool(),
    partitions: array({ topic: string(), partition: int32() }),
  },
  response: {
    ...result,
    // in the order of the request; empty: the broker has no store
    partitions: array({
      // the work continues, and the same request gets its result later
      isRunning: bool({ default: false }),
      problem: optionalText,
      // -1: the store has no more than the replica
      endOffset: int64({ default: -1 }),
      // the offsets of groups and the transactions are of the same moment
      isConsistent: bool({ default: false }),
      notes: array(string()),
    }),
  },
})
