/**
 * Deliberate faults in tiered storage, which the tiered workload must find. Most have occurred in other systems.
 *
 * `mutants.ts` describes how faults are applied.
 */
import type { Mutant, MutantEdit } from "./mutants.js"

const edit = (file: string, find: string, replace: string): MutantEdit => ({
  file: file.includes("/") ? `${file}.js` : `broker/replication/tiered/${file}.js`,
  find,
  replace,
})

/** `story`: words in the options of the seeds that can show the fault. */
const mutant = (name: string, story: string, ...edits: MutantEdit[]): Mutant => ({
  name: `tiered: ${name}`,
  edits,
  workload: "tiered",
  story,
})

const transactions = '"hasTransactions":true'
const storeFaults = '"hasStoreFaults":true'
const cleanup = "broker/coordinator/tiered/object-cleanup"

export const tieredMutants: readonly Mutant[] = [
  mutant(
    "counts records twice that are local and remote (KAFKA-20732)",
    "retention-by-size",
    edit("tiered-retention", "log.local.sizeFrom(remoteEnd)", "log.local.sizeFrom(0)"),
    edit("tiered-retention", ".filter(({ from }) => from < localStartOffset)", ""),
  ),
  mutant(
    "uses segments of another lineage (KAFKA-15241)",
    "unclean-election",
    edit("lineage", "if (own > 0 && entries", "if (false && entries"),
  ),
  mutant(
    "deletes objects above the log start (KAFKA-15352)",
    "retention-by-size",
    edit("tiered-retention", "endOffset <= offset)", "endOffset <= offset + 12)"),
  ),
  mutant(
    "takes an unknown list for an empty one (KAFKA-16105)",
    "plain",
    edit("tiered-retention", "Math.min(deletedBelow, log.localStartOffset)", "log.localStartOffset"),
    edit("tiering", "await lists.sync(replica);", "skipDeleted(replica); await lists.sync(replica);"),
  ),
  mutant(
    "keeps what is not copied beyond the total retention (KAFKA-19952)",
    "refusing-store",
    edit(
      "broker/storage/deletion/segment-deletion",
      "retentionBytes: retention.retentionBytes",
      "retentionBytes: config.remoteStorage ? -1 : retention.retentionBytes",
    ),
  ),
  mutant(
    "stops copying after an error",
    storeFaults,
    edit(
      "segment-copier",
      "await this.context.pause(backoffMs(",
      "this.#isStopped = true; await this.context.pause(backoffMs(",
    ),
  ),
  mutant(
    "downloads again after a fetch has timed out",
    "slow-store",
    edit("broker/storage/tiered/object-reader", "const known = this.#trailers.get(key);", "const known = undefined;"),
  ),
  mutant(
    "forgets interrupted uploads",
    storeFaults,
    edit("segment-copier", "await this.#settleInterrupted(replica, leaderEpoch);", ""),
  ),
  mutant(
    "finishes an interrupted upload without its object",
    storeFaults,
    edit("segment-copier", "trailer === void 0 ? segmentStates.deleting", "false ? segmentStates.deleting"),
  ),
  mutant(
    "deletes an object before a late write arrives",
    storeFaults,
    edit(cleanup, "env.clock.monotonicMs() - sinceMs >= deleteDelayMs", "true"),
  ),
  mutant(
    "tries only once to delete the objects of a topic",
    '"deletesTopic":true',
    edit(cleanup, "found === 0 && sweep.emptySinceMs !== void 0", "true"),
  ),
  mutant(
    "leaves the parts of unfinished uploads",
    storeFaults,
    edit(cleanup, "await store.abortUploads(key);", "void 0;"),
  ),
  mutant(
    "removes a local segment without checking its object",
    "damaged-objects",
    edit("tiered-retention", "reader.verify(context.objectOf(replica, segment))", "Promise.resolve()"),
  ),
  mutant(
    "returns downloaded bytes without their checksums",
    storeFaults,
    edit("broker/storage/tiered/object-reader", "if (index.matches(range, bytes))", "if (true)"),
  ),
  mutant(
    "says that an unreadable offset is out of range",
    storeFaults,
    edit("remote-reads", "failedRead(Errors.UNKNOWN_SERVER_ERROR)", "failedRead(Errors.OFFSET_OUT_OF_RANGE)"),
  ),
  mutant(
    "looks for aborted transactions only in the segment that is read",
    transactions,
    edit("remote-reads", "offset = piece.to;", "return found;"),
    edit("remote-reads", "if (known?.segment.hasAborted === false) {", "if (false) {"),
  ),
  mutant(
    "starts a new replica without the state of the producers",
    "new-disk",
    edit(
      "broker/storage/log/log-truncation",
      "writeSnapshot(disk, common.path, offset, producers)",
      "Promise.resolve()",
    ),
    edit("broker/storage/log/log-truncation", "this.#reloadProducers([offset])", "this.#reloadProducers([])"),
  ),
  mutant(
    "starts the log at its first file after a restart",
    "plain",
    edit("broker/storage/recovery/open-log", "isTiered ? this.options.logStartOffset : start", "start"),
  ),
  mutant(
    "starts the log where a truncation in remote records ends",
    "unclean-election",
    edit("broker/storage/log/log-truncation", "this.#empty(Math.min(offset, logStartOffset))", "this.#empty(offset)"),
  ),
  mutant(
    "takes a log without local-start-checkpoint for one without remote records",
    "lost-local-start",
    edit("broker/storage/recovery/missing-files", "isTieredTopic === true &&", "false &&"),
  ),
  mutant(
    "uploads to a store without the marker",
    "empty-store",
    edit("broker/storage/tiered/marked-store", "keys.length > 0 || hadMarker", "false"),
  ),
  mutant(
    "looks for the marker only once",
    "empty-store",
    edit("broker/storage/tiered/marked-store", "if (size !== void 0)", "if (size !== void 0 || this.#wasSeen)"),
  ),
  mutant(
    "deletes remote records for a reason that does not apply",
    "plain",
    edit("tiering", "!log.config.remoteStorage && isSwitchedOff(partition.topic)", "log.localStartOffset > 0"),
  ),
  mutant(
    "searches by time only on the disk",
    "plain",
    edit("remote-reads", "for (let offset = log.logStartOffset;", "for (let offset = log.localStartOffset;"),
  ),
]
