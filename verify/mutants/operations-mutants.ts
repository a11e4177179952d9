/**
 * Lists errors that are inserted into a copy of the built program, to prove that the operations workload finds them.
 *
 * They are in the code that handles empty, full, copied and restored disks, deleted folders, changed settings, wrong
 * clocks and restored metadata. Not all of them lose data: some block writes or remove a warning. `mutants.ts`
 * describes how they are inserted.
 */
import type { Mutant, MutantEdit } from "./mutants.js"

const several = (name: string, ...edits: readonly MutantEdit[]): Mutant => ({ name, edits, workload: "operations" })

const one = (name: string, file: string, find: string, replace: string): Mutant =>
  several(name, { file, find, replace })

/** For faults that only a rare story finds. */
const inStory = (story: string, mutant: Mutant): Mutant => ({ ...mutant, story })

const diskMutants: readonly Mutant[] = [
  one(
    "disks: an empty one takes the voters of the settings",
    "broker/raft/own-voters.js",
    'return isFormatted ? "configured" : "none yet";',
    'return "configured";',
  ),
  one(
    "disks: one that returned to an earlier state keeps its standing",
    "broker/controller/rules/returning-replicas.js",
    "if (!this.#isClean && isEarlierState(report, request, existing)) this.#old.add(report);",
    "",
  ),
  inStory(
    "a disk returns to an earlier copy",
    one(
      "disks: a copy that was made while the broker ran counts as a crash",
      "broker/controller/rules/returning-replicas.js",
      "return !incarnationIds.includes(existing.incarnationId) && brokerEpoch < existing.brokerEpoch;",
      "return false;",
    ),
  ),
  one(
    "disks: a life of the broker is not written down",
    "programs/node/directory-lives.js",
    "(record) => withLife(record, incarnationId)",
    "(record) => record",
  ),
  one(
    "disks: a deleted folder is replaced by an empty log",
    "broker/controller/rules/returning-replicas.js",
    "if (this.#lost.has(name) || reports.some((report) => report?.lostMore)) {",
    "if (false) {",
  ),
  one(
    "disks: nobody looks for folders that the checkpoints name",
    "broker/storage/recovery/log-loading.js",
    "if (lost.length === 0) return;",
    "return;",
  ),
  one(
    "disks: replicas that lack records stay eligible leaders",
    "broker/controller/rules/registration.js",
    'if (as !== "eligible") leave(place, as);',
    "",
  ),
  one(
    "disks: a new one gives the node a cluster id of its own",
    "broker/storage/log-manager.js",
    "await clusterOfDirectories(env, paths) ??",
    "await clusterOfDirectories(env, paths.slice(0, 1)) ??",
  ),
  one(
    "disks: the metadata log is sought in the first one only",
    "programs/node/log-directories.js",
    "const [holder] = holders;",
    "const holder = holders.find((path) => path === logDirs[0]);",
  ),
]

const settingsMutants: readonly Mutant[] = [
  one(
    "settings: records are not synced before flush counts",
    "broker/replication/flush-promises.js",
    "async (log) => await log.flush() || log.offlineReason !== void 0",
    "async () => true",
  ),
  inStory(
    "only the file of one broker",
    one(
      "settings: the controller's file alone says what is synced",
      "broker/controller/rules/returning-replicas.js",
      "view.settings(place.topic).survivesCrash && isSynced()",
      "view.settings(place.topic).survivesCrash",
    ),
  ),
  inStory(
    "a topic has a weaker policy for a moment",
    one(
      "settings: a weaker policy counts before the directories say it",
      "broker/replication/flush-promises.js",
      'if (config.flushPolicy === "flush" || topicId !== void 0 && this.#isStoredUnsynced(topicId)) return config;',
      "return config;",
    ),
  ),
]

const restoreMutants: readonly Mutant[] = [
  one(
    "restore: the metadata continues at the old offsets",
    "broker/metadata/restored.js",
    "Math.max(seconds * offsetsPerSecond, ...last",
    "Math.max(0, ...last",
  ),
  several(
    "restore: partitions continue in the old leader epochs",
    {
      file: "broker/metadata/restored.js",
      find: "leaderEpoch: Math.max(from.leaderEpoch, record.value.leaderEpoch + 1),",
      replace: "leaderEpoch: record.value.leaderEpoch + 1,",
    },
    {
      file: "broker/replication/partition.js",
      find: "return this.#log.latestEpoch > this.#state.leaderEpoch;",
      replace: "return false;",
    },
  ),
  several(
    "restore: producer ids continue from the old metadata",
    {
      file: "broker/metadata/restored.js",
      find: "const nextProducerId = Math.max(from.producerId, image.nextProducerId);",
      replace: "const nextProducerId = image.nextProducerId;",
    },
    {
      file: "broker/controller/rules/producer-ids.js",
      find: "const isOlderCopy = usedProducerId >= nextProducerId;",
      replace: "const isOlderCopy = false;",
    },
    {
      file: "broker/requests/producer-ids.js",
      find: "if (!isAbove && !isOutOfReach) continue;",
      replace: "",
    },
  ),
  one(
    "restore: the old leaders and in-sync sets count",
    "broker/metadata/restored.js",
    "isr: [],\n            eligibleLeaderReplicas: null,\n            lastKnownElr: null,\n            leader: -1,",
    "",
  ),
  one(
    "restore: the quorum continues in the old epochs",
    "broker/metadata/restored.js",
    "epoch: Math.max(epoch, ...",
    "epoch: Math.max(0, ...",
  ),
  one(
    "recover: the first replica that answers leads",
    "programs/cli/cluster/recover.js",
    "most === void 0 || hasMore(log, most) ? log : most",
    "most === void 0 ? log : most",
  ),
  inStory(
    "an older backup continues",
    one(
      "recover: replicas that cannot be asked are not waited for",
      "programs/cli/cluster/recover.js",
      "missing.length === 0 && !isLost",
      "!isLost",
    ),
  ),
  inStory(
    "controllers go on without a change",
    one(
      "quorum: a start does not know what was committed",
      "broker/raft/metadata-log.js",
      "committedOffset: log.log.highWatermark,",
      "",
    ),
  ),
]

