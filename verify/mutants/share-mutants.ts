/** Deliberate faults in share groups, which the share workload must find. `mutants.ts` describes how they work. */
import type { Mutant } from "./mutants.js"

/** `story`: words in the options of the seeds that can show the fault. */
const mutant = (name: string, story: string, file: string, find: string, replace: string): Mutant => ({
  name: `share: ${name}`,
  edits: [{ file: file.includes("/") ? `${file}.js` : `broker/share/${file}.js`, find, replace }],
  workload: "share",
  story,
})

const any = "story"
const faults = '"faultChance":0.15'
const window = "delivery-window"
const shard = "broker/coordinator/share/state-shard"

export const shareMutants: readonly Mutant[] = [
  mutant("does not store acquisitions", faults, window, "this.#store(run, stored.available, 0 - lock.keepMs);", ""),
  mutant(
    "forgets a rejection that waits for its letter",
    '"letters":"late"',
    window,
    "if (isArchiving) {",
    "if (false) {",
  ),
  mutant("does not store acknowledgements", faults, window, "this.#store(run, stored[state]);", ""),
  mutant(
    "delivers before the acquisition is stored",
    faults,
    "share-fetch-round",
    "target.refusal = await target.delivery.stored;",
    "",
  ),
  mutant(
    "lets any member acknowledge",
    any,
    "acknowledgements",
    "lock?.memberId !== memberId ||",
    "lock === void 0 ||",
  ),
  mutant("does not renew a lock", any, "acknowledgements", "run.lock = renewed;", "void 0;"),
  mutant(
    "ends locks early",
    any,
    "share-partition",
    "lock.isAbandoned ? 0 : settings.lockMs",
    "lock.isAbandoned ? 0 : settings.lockMs / 2",
  ),
  mutant("never ends a lock", any, "lock-ends", "lock.deadlineMs - monotonicMs", "1e3"),
  mutant(
    "releases the records of all members when one leaves",
    any,
    "lock-ends",
    "if (lock.memberId !== memberId) return;",
    "",
  ),
  mutant(
    "archives a record one delivery early",
    any,
    window,
    "attemptsOf(run) < deliveryLimit",
    "attemptsOf(run) < deliveryLimit - 1",
  ),
  mutant(
    "delivers a record again that reached its limit before a fail-over",
    faults,
    "acquisition",
    "attemptsOf(run) >= deliveryLimit",
    "false",
  ),
  mutant(
    "uses the first acknowledge type for a whole batch",
    any,
    "acknowledgements",
    "types.length === 1 ? 0 : first - firstOffset",
    "0",
  ),
  mutant(
    "moves the start over a released record",
    any,
    window,
    "isFinished(runs.all[finished])) finished++",
    '(isFinished(runs.all[finished]) || runs.all[finished].state === "available" && runs.all[finished].deliveryCount > 0)) finished++',
  ),
  mutant(
    "loads unfinished records as accepted",
    faults,
    window,
    "deliveryState < stored.accepted",
    "deliveryState < 0",
  ),
  mutant("ignores a strict limit of records", any, "acquisition", "this.demand.isStrict ? wanted", "false ? wanted"),
  mutant("delivers aborted records", "transactions", "acquisition", "if (batch.isAborted ||", "if (false ||"),
  mutant("delivers delayed records at once", "delays", window, "if (notBeforeMs > nowMs)", "if (false)"),
  mutant("never delivers a delayed record", "delays", "log-order", "if (waiting.dueMs > wallMs)", "if (true)"),
  mutant(
    "does not find delays in compressed batches",
    "delays",
    "chunk",
    "payload.includes(headerName)",
    "bytes.includes(headerName)",
  ),
  mutant("does not wake a waiting member", any, "share-partition", "this.waiters.values().next().value?.wake();", ""),
  mutant(
    "does not follow the start of the log",
    "delete-records",
    window,
    "if (offset <= this.runs.start) return 0;",
    "return 0;",
  ),
  mutant(
    "does not fence a replaced leader",
    faults,
    shard,
    "leaderEpoch !== -1 && leaderEpoch < state.leaderEpoch",
    "false",
  ),
  mutant(
    "writes snapshots without the earlier batches",
    faults,
    shard,
    "isSnapshotDue ? state.batches.copy() : new StateBatches()",
    "new StateBatches()",
  ),
]
