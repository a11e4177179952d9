/**
 * Deliberate faults in transactions and compaction, which the transactions workload must find.
 *
 * `mutants.ts` describes how faults are applied.
 */
import type { Mutant } from "./mutants.js"

const one = (name: string, file: string, find: string, replace: string): Mutant => ({
  name,
  edits: [{ file, find, replace }],
  workload: "transactions",
})

const rules = "broker/coordinator/transaction/transaction.js"
const shard = "broker/coordinator/transaction/transaction-shard.js"
const sender = "broker/coordinator/transaction/marker-sender.js"
const markers = "broker/requests/api/write-txn-markers.js"
const leader = "broker/replication/partition-transactions.js"
const unstable = "broker/storage/producers/unstable-transactions.js"
const index = "broker/storage/producers/transaction-index.js"
const producers = "broker/storage/producers/producer-state.js"
const offsets = "broker/coordinator/group/pending-offsets.js"
const cleaner = "broker/storage/compaction/batch-cleaner.js"
const compaction = "broker/storage/compaction/log-compaction.js"
const walk = "broker/storage/compaction/transaction-walk.js"

export const transactionMutants: readonly Mutant[] = [
  one(
    "decides every transaction as committed",
    rules,
    "const status = isCommit ? statuses.prepareCommit : statuses.prepareAbort;",
    "const status = statuses.prepareCommit;",
  ),
  one(
    "forgets the partitions that a transaction had before",
    rules,
    "transactionPartitions: merged(partitions, missing),",
    "transactionPartitions: missing,",
  ),
  one(
    "ends a transaction without its partitions",
    rules,
    "transactionPartitions: isOngoing ? current.transactionPartitions : [],",
    "transactionPartitions: [],",
  ),
  one(
    "adds partitions to a transaction that is being ended",
    rules,
    "if (isEnding(current)) return Errors.CONCURRENT_TRANSACTIONS;\n  if (current.producerId !== producer.producerId)",
    "if (current.producerId !== producer.producerId)",
  ),
  one(
    "gives a new producer the id without ending the open transaction",
    rules,
    "if (current.transactionStatus === statuses.ongoing) return abortByCoordinator(current, transactionVersion, occasion);",
    "",
  ),
  one(
    "confirms the commit of an aborted transaction",
    rules,
    "status === statuses.completeAbort) return Errors.PRODUCER_FENCED;",
    "status === statuses.completeAbort) return Errors.NONE;",
  ),
  one(
    "keeps the epoch after a transaction of version 2",
    rules,
    "producerEpoch: Math.min(current.producerEpoch + 1, epochMax),\n    lastProducerEpoch",
    "producerEpoch: current.producerEpoch,\n    lastProducerEpoch",
  ),
  one(
    "a new coordinator does not send the markers that are missing",
    shard,
    "if (isEnding(transaction)) this.#sendMarkers(transactionalId, transaction);",
    "if (isEnding(transaction)) ;",
  ),
  one(
    "never aborts a transaction that takes too long",
    shard,
    "if (transactionTimeoutMs >= unlimitedMs) return;",
    "return;",
  ),
  one(
    "a new coordinator forgets the time limits of open transactions",
    shard,
    "this.#scheduleTimeout(transactionalId, transaction, Math.max(0, transaction.transactionTimeoutMs - openMs));",
    "",
  ),
  one(
    "sends the opposite marker for aborted transactions",
    shard,
    "isCommit: transaction.transactionStatus === statuses.prepareCommit,",
    "isCommit: true,",
  ),
  one(
    "writes a marker only to the first partition of a topic",
    sender,
    "for (const partition of partitionIds) markers.push(",
    "for (const partition of partitionIds.slice(0, 1)) markers.push(",
  ),
  one(
    "a transaction has ended with its first marker",
    sender,
    "if (--job.left === 0) job.done();",
    "job.left--;\n    job.done();",
  ),
  one(
    "counts a marker without response as written",
    sender,
    'later coordinator of the transaction", fields);\n      return;\n    }\n    this.#retry(marker);',
    'later coordinator of the transaction", fields);\n      return;\n    }\n    this.#settle(marker);',
  ),
  one(
    "acknowledges a marker before it is committed",
    markers,
    "return result.ok ? committed(services, partition, result.lastOffset + 1) : result.error;",
    "return result.ok ? Errors.NONE : result.error;",
  ),
  one(
    "a leader does not tell the coordinator about records of a new transaction",
    leader,
    "return entry === void 0 || entry.currentTxnFirstOffset < 0 || entry.producerEpoch !== producerEpoch;",
    "return false;",
  ),
  one(
    "stores records that the coordinator has refused",
    leader,
    "if (confirmation.errorCode !== Errors.NONE) return confirmation.errorCode;",
    "",
  ),
  one(
    "returns records of open transactions as committed",
    "broker/replication/partition-reads.js",
    'isolation === "read_committed" ? log.lastStableOffset',
    'isolation === "read_committed" ? log.highWatermark',
  ),
  one(
    "an open transaction does not limit readers of committed records",
    unstable,
    "if (markerOffset < 0 || markerOffset >= highWatermark) return firstOffset;",
    "if (markerOffset >= highWatermark) return firstOffset;",
  ),
  one(
    "the end of the newest transaction ends all open ones",
    unstable,
    'limit the last stable offset");\n    this.#markers.set(firstOffset, markerOffset);',
    'limit the last stable offset");\n    for (const each of this.#markers.keys()) this.#markers.set(each, markerOffset);',
  ),
  one(
    "does not list aborted transactions that began before the requested offset",
    index,
    "if (entry.firstOffset < to) found.push(entry);",
    "if (entry.firstOffset >= from && entry.firstOffset < to) found.push(entry);",
  ),
  one(
    "lists only the first aborted transaction",
    index,
    "if (entry.lastStableOffset >= to) return true;",
    "return true;",
  ),
  one(
    "does not list aborted transactions",
    "broker/storage/producers/aborted-transactions.js",
    "if (aborted?.collect(from, to, found) === true) break;",
    "",
  ),
  one(
    "a producer snapshot has no open transactions",
    producers,
    "writer.int64(entry.currentTxnFirstOffset);",
    "writer.int64(-1);",
  ),
  one(
    "reads every marker as a commit",
    producers,
    "return { isCommit: type === controlRecordTypes.commit,",
    "return { isCommit: true,",
  ),
  one(
    "a transaction begins again with each batch",
    producers,
    "const begins = open < 0 && isTransactionalBatch(bytes, at);",
    "const begins = isTransactionalBatch(bytes, at);",
  ),
  one(
    "commits the offsets of aborted transactions",
    offsets,
    "if (offsets === void 0 || !isCommit) return [];",
    "if (offsets === void 0) return [];",
  ),
  one(
    "forgets the offsets of committed transactions",
    offsets,
    "return valid.map(([, { record }]) => record);",
    "return [];",
  ),
  one(
    "the client skips committed records after an aborted transaction",
    "core/protocol/aborted-transactions.js",
    "this.#open.delete(producerId);",
    "",
  ),
  one(
    "the client returns aborted records",
    "core/protocol/aborted-transactions.js",
    "this.#open.add(next.producerId);",
    "",
  ),
  one("compaction removes the newest value of a key", cleaner, "offset >= keys.get(index)", "offset > keys.get(index)"),
  one(
    "compaction takes a value of an aborted transaction as the newest",
    compaction,
    "if (transactions.passRecords(batchProducerId(chunk, at), isTransactionalBatch(chunk, at), lastOffset))\n          return true;",
    "",
  ),
  {
    name: "compaction removes records of committed transactions as aborted",
    edits: [
      {
        file: walk,
        find: "return open !== void 0 && offset <= open.transaction.lastOffset ? open : void 0;",
        replace: "return open;",
      },
      { file: walk, find: "this.#openAborts.delete(producerId);", replace: "" },
    ],
    workload: "transactions",
  },
  one(
    "compaction removes the records of open transactions",
    compaction,
    "Math.min(this.parts.stableOffset(), unfinished.baseOffset,",
    "Math.min(unfinished.baseOffset,",
  ),
]