const clockMutants: readonly Mutant[] = [
  one(
    "clock: what a wall clock says counts at once",
    "broker/storage/deletion/trusted-clock.js",
    "return Math.min(wallMs - steadyMs > clockSkewMsMax ? steadyMs : wallMs, wallMs - this.#aheadMs);",
    "return wallMs;",
  ),
  several(
    "clock: a producer's age is counted from the timestamps of its records",
    {
      file: "broker/storage/producers/producer-state.js",
      find: "if (nowMs - entry.heardMs >= expirationMs) this",
      replace: "if (wallMs - entry.lastTimestamp >= expirationMs) this",
    },
    {
      file: "broker/storage/log-manager.js",
      find: "log.expireProducers(expirationMs, this.#trustedClock.wallMs())",
      replace: "log.expireProducers(expirationMs, this.env.clock.wallMs())",
    },
  ),
  one(
    "clock: a start believes the wall clock",
    "broker/storage/deletion/trusted-clock.js",
    "(record?.wallMs ?? [clock.wallMs()])",
    "[clock.wallMs()]",
  ),
]

/** Mutants that only this story finds. */
const ofStory = (story: string, ...mutants: readonly Mutant[]): Mutant[] => mutants.map((each) => ({ ...each, story }))

const storyMutants: readonly Mutant[] = [
  ...ofStory(
    "the metadata of a node alone returns to an earlier copy",
    several(
      "story: ids of producers in the logs are assigned again",
      {
        file: "broker/controller/rules/producer-ids.js",
        find: "const isOlderCopy = usedProducerId >= nextProducerId;",
        replace: "const isOlderCopy = false;",
      },
      {
        file: "broker/controller/rules/producer-ids.js",
        find: "if (usedProducerId >= firstProducerId && usedProducerId < firstProducerId + producerIdBlockSize)",
        replace: "if (false)",
      },
      {
        file: "broker/requests/producer-ids.js",
        find: "if (!isAbove && !isOutOfReach) continue;",
        replace: "",
      },
    ),
  ),
  ...ofStory(
    "disks of controllers are full",
    one(
      "story: a metadata snapshot that did not fit is not tried again",
      "broker/raft/raft-log.js",
      "this.#nextSnapshotMs = this.env.clock.monotonicMs() + snapshotRetryMs;",
      "this.#nextSnapshotMs = Number.POSITIVE_INFINITY;",
    ),
  ),
  ...ofStory(
    "a machine gets fewer cores",
    one(
      "story: a machine runs as many brokers as it has cores",
      "programs/server/machine-config.js",
      'if (asked === "auto") return needed;',
      'if (asked === "auto") return count;',
    ),
  ),
  ...ofStory(
    "a clone of a node is started beside it",
    one(
      "story: nobody asks whether another process has a copy of the disk",
      "broker/raft/meeting.js",
      "return isCopy ? secondProcess({ id: nodeId, directoryId }) : void 0;",
      "return void 0;",
    ),
  ),
  ...ofStory(
    "min.insync.replicas is set in files, where the cluster overrules it",
    one(
      "story: health does not name settings of files that the cluster overrules",
      "client/admin/diagnosis/cluster-warnings.js",
      "...configs.flatMap(ineffective),",
      "",
    ),
  ),
  ...ofStory(
    "min.insync.replicas is larger than the number of replicas",
    one(
      "story: a topic needs more in-sync replicas than it has",
      "broker/replication/leader-state.js",
      "return isr.length < effectiveMinIsr(minInsyncReplicas, replicas, addingReplicas);",
      "return isr.length < minInsyncReplicas;",
    ),
  ),
  ...ofStory(
    "two nodes get each other's disks",
    one(
      "story: a node takes the disk of another one",
      "broker/storage/directory/directory-identity.js",
      "if (found.nodeId !== identity.nodeId)",
      "if (false)",
    ),
  ),
  ...ofStory(
    "log.dirs gets a copy of a log directory",
    one(
      "story: a copy with the metadata log is not known as one",
      "programs/node/log-directories.js",
      "if (await isSameDirectory(env, twin, path)) throw copiedDirectory(twin, path);",
      "{}",
    ),
  ),
  ...ofStory(
    "a log directory is missing for a while",
    one(
      "story: the older of two metadata logs is kept",
      "programs/node/log-directories.js",
      "(b.epoch - a.epoch || b.endOffset - a.endOffset) > 0 ? b : a",
      "(b.epoch - a.epoch || b.endOffset - a.endOffset) > 0 ? a : b",
    ),
  ),
  ...ofStory(
    "metadata.log.dir names a directory without the metadata log",
    one(
      "story: metadata.log.dir counts, whichever directory has the metadata log",
      "programs/node/log-directories.js",
      "if (!isApart) throw new DirectoryError(",
      "if (!isApart) return wanted;\n  void (",
    ),
  ),
  ...ofStory(
    "the folder of the metadata log is deleted",
    one(
      "story: a node that lost its votes begins an empty metadata log",
      "broker/raft/raft-log.js",
      "if (highWatermark > 0 && await env.disk.stat(path) === void 0)",
      "if (false)",
    ),
  ),
]

export const operationsMutants: readonly Mutant[] = [
  ...diskMutants,
  ...settingsMutants,
  ...restoreMutants,
  ...clockMutants,
  ...storyMutants,
]
