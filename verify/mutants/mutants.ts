/**
 * Lists deliberate faults, which prove that the simulator or a test finds faults of this kind.
 *
 * Each replaces text in the built program while it is loaded (`mutated-code.ts`), in several places if one has no
 * effect alone. The text in `find` must occur exactly once: otherwise the mutant is reported as an error.
 */
import { clusterMutants } from "./cluster-mutants.js"
import { damageMutants } from "./damage-mutants.js"
import { foundByTests } from "./found-by-tests.js"
import { groupMutants } from "./group-mutants.js"
import { journalMutants } from "./journal-mutants.js"
import { lastingMutants } from "./lasting-mutants.js"
import { mirrorMutants } from "./mirror-mutants.js"
import { operationsMutants } from "./operations-mutants.js"
import { pagesMutants } from "./pages-mutants.js"
import { queueMutants } from "./queue-mutants.js"
import { readersMutants } from "./readers-mutants.js"
import { readingMutants } from "./reading-mutants.js"
import { shareMutants } from "./share-mutants.js"
import { streamsMutants } from "./streams-mutants.js"
import { tieredMutants } from "./tiered-mutants.js"
import { transactionMutants } from "./transaction-mutants.js"
import { failBackMutants } from "./fail-back-mutants.js"
import { translatedMirrorMutants } from "./translated-mirror-mutants.js"
import { restoreMutants } from "./restore-mutants.js"
import { cleanupMutants } from "./cleanup-mutants.js"
import { waitsMutants } from "./waits-mutants.js"

export interface MutantEdit {
  /** Path below `src/` in the built program. */
  readonly file: string
  readonly find: string
  readonly replace: string
}

export interface Mutant {
  readonly name: string
  readonly edits: readonly MutantEdit[]
  /** The workload that finds the fault fastest. Default: `broker`. */
  readonly workload?:
    | "broker"
    | "log"
    | "journal"
    | "lasting"
    | "slow"
    | "healing"
    | "copies"
    | "groups"
    | "reading"
    | "readers"
    | "cluster"
    | "operations"
    | "transactions"
    | "streams"
    | "mirror"
    | "queue"
    | "tiered"
    | "share"
    | "fail-back"
    | "translated-mirror"
    | "restore"
    | "waits"
    | "jobs"
    | "outcomes"
    | "pages"
    | "cleanup"
  /** Runs only seeds whose options contain these words, such as a story of the operations workload. */
  readonly story?: string
  /** The test file that finds the fault, from `found-by-tests.ts`. */
  readonly test?: string | undefined
}

const one = (name: string, file: string, find: string, replace: string): Mutant => ({
  name,
  edits: [{ file, find, replace }],
})

