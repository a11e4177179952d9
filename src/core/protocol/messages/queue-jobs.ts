/**
 * SettleJobs, DescribeJobs and FindJobs: change, count and find the jobs of a queue at the leaders of their partitions.
 * Only Ottla has them.
 */
import { array, bool, bytes, int16, int32, int64, int8, string, uuid } from "../field.js"
import { api } from "../message.js"

/**
 * `renew` also gives the lock to the sender's member. `giveBack`: the job was not started, so it loses no attempt.
 * `decline`: the same for a job that the worker cannot decode; the broker chooses the delay. Brokers of release 0.7
 * refuse it with INVALID_REQUEST.
 */
export const jobActions = { accept: 1, release: 2, reject: 3, renew: 4, giveBack: 5, decline: 6 } as const

/**
 * `done`: the action has had its effect. The others have changed nothing. `finished`: the job was accepted or archived
 * before. `released`: this delivery has ended, and there is no later one. `lost`: the job was delivered again.
 * `overdue`: the job has been declined for too long, so its worker keeps the lock and stores the dead letter.
 */
export const jobOutcomes = { done: 0, finished: 1, released: 2, lost: 3, overdue: 4 } as const

/** The delivery count names the lock, so the request needs no session and can be repeated on any connection. */
export const settleJobs = api({
  name: "SettleJobs",
  key: 20_050,
  versions: "0",
  flexible: "0+",
  unlisted: true,
  request: {
    groupId: string(),
    memberId: string(),
    partitions: array({
      topicId: uuid(),
      partition: int32(),
      jobs: array({
        offset: int64(),
        // as in ShareFetch, with the uncounted deliveries
        deliveryCount: int16(),
        action: int8(),
        // for release and giveBack
        delayMs: int64({ default: 0 }),
        // for accept and reject in a queue with results: `report` is the result, if there is one, or the error.
        // For accept without `isReported`, it can say why the result cannot be stored.
        isReported: bool({ taggedVersions: "0+", tag: 0, default: false }),
        report: bytes({ taggedVersions: "0+", tag: 1, nullableVersions: "0+", default: null }),
      }),
    }),
  },
  response: {
    errorCode: int16(),
    // the duration of renewed locks
    lockMs: int32(),
    // in the order of the request; outcomes: one for each job, or none with an error
    partitions: array({ errorCode: int16(), outcomes: array(int8()) }),
  },
})

export const listedStates = { none: 0, ready: 1, delayed: 2 } as const
export const listedRetries = { included: 0, excluded: 1, only: 2 } as const

export const describeJobs = api({
  name: "DescribeJobs",
  key: 20_051,
  versions: "0",
  flexible: "0+",
  unlisted: true,
  request: {
    groupId: string(),
    partitions: array({ topicId: uuid(), partition: int32() }),
    // One of `listedStates`. Such jobs of the first partition are listed, and nothing is counted.
    listedState: int8({ taggedVersions: "0+", tag: 0, default: 0 }),
    listedFrom: int64({ taggedVersions: "0+", tag: 1, default: 0 }),
    listedMax: int32({ taggedVersions: "0+", tag: 2, default: 0 }),
    // One of `listedRetries`: whether a list of delayed jobs has those that have had an attempt.
    listedRetries: int8({ taggedVersions: "0+", tag: 3, default: 0 }),
  },
  response: {
    errorCode: int16(),
    // null: the group has named none
    deadLetterTopic: string({ nullableVersions: "0+", default: null }),
    // in the order of the request
    partitions: array({
      errorCode: int16(),
      // the first unfinished offset; -1: the group has not started in this partition, and all numbers are 0
      startOffset: int64({ default: -1 }),
      ready: int64({ default: 0 }),
      delayed: int64({ default: 0 }),
      running: int64({ default: 0 }),
      // they have no attempts left, and their dead letters are not stored yet
      awaitingLetter: int64({ default: 0 }),
      // a part of `ready` that the broker has not read yet; it can contain delayed and aborted records
      unexamined: int64({ default: 0 }),
      // the timestamp of the first ready job, or the end of its delay; -1: there is none
      oldestReadyMs: int64({ default: -1 }),
      // why records are not delivered or letters are not stored
      obstacle: string({ nullableVersions: "0+", default: null }),
      // in the order of their offsets; notBeforeMs: 0 if the job was never delayed
      jobs: array({ offset: int64(), deliveryCount: int16(), notBeforeMs: int64() }, { taggedVersions: "0+", tag: 0 }),
      // where the list continues; -1: it is complete
      nextOffset: int64({ taggedVersions: "0+", tag: 1, default: -1 }),
      // the part of `delayed` that has had an attempt
      retrying: int64({ taggedVersions: "0+", tag: 2, default: 0 }),
      // with priorities: the best ones, and the tenants with the most ready jobs
      priorities: array({ priority: int64(), ready: int64() }, { taggedVersions: "0+", tag: 3 }),
      tenants: array({ tenant: string(), ready: int64() }, { taggedVersions: "0+", tag: 4 }),
    }),
    // the group's settings for its rules
    rules: array({ name: string(), value: string() }, { taggedVersions: "0+", tag: 0 }),
    // a function of the workers chooses the topics of dead letters
    choosesLetterTopics: bool({ taggedVersions: "0+", tag: 1 }),
  },
})

/**
 * `unreported`: it is done, but has no result. `forgotten`: the broker may lack the key, because it is
 * beyond a budget. `again`: the question must be repeated.
 */
export const jobStates = {
  unknown: 0,
  delayed: 1,
  ready: 2,
  running: 3,
  done: 4,
  unreported: 5,
  failed: 6,
  cancelled: 7,
  forgotten: 8,
  again: 9,
} as const
export type JobStateName = keyof typeof jobStates

export const findJobs = api({
  name: "FindJobs",
  key: 20_071,
  versions: "0",
  flexible: "0+",
  unlisted: true,
  request: {
    groupId: string(),
    partitions: array({
      topicId: uuid(),
      partition: int32(),
      jobs: array({
        key: bytes(),
        // that of the first response, or -1. The broker reads up to there, which may wait for a transaction.
        logEnd: int64(),
        // the offset of an unfinished job in an earlier response, or -1. The jobs after it need not end.
        awaited: int64(),
      }),
    }),
  },
  response: {
    errorCode: int16(),
    errorMessage: string({ nullableVersions: "0+", default: null }),
    // both in the order of the request
    partitions: array({
      errorCode: int16(),
      errorMessage: string({ nullableVersions: "0+", default: null }),
      logEnd: int64({ default: -1 }),
      // why a question may have to be repeated for long
      obstacle: string({ nullableVersions: "0+", default: null }),
      jobs: array({
        state: int8(),
        // of the newest job of the key, or -1 if that is not known yet; after a redrive, the offset before it
        offset: int64(),
        // the result, or why there is none
        value: bytes({ nullableVersions: "0+", default: null }),
        // those that have begun; -1: unknown
        attempts: int16({ taggedVersions: "0+", tag: 0, default: -1 }),
        // the end of its delay, or 0
        notBeforeMs: int64({ taggedVersions: "0+", tag: 1, default: 0 }),
        // for a job that has ended
        isFromOutbox: bool({ taggedVersions: "0+", tag: 2, default: false }),
        // it waits for a worker that can decode it
        isDeclined: bool({ taggedVersions: "0+", tag: 3, default: false }),
      }),
    }),
  },
})
