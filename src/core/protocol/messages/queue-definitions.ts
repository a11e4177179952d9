/** Declares the APIs that make a share group a queue, and keep its dead letters and outcomes. Only Ottla has them. */
import { array, bool, bytes, int16, int32, int64, string } from "../field.js"
import { api } from "../message.js"

export const queueAttemptsMax = 1000

/** From a worker to a broker. It only adds to the definition, and is safe to repeat. */
export const defineQueue = api({
  name: "DefineQueue",
  key: 20_052,
  versions: "0",
  flexible: "0+",
  unlisted: true,
  request: {
    groupId: string(),
    // fromStart: also the partitions that exist already are read from their start
    topics: array({ name: string(), fromStart: bool() }),
    // empty: unchanged
    deadLetterTopic: string(),
    // deadLetterTopic counts only for topics that are new in the queue
    isRepeated: bool(),
    // 0: unchanged
    attempts: int32(),
    // a new queue does not become read_committed
    keepsIsolation: bool(),
    // 0 or more: the broker changes nothing, and responds when it has the metadata up to this offset
    awaitedOffset: int64({ default: -1 }),
    // a function of the worker chooses the topics of its dead letters
    choosesLetterTopics: bool({ taggedVersions: "0+", tag: 0 }),
  },
  response: {
    errorCode: int16(),
    // the group was no queue before
    isNew: bool({ default: false }),
    // the metadata has the change from this offset on; -1: nothing has changed
    metadataOffset: int64({ default: -1 }),
  },
})

/** From a broker to the controller: changes settings of a group if all of them have the expected values. */
export const alterQueue = api({
  name: "AlterQueue",
  key: 20_053,
  versions: "0",
  flexible: "0+",
  request: {
    groupId: string(),
    // an empty text: not set
    changes: array({ name: string(), expected: string(), value: string() }),
  },
  response: { errorCode: int16(), metadataOffset: int64({ default: -1 }) },
})

/** From the leader of a queue's partition to the leader of a partition of its dead-letter or results topic. */
export const storeLetters = api({
  name: "StoreLetters",
  key: 20_059,
  versions: "0",
  flexible: "0+",
  unlisted: true,
  // an empty principal: the broker itself
  request: { principal: string(), address: string(), topic: string(), partition: int32(), batch: bytes() },
  response: { errorCode: int16(), errorMessage: string({ nullableVersions: "0+", default: null }) },
})

/** From the leader of a queue's partition to the leader of its results topic, or of its retry topic. */
export const findOutcomes = api({
  name: "FindOutcomes",
  key: 20_072,
  versions: "0",
  flexible: "0+",
  unlisted: true,
  request: {
    topic: string(),
    leaderEpoch: int32(),
    wanted: array({ key: bytes(), awaited: int64(), logEnd: int64() }),
    // With a group, it asks for the unfinished jobs of these keys in this retry topic. `topic` is empty then.
    groupId: string({ taggedVersions: "0+", tag: 0, default: "" }),
    retryTopic: string({ taggedVersions: "0+", tag: 1, default: "" }),
    firstPartition: int32({ taggedVersions: "0+", tag: 2, default: 0 }),
  },
  response: {
    errorCode: int16(),
    // one for each key; facts: the header of its record, or "none", "forgotten" or "again"
    outcomes: array({
      facts: string(),
      value: bytes({ nullableVersions: "0+", default: null }),
      attempts: int16({ taggedVersions: "0+", tag: 0, default: -1 }),
      isFromOutbox: bool({ taggedVersions: "0+", tag: 1, default: false }),
    }),
    // for a retry topic, one for each key; state: "delayed", "ready", "running", "none" or "again"
    redriven: array(
      {
        state: string(),
        firstOffset: int64({ default: -1 }),
        attempts: int16({ default: 0 }),
        notBeforeMs: int64({ default: 0 }),
      },
      { taggedVersions: "0+", tag: 0 },
    ),
  },
})
