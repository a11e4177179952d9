/**
 * Deliberate faults in exact mirroring, which the mirror workload must find.
 *
 * `mutants.ts` describes how faults are applied.
 */
import type { Mutant, MutantEdit } from "./mutants.js"

const edit = (file: string, find: string, replace: string): MutantEdit => ({
  file: file.includes("/") ? `${file}.js` : `broker/replication/mirror/${file}.js`,
  find,
  replace,
})

/** `story`: words in the options of the seeds that can show the fault. */
const mutant = (name: string, story: string, ...edits: MutantEdit[]): Mutant => ({
  name: `mirror: ${name}`,
  edits,
  workload: "mirror",
  story,
})

const failBack = '"failsBack":true'
const unclean = "unclean-election"

export const mirrorMutants: readonly Mutant[] = [
  mutant(
    "keeps its leader epoch when the source's passes it",
    '"earlyElections":12',
    edit("copying", "leader.leaderEpoch + epochMargin >= partition.leaderEpoch", "false"),
  ),
  mutant(
    "does not notice an unclean election at the source",
    unclean,
    edit("copying", "if (knowsEpochs && truncationOffset(log, end) < log.logEndOffset)", "if (false)"),
    edit("source-fetcher", "version >= 12 ? lastFetchedEpoch : -1", "-1"),
  ),
  mutant(
    "relies on diverging epochs, which old sources do not send",
    '"hasOldFetch":true,"followsUncleanElections":true',
    edit("copying", "if (knowsEpochs && truncationOffset(log, end) < log.logEndOffset)", "if (false)"),
  ),
  mutant(
    "follows an unclean election without the permission",
    unclean,
    edit("copying", "if (home.followsUncleanElections(partition.topic))", "if (true)"),
  ),
  mutant(
    "fails back by offset only",
    failBack,
    edit(
      "alignment",
      "let end = Math.min(log.logEndOffset, stopped ?? log.logEndOffset);",
      "return Math.min(log.logEndOffset, await wait(broker.highWatermark(at))); let end;",
    ),
  ),
  mutant(
    "removes the records that differ without saving them",
    failBack,
    edit("alignment", "await wait(saveDiverged(home, partition, from, mirror.startsAgain))", "void 0"),
  ),
  mutant("does not sync the saved records", failBack, edit("diverged-file", "await file.sync();", "")),
  mutant(
    "gives local records the epochs that the old source uses too",
    failBack,
    edit(
      "broker/controller/rules/mirrors-topics",
      "partition.leaderEpoch + stopIncrement(clusterId)",
      "partition.leaderEpoch + 1",
    ),
    edit("alignment", "return offset < 0 ? void 0 : offset;", "return offset < 0 ? void 0 : Infinity;"),
  ),
  mutant(
    "keeps the producers of the source after the stop",
    "",
    edit("broker/storage/log/log", "this.#common.producers.reset()", "[]"),
  ),
  mutant(
    "forgets the reset of the producers in a recovery",
    "",
    edit("broker/storage/producers/producer-snapshots", "isProducerReset(bytes, at) && ", "false && "),
  ),
  mutant(
    "leaves transactions open at the stop",
    '"hasTransactions":true',
    edit("stopping", "if (producer.currentTxnFirstOffset >= 0)", "if (false)"),
  ),
  mutant(
    "needs the source to stop",
    "",
    edit(
      "mirrored-leader",
      "return stop(step);",
      'return step.wait(step.source.leaderOf("t", 0)).then(() => stop(step));',
    ),
  ),
  mutant(
    "accepts writes while it copies",
    "",
    edit("broker/requests/produce/destination", "writeRefusal(image, topic.topicId, index)", "void 0"),
  ),
  mutant(
    "takes a gap for an incomplete write after a restart",
    "deletion",
    edit("broker/replication/partition", "return this.#logWithGaps === this.#log;", "return true;"),
  ),
  mutant(
    "drops its records when it is behind the source's retention",
    "deletion",
    edit("copying", "partition.logStartOffset < mirror.gapEndOffset || ", ""),
  ),
  mutant(
    "refuses a first batch that begins before the log start offset",
    "deletion",
    edit("copying", "const beginning = Math.min(baseOffset, fetchOffset);", "const beginning = fetchOffset;"),
  ),
  mutant(
    "continues after the source has removed unread tombstones",
    "late-compaction",
    edit("compaction-lag", "if (lagMs <= limitMs)", "if (true)"),
  ),
  mutant(
    "copies a group's offset beyond the end of the log",
    '"hasGroup":true',
    edit("services/mirror/offset-decision", "Math.max(start, Math.min(end, source))", "source"),
  ),
]
