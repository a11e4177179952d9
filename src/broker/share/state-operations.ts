/** Translates between the calls of the share coordinator and the partitions in its requests and responses. */
import type { LeaderEpoch, Offset } from "../../core/base/ids.js"
import {
  failedRead,
  failedSummary,
  type ShareKey,
  type ShareStates,
  type StateBatch,
  type StateRead,
  type StateResult,
  type StateSummary,
  type StateWrite,
} from "../coordinator/share/contract.js"
import {
  deleteShareGroupState,
  initializeShareGroupState,
  readShareGroupState,
  readShareGroupStateSummary,
  type shareStateApis,
  writeShareGroupState,
} from "../../core/protocol/messages/share-state.js"

/** `Fields` are those of a partition in the request, without its number. */
export interface StateOperation<Fields = object, Result extends StateResult = StateResult> {
  readonly api: (typeof shareStateApis)[number]
  run(states: ShareStates, key: ShareKey, fields: Fields): Promise<Result>
  failed(failure: StateResult): Result
  /** Both are needed only if a partition of the response has other fields than the result. */
  toResponse?(result: Result): StateResult
  fromResponse?(partition: StateResult): Result
}

interface WithBatches {
  readonly stateBatches: readonly StateBatch[]
}

const same = (failure: StateResult): StateResult => failure

const initialize: StateOperation<{ stateEpoch: number; startOffset: Offset }> = {
  api: initializeShareGroupState,
  run: (states, key, { stateEpoch, startOffset }) => states.initialize(key, stateEpoch, startOffset),
  failed: same,
}

const read: StateOperation<{ leaderEpoch: LeaderEpoch; pageFrom: Offset }, StateRead> = {
  api: readShareGroupState,
  run: (states, key, { leaderEpoch, pageFrom }) => states.read(key, leaderEpoch, pageFrom),
  failed: failedRead,
  toResponse: ({ batches, ...result }) => ({ ...result, stateBatches: batches }),
  fromResponse: ({ stateBatches, ...result }: Omit<StateRead, "batches"> & WithBatches) => ({
    ...result,
    batches: stateBatches,
  }),
}

const write: StateOperation<Omit<StateWrite, "batches"> & WithBatches> = {
  api: writeShareGroupState,
  run: (states, key, { stateEpoch, leaderEpoch, startOffset, deliveryCompleteCount, stateBatches }) =>
    states.write(key, { stateEpoch, leaderEpoch, startOffset, deliveryCompleteCount, batches: stateBatches }),
  failed: same,
}

const remove: StateOperation = { api: deleteShareGroupState, run: (states, key) => states.delete(key), failed: same }

const summary: StateOperation<{ leaderEpoch: LeaderEpoch }, StateSummary> = {
  api: readShareGroupStateSummary,
  run: (states, key) => states.summary(key),
  failed: failedSummary,
}

export const stateOperations = { initialize, read, write, delete: remove, summary }