const logAndBrokerMutants: readonly Mutant[] = [
  one(
    "acknowledges before the sync",
    "broker/replication/partition-offsets.js",
    'if (flushPolicy === "flush") return log.flushedOffset;',
    'if (flushPolicy === "flush") return log.writtenOffset;',
  ),
  {
    name: "acknowledges before the write",
    edits: [
      {
        file: "broker/replication/partition-offsets.js",
        find: 'return flushPolicy === "replicated" ? Math.max(log.segmentOffset, log.flushedOffset) : log.logEndOffset;',
        replace: "return log.logEndOffset;",
      },
      {
        file: "broker/replication/partition-offsets.js",
        find: 'if (this.replica.log.config.flushPolicy === "memory") this.logAdvanced();',
        replace: "this.logAdvanced();",
      },
    ],
  },
  one(
    "never answers clients that wait for a commit",
    "broker/replication/partition-offsets.js",
    "this.acknowledged.reached(offset);",
    "",
  ),
  one(
    "serves beyond the high watermark",
    "broker/replication/partition-reads.js",
    "const readableOffset = readableOffsetOf(log, isolation);",
    "const readableOffset = log.logEndOffset;",
  ),
  one(
    "swallows a sync error",
    "broker/storage/directory/flusher.js",
    "this.#sync(jobs, count).then(",
    "this.#sync(jobs, count).catch(() => {}).then(",
  ),
  one(
    "tries a failed sync again",
    "broker/storage/directory/flusher.js",
    "this.#sync(jobs, count).then(",
    "this.#sync(jobs, count).catch(() => this.#sync(jobs, count)).then(",
  ),
  {
    name: "trusts what the page cache shows after a failed sync and a restart",
    workload: "log",
    edits: [
      {
        file: "broker/storage/recovery/open-log.js",
        find: "const durable = await reads.durableUpTo(tail.position, scan.position);",
        replace: "const durable = scan.position;",
      },
    ],
  },
  one(
    "accepts a torn tail",
    "broker/storage/segment/batch-scan.js",
    "if (crc !== batchChecksum(header)) return stop(checksumProblem);",
    "",
  ),
  {
    name: "trusts an index above the recovery point",
    edits: [
      {
        file: "broker/storage/recovery/open-log.js",
        find: "timeIndex }, recoveryPoint);",
        replace: "timeIndex }, Infinity);",
      },
      {
        file: "broker/storage/segment/index-resume.js",
        find: "if (batchLastOffset(header) !== offsetIndex.lastOffset || batchBaseOffset(header) < segment.baseOffset) return start;",
        replace: "",
      },
    ],
  },
  one(
    "rolls to one offset too far",
    "broker/storage/log/log.js",
    "? baseOffset : logEndOffset, options.nowMs);",
    "? baseOffset : logEndOffset + 1, options.nowMs);",
  ),
  one(
    "takes back an append but not the log's end when the disk is full",
    "broker/storage/log/log-offsets.js",
    "this.#logEndOffset = this.#writtenOffset;",
    "",
  ),
  one(
    "takes back an append but not its producer's state when the disk is full",
    "broker/storage/log/log-writer.js",
    "this.#common.producers.restore(producerId, entry);",
    "",
  ),
  one(
    "does not notify clients that wait for an append that was removed",
    "broker/storage/log/log-writer.js",
    "this.#common.listener.onAppendsLost(this.#common.logEndOffset);",
    "",
  ),
  one(
    "writes down a recovery point ahead of the sync",
    "broker/storage/log/log-common.js",
    "return unfinished ? Math.min(this.syncedOffset, unfinished.baseOffset) : this.syncedOffset;",
    "return this.logEndOffset;",
  ),
  one(
    "does not sync the folder of a new segment",
    "broker/storage/log/log-writer.js",
    "const directory = segments.some((segment) => !segment.nameDurable) ? this.#common.path : void 0;",
    "const directory = void 0;",
  ),
  one(
    "names a producer snapshot after a later offset",
    "broker/storage/segment/segment-seals.js",
    "await writeSnapshot(disk, this.#common.path, seal.nextOffset, seal.snapshot);",
    "await writeSnapshot(disk, this.#common.path, seal.nextOffset + 8, seal.snapshot);",
  ),
  one(
    "retention passes the high watermark",
    "broker/storage/deletion/retention.js",
    "if (isEmptyActive || endOffset > rules.highWatermark) break;",
    "if (isEmptyActive) break;",
  ),
  one(
    "retention deletes after half its time",
    "broker/storage/deletion/retention.js",
    "trustedMs - lastWritten > retentionMs",
    "trustedMs - lastWritten > retentionMs / 2",
  ),
  {
    name: "retention deletes one segment too many for its size",
    edits: [
      {
        file: "broker/storage/deletion/retention.js",
        find: "excessBytes - segment.size >= 0",
        replace: "excessBytes > 0",
      },
      { file: "broker/storage/deletion/deletion-reasons.js", find: " && keptBytes >= retentionBytes", replace: "" },
    ],
  },
  one(
    "does not rebuild producers from the records after a snapshot",
    "broker/storage/producers/producer-snapshots.js",
    "if (batchLastOffset(bytes, at) < from || batchProducerId(bytes, at) < 0) return true;",
    "return true;",
  ),
  one(
    "appends a duplicate again",
    "broker/storage/producers/producer-state.js",
    'kind: "duplicate",',
    'kind: "append",',
  ),
  one(
    "does not check sequences",
    "broker/storage/producers/producer-state.js",
    "if (follows(first, lastSequence)) return this.#checkTransaction(entry, bytes, at);",
    "return fineToAppend;",
  ),
  one(
    "remembers one batch of a producer in a snapshot",
    "broker/storage/producers/producer-state.js",
    "const batches = entry.batches.length === 0 ? [void 0] : entry.batches;",
    "const batches = [entry.batches.at(-1)]; count -= Math.max(0, entry.batches.length - 1); writer.patchInt32(6, count);",
  ),
  one("replaces a file without a sync", "broker/storage/files/rewritten-file.js", "await sync?.(file);", ""),
  one(
    "a stop takes a log with new records for unchanged",
    "broker/storage/log/log-writer.js",
    "this.#common.changed();\n    this.#pending.push(append);",
    "this.#pending.push(append);",
  ),
  one(
    "a stop takes a truncated log for unchanged",
    "broker/storage/log/log-writer.js",
    "this.#common.changed();\n    this.#common.appendsHeld++;",
    "this.#common.appendsHeld++;",
  ),
  one(
    "a start takes a log for closed after a crash",
    "broker/storage/directory/log-directory.js",
    "return this.cleanShutdownEpoch !== void 0 && this.highWatermarks.has(name);",
    "return true;",
  ),
  one(
    "the logs of a stop share no real sync",
    "broker/storage/directory/shared-syncs.js",
    "this.fileSystem.sync();",
    "Promise.resolve(true);",
  ),
  one(
    "forgets where logs start",
    "broker/storage/directory/log-directory.js",
    "await this.#writeCheckpoint(logStartOffsetFile, (log) => log.logStartOffset);",
    "",
  ),
  one(
    "acknowledges deleted records before that is durable",
    "broker/requests/api/delete-records.js",
    "if (!await services.replicas.checkpointLogStartOffset(partition)) return failed(Errors.KAFKA_STORAGE_ERROR);",
    "",
  ),
  one(
    "looks for a time one index entry too late",
    "broker/storage/segment/time-index.js",
    "const [before] = await this.entries.around(",
    "const [, before] = await this.entries.around(",
  ),
  one(
    "answers a time with the first record of its batch",
    "broker/storage/segment/timestamp-search.js",
    "const isWanted = (record) => record.timestamp >= timestamp && record.offset >= fromOffset;",
    "const isWanted = (record) => record.offset >= fromOffset;",
  ),
  one(
    "gives memory back that the log still needs",
    "broker/requests/produce/round.js",
    "this.#holders++;",
    "this.#holders += 0;",
  ),
  {
    name: "serves an old log under a new topic",
    edits: [
      {
        file: "broker/replication/replica-logs.js",
        find: "await inParallel(doomed,",
        replace: "await inParallel([],",
      },
      {
        file: "broker/storage/log-manager.js",
        find: "const wanted = copies.find((log) => log.topicId === topicId) ??",
        replace: "const wanted = copies[0] ??",
      },
    ],
  },
  {
    name: "moves a replica without its last records",
    edits: [
      {
        file: "broker/replication/directory-moves.js",
        find: "if (await copyLog(log, future, env, isStopped) && await future.flush() && !isStopped()) {",
        replace: "if (!isStopped()) {",
      },
      {
        file: "broker/replication/directory-moves.js",
        find: 'invariant(future.logEndOffset === log.logEndOffset, "a complete copy must end where the original does");',
        replace: "",
      },
    ],
  },
  one(
    "commits metadata before the sync",
    "broker/raft/raft-log.js",
    "return this.log.flushedOffset",
    "return this.log.writtenOffset",
  ),
  one(
    "gives out producer ids without writing it down",
    "broker/controller/rules/producer-ids.js",
    "value: { brokerId, brokerEpoch, nextProducerId: firstProducerId + producerIdBlockSize }",
    "value: { brokerId, brokerEpoch, nextProducerId: firstProducerId }",
  ),
  {
    name: "answers as soon as it can, not in order",
    edits: [
      {
        file: "core/net/server-connection.js",
        find: "while (this.#replies.length > 0 && this.#replies[0].reply !== void 0 && !this.#isClosed) {",
        replace: "while (this.#replies.some((each) => each.reply !== void 0) && !this.#isClosed) {",
      },
      {
        file: "core/net/server-connection.js",
        find: "const slot = this.#replies.shift();",
        replace: "const slot = this.#replies.splice(this.#replies.findIndex((each) => each.reply !== void 0), 1)[0];",
      },
    ],
  },
]

const testOf = new Map(Object.entries(foundByTests).flatMap(([file, names]) => names.map((name) => [name, file])))

export const mutants: readonly Mutant[] = [
  ...logAndBrokerMutants,
  ...journalMutants,
  ...lastingMutants,
  ...groupMutants,
  ...readingMutants,
  ...readersMutants,
  ...queueMutants,
  ...mirrorMutants,
  ...tieredMutants,
  ...shareMutants,
  ...transactionMutants,
  ...streamsMutants,
  ...failBackMutants,
  ...translatedMirrorMutants,
  ...restoreMutants,
  ...waitsMutants,
  ...pagesMutants,
  ...cleanupMutants,
  ...clusterMutants,
  ...damageMutants,
  ...operationsMutants,
].map((mutant) => ({ ...mutant, test: testOf.get(mutant.name) }))
