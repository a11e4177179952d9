/**
 * The APIs of the share coordinator, with which brokers store the state of share partitions (KIP-932).
 *
 * New in v1 of WriteShareGroupState and ReadShareGroupStateSummary: the number of finished records (KIP-1226).
 * Tags from 10000 on are Ottla's own; `coordinator/share/contract.ts` describes them.
 */
import { array, bool, type Fields, int16, int32, int64, int8, string, uuid } from "../field.js"
import { api } from "../message.js"

export const stateBatches = () =>
  array({
    firstOffset: int64(),
    lastOffset: int64(),
    deliveryState: int8(),
    deliveryCount: int16(),
    uncounted: int16({ taggedVersions: "0+", tag: 10_000, default: 0 }),
    notBeforeMs: int64({ taggedVersions: "0+", tag: 10_001, default: 0 }),
    declines: int8({ taggedVersions: "0+", tag: 10_002, default: 0 }),
  })

const request = <F extends Fields>(fields: F) => ({
  groupId: string(),
  topics: array({ topicId: uuid(), partitions: array({ partition: int32(), ...fields }) }),
})

const response = <F extends Fields>(fields: F) => ({
  results: array({
    topicId: uuid(),
    partitions: array({
      partition: int32(),
      errorCode: int16(),
      errorMessage: string({ nullableVersions: "0+", default: null }),
      ...fields,
    }),
  }),
})

/** Records at or above the start offset that are acknowledged or archived. */
const deliveryCompleteCount = () => int32({ versions: "1+", ignorable: true, default: -1 })

export const initializeShareGroupState = api({
  name: "InitializeShareGroupState",
  key: 83,
  versions: "0",
  flexible: "0+",
  request: request({ stateEpoch: int32(), startOffset: int64() }),
  response: response({}),
})

export const readShareGroupState = api({
  name: "ReadShareGroupState",
  key: 84,
  versions: "0",
  flexible: "0+",
  request: request({ leaderEpoch: int32(), pageFrom: int64({ taggedVersions: "0+", tag: 10_000, default: -1 }) }),
  response: response({
    stateEpoch: int32(),
    startOffset: int64(),
    stateBatches: stateBatches(),
    hasMore: bool({ taggedVersions: "0+", tag: 10_000, default: false }),
  }),
})

export const writeShareGroupState = api({
  name: "WriteShareGroupState",
  key: 85,
  versions: "0-1",
  flexible: "0+",
  request: request({
    stateEpoch: int32(),
    leaderEpoch: int32(),
    startOffset: int64(),
    deliveryCompleteCount: deliveryCompleteCount(),
    stateBatches: stateBatches(),
  }),
  response: response({}),
})

export const deleteShareGroupState = api({
  name: "DeleteShareGroupState",
  key: 86,
  versions: "0",
  flexible: "0+",
  request: request({}),
  response: response({}),
})

export const readShareGroupStateSummary = api({
  name: "ReadShareGroupStateSummary",
  key: 87,
  versions: "0-1",
  flexible: "0+",
  request: request({ leaderEpoch: int32() }),
  response: response({
    stateEpoch: int32(),
    leaderEpoch: int32(),
    startOffset: int64(),
    deliveryCompleteCount: deliveryCompleteCount(),
  }),
})

export const shareStateApis = [
  initializeShareGroupState,
  readShareGroupState,
  writeShareGroupState,
  deleteShareGroupState,
  readShareGroupStateSummary,
] as const
