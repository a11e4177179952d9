/**
 * Deliberate faults in replication, which the cluster workload must find.
 *
 * They concern the high watermark, joining the in-sync replicas, and how a follower copies its leader's log.
 * `mutants.ts` describes how faults are applied.
 */
import type { Mutant } from "./mutants.js"

const one = (name: string, file: string, find: string, replace: string): Mutant => ({
  name,
  edits: [{ file, find, replace }],
  workload: "cluster",
})

export const replicationMutants: readonly Mutant[] = [
  one(
    "replication: the high watermark waits for no follower",
    "broker/replication/leader-state.js",
    "this.waitsFor(follower, logEndOffset, brokers)",
    "false",
  ),
  one(
    "replication: a follower that has not fetched in this leadership does not count",
    "broker/replication/leader-state.js",
    "if (follower.safeOffset < offset &&",
    "if (follower.safeOffset >= 0 && follower.safeOffset < offset &&",
  ),
  one(
    "replication: positions of the last leadership count",
    "broker/replication/leader-state.js",
    "safeOffset = -1;",
    "safeOffset = Number.MAX_SAFE_INTEGER;",
  ),
  one(
    "replication: the high watermark moves below min ISR",
    "broker/replication/partition-offsets.js",
    "if (leadership === void 0 || leadership.isUnderMinIsr(log.config.minInsyncReplicas)) return;",
    "if (leadership === void 0) return;",
  ),
  one(
    "replication: a proposal to leave the in-sync set counts before it is decided",
    "broker/replication/leader-state.js",
    "return this.#state.isr.includes(brokerId) || this.#proposed?.includes(brokerId) === true;",
    "return (this.#proposed ?? this.#state.isr).includes(brokerId);",
  ),
  one(
    "replication: a follower joins before it has what is committed",
    "broker/replication/leader-state.js",
    "if (this.isInSync(brokerId) || safeOffset < highWatermark || safeOffset < this.epochStartOffset) continue;",
    "if (this.isInSync(brokerId)) continue;",
  ),
  one(
    "replication: a follower tells what it has not synced",
    "broker/replication/fetch-session.js",
    "flushedOffset: state.reportedSafeOffset",
    "flushedOffset: log.logEndOffset",
  ),
  one(
    "replication: a follower is cut to its high watermark (KIP-101)",
    "broker/replication/follower-state.js",
    "return Math.min(own.endOffset, leaders.endOffset, log.logEndOffset);",
    "return Math.min(log.highWatermark, log.logEndOffset - 1);",
  ),
  one(
    "replication: a leader does not notice that a follower's log diverges",
    "broker/replication/partition-reads.js",
    "if (end.leaderEpoch < request.lastFetchedEpoch || end.endOffset < request.fetchOffset) {",
    "if (false) {",
  ),
  one(
    "replication: a follower goes on without cutting where its log diverges",
    "broker/replication/fetch-answers.js",
    "this.#truncate(state, () => truncationOf(log, offset, reasons.diverged(state.partition, epochEnd)));",
    "state.forgetReports();\n    this.fetcher.ready(state, true);",
  ),
  one(
    "replication: an answer of another epoch is heard",
    "broker/replication/follower-state.js",
    "return this.reportedIn <= request;",
    "return true;",
  ),
  one(
    "replication: a follower does not learn of idempotent producers",
    "broker/storage/log/log.js",
    "const producersBefore = this.#takeInProducers(bytes);",
    'const producersBefore = origin === "replication" ? void 0 : this.#takeInProducers(bytes);',
  ),
  one(
    "replication: a follower does not write down epochs",
    "broker/storage/log/log.js",
    "const epochsBefore = this.#takeInEpochs(bytes);",
    'const epochsBefore = origin === "replication" ? void 0 : this.#takeInEpochs(bytes);',
  ),
  one(
    "replication: all in-sync replicas are one (acks)",
    "broker/requests/produce/round.js",
    "const waiters = acks === -1 ? partition.offsets.acknowledged : partition.offsets.safeHere;",
    "const waiters = partition.offsets.safeHere;",
  ),
  one(
    "replication: a follower that is new is taken to have everything",
    "broker/replication/leader-state.js",
    "follower.safeOffset = fetch.safeOffset;",
    "follower.safeOffset = logEndOffset;",
  ),
  one(
    "replication: a former leader appends for ever",
    "broker/replication/partition.js",
    "if (this.#leader === void 0 || this.#isSuperseded)",
    "if (false)",
  ),
  one(
    "replication: serves readers that know another epoch",
    "broker/replication/partition.js",
    "return currentLeaderEpoch < this.leaderEpoch ? Errors.FENCED_LEADER_EPOCH : Errors.UNKNOWN_LEADER_EPOCH;",
    "return Errors.NONE;",
  ),
  one(
    "replication: a new leader takes all that it has to be committed",
    "broker/replication/partition.js",
    "minInsyncReplicas);\n    this.offsets.advanceHighWatermark();",
    "minInsyncReplicas);\n    this.#log.updateHighWatermark(this.#log.logEndOffset);",
  ),
  one(
    "replication: what waits while a leadership ends is acknowledged",
    "broker/replication/partition.js",
    "if (wasLeader && !this.isLeader) this.offsets.fail(Errors.NOT_LEADER_OR_FOLLOWER);",
    "if (wasLeader && !this.isLeader) this.offsets.acknowledged.reached(this.#log.logEndOffset);",
  ),
  one(
    "replication: what waits while too few stay in sync is acknowledged",
    "broker/replication/partition.js",
    "this.offsets.acknowledged.failed(0, Errors.NOT_ENOUGH_REPLICAS_AFTER_APPEND);",
    "this.offsets.acknowledged.reached(this.#log.logEndOffset);",
  ),
  one(
    "replication: a retry is answered before what it repeats is safe",
    "broker/requests/produce/round.js",
    "if (acks === 0 || isSafe) {",
    "if (acks === 0 || isSafe || result.duplicate) {",
  ),
  one(
    "replication: a leader that does not know what was committed says where the log ends",
    "broker/replication/partition-offsets.js",
    "return leadership === void 0 || this.highWatermark >= leadership.epochStartOffset;",
    "return true;",
  ),
  one(
    "replication: a follower that lost records is counted as before",
    "broker/replication/leader-state.js",
    "follower.safeOffset = fetch.safeOffset;",
    "follower.safeOffset = Math.max(follower.safeOffset, fetch.safeOffset);",
  ),
  one(
    "replication: a cut leaves producers as they were",
    "broker/storage/log/log-truncation.js",
    "await this.#reloadProducers(await this.#removeSnapshotsAbove(endOffset));",
    "await this.#removeSnapshotsAbove(endOffset);",
  ),
  {
    name: "replication: a cut leaves epochs as they were (H05)",
    workload: "cluster",
    edits: [
      {
        file: "broker/storage/log/log-truncation.js",
        find: "this.#common.epochs.truncateFromEnd(endOffset);",
        replace: "",
      },
      {
        file: "broker/storage/log/leader-epoch-cache.js",
        find: "if (last.epoch < epoch && last.startOffset < startOffset) break;",
        replace: "if (last.epoch < epoch) break;",
      },
    ],
  },
  one(
    "replication: a cut leaves what is in memory",
    "broker/storage/log/log-truncation.js",
    "this.#memory.dropFrom(endOffset);\n      this.#common.epochs",
    "this.#common.epochs",
  ),
  one(
    "replication: a cut leaves a hole in what is in memory",
    "broker/storage/log/log-memory.js",
    "if (buffer.baseOffset < offset) offset = -1;",
    "",
  ),
  one(
    "replication: a cut is not on the medium before what follows",
    "broker/storage/log/log-truncation.js",
    "await file.truncate(end.position);\n        await file.sync();",
    "await file.truncate(end.position);",
  ),
  one(
    "replication: records of an epoch that the leader does not know stay (KIP-279)",
    "broker/replication/follower-state.js",
    "return Math.min(own.endOffset, leaders.endOffset, log.logEndOffset);",
    "return Math.min(leaders.endOffset, log.logEndOffset);",
  ),
  one(
    "replication: a follower tells where its log starts before that is on the medium",
    "broker/replication/fetch-session.js",
    "logStartOffset: log.durableStartOffset,",
    "logStartOffset: log.logStartOffset,",
  ),
  one(
    "replication: a deletion waits for no follower",
    "broker/replication/leader-state.js",
    "if (logStartOffset < lowest && brokers.isAlive(brokerId)) lowest = logStartOffset;",
    "",
  ),
  one(
    "replication: what was moved away or deleted while a broker was down stays",
    "broker/replication/replica-logs.js",
    "if (isRemoved(log)) removed.push(log);",
    "",
  ),
  one(
    "replication: a new replica continues its copy at another leader",
    "broker/replication/replica-manager.js",
    "after.leader !== before.leader ||",
    "before.leader === -1 ||",
  ),
  one(
    "replication: a replica on a new disk does not count as new",
    "broker/replication/replica-logs.js",
    "const isNew = log.neverInSync ||",
    "const isNew =",
  ),
  one(
    "replication: who was refused need not come first",
    "broker/storage/producers/refused-batches.js",
    "home.awaitAgain(records);",
    "{}",
  ),
  one(
    "replication: who came before the partition need not come first",
    "broker/storage/producers/refused-batches.js",
    "this.absent.awaitedOf(topic, partition).awaitFrom(producerId, producerEpoch, sequence);",
    "{}",
  ),
]
