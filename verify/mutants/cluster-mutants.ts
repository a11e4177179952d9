/**
 * Deliberate faults in the metadata quorum, the controller and the producer of `ottla/client`, which the cluster
 * workload must find.
 *
 * The list also contains the faults of `replication-mutants.ts`. `mutants.ts` describes how faults are applied.
 */
import type { Mutant, MutantEdit } from "./mutants.js"
import { replicationMutants } from "./replication-mutants.js"

const several = (name: string, ...edits: readonly MutantEdit[]): Mutant => ({ name, edits, workload: "cluster" })

const one = (name: string, file: string, find: string, replace: string): Mutant =>
  several(name, { file, find, replace })

const quorumMutants: readonly Mutant[] = [
  one(
    "quorum: tells a vote that is not written down",
    "broker/raft/elections.js",
    "if (isNew) this.node.effects.now.persist = this.node.election;",
    "this.node.persisted = this.node.election;",
  ),
  one(
    "quorum: asks for votes before its own is written down",
    "broker/raft/node-state.js",
    "if (this.mustPersist) this.effects.now.sendAfterPersist.push(request);\n    else this.effects.now.send.push(request);",
    "this.effects.now.send.push(request);",
  ),
  one(
    "quorum: votes twice in an epoch",
    "broker/raft/elections.js",
    "if (votedId !== -1) return sameReplica({ id: votedId, directoryId: votedDirectoryId }, request.candidate);\n    return leaderId === -1;",
    "return true;",
  ),
  {
    ...one(
      "quorum: votes for a log that is behind",
      "broker/raft/elections.js",
      " || !isUpToDate(this.node.log, request) || request.lastOffset < this.node.knownCommitted",
      "",
    ),
    story: "controller misses news",
  },
  one(
    "quorum: takes one vote for a majority",
    "broker/raft/elections.js",
    "if (granted >= this.node.voters.majority) {",
    "if (granted >= 1) {",
  ),
  one(
    "quorum: uses an epoch again",
    "broker/raft/elections.js",
    "const leaderEpoch = Math.max(this.node.election.leaderEpoch, this.node.log.lastEpoch) + 1;",
    "const leaderEpoch = Math.max(1, this.node.election.leaderEpoch, this.node.log.lastEpoch);",
  ),
  one(
    "quorum: commits what only it has",
    "broker/raft/leader-state.js",
    "return Math.min(flushedOffset, offsets[voters.majority - 1] ?? -1);",
    "return flushedOffset;",
  ),
  one(
    "quorum: counts what it has not synced",
    "broker/raft/node-state.js",
    "role.state.majorityOffset(this.voters, this.log.flushedOffset)",
    "role.state.majorityOffset(this.voters, this.log.logEndOffset)",
  ),
  one(
    "quorum: a voter tells a position that it has not synced",
    "broker/raft/log-view.js",
    "const isSettled = (log) => log.flushedOffset === log.logEndOffset;",
    "const isSettled = () => true;",
  ),
  one(
    "quorum: a leader does not notice that a follower's log diverges",
    "broker/raft/log-view.js",
    "return end.leaderEpoch !== lastFetchedEpoch || end.endOffset < fetchOffset ?",
    "return false ?",
  ),
  one(
    "quorum: a follower cuts only what the leader's epoch does not have",
    "broker/raft/log-view.js",
    "return own.leaderEpoch === diverging.epoch ? Math.min(own.endOffset, diverging.endOffset) : own.endOffset;",
    "return own.endOffset;",
  ),
  one(
    "quorum: a node that is late itself judges the silence of others as usual",
    "core/net/lateness.js",
    "return Math.min(patienceMsMax, patienceFactor * (sum - longest));",
    "return 0;",
  ),
  one(
    "quorum: what is cut from the log stays decided",
    "broker/raft/log-changes.js",
    "events().onTruncated(log.logEndOffset);",
    "",
  ),
]

const controllerMutants: readonly Mutant[] = [
  one(
    "controller: elects from outside the in-sync replicas",
    "broker/controller/rules/partition-change.js",
    "const canLead = (id) => eligible.includes(id) && isAvailable(id);",
    "const canLead = (id) => isAvailable(id);",
  ),
  one(
    "controller: elects a broker that is fenced",
    "broker/controller/rules/partition-change.js",
    "const isAvailable = (id) => rules.canLead(id) && rules.hasDirectory(",
    "const isAvailable = (id) => rules.hasDirectory(",
  ),
  one(
    "controller: elects uncleanly by default",
    "broker/controller/rules/partition-change.js",
    'if (election !== "unclean") return { leader: noLeader, isUnclean: false };',
    "",
  ),
  one(
    "controller: remembers eligible leaders while enough replicas are in sync",
    "broker/controller/rules/partition-change.js",
    "if (!rules.elrEnabled || isr.length >= minimum(members, rules)) return noBrokers;",
    "if (!rules.elrEnabled) return noBrokers;",
  ),
  one(
    "controller: forgets eligible leaders",
    "broker/controller/rules/partition-change.js",
    "const elr = before.elr.filter(stays);",
    "const elr = [];",
  ),
  one(
    "controller: the last in-sync replica that goes is not eligible to come back",
    "broker/controller/rules/partition-change.js",
    "for (const id of before.isr) if (stays(id) && !elr.includes(id)) elr.push(id);",
    "",
  ),
  one(
    "controller: a reassignment is complete before the new replicas are in sync",
    "broker/controller/rules/partition-change.js",
    "if (staying.length === 0 || staying.some((id) => !stayingIsr.includes(id))) return members;",
    "if (staying.length === 0) return members;",
  ),
  one(
    "controller: an election does not raise the leader epoch",
    "broker/metadata/replay.js",
    "leaderEpoch: leaderChanged ? before.leaderEpoch + 1 : before.leaderEpoch,",
    "leaderEpoch: before.leaderEpoch,",
  ),
  several(
    "controller: an empty disk keeps its places",
    {
      file: "broker/controller/rules/returning-replicas.js",
      find: 'if (isAssigned && !request.logDirs.includes(directory)) return "unclean";',
      replace: "",
    },
    {
      file: "broker/controller/rules/partition-change.js",
      find: "rules.canLead(id) && rules.hasDirectory(id, directoryOf(id));",
      replace: "rules.canLead(id);",
    },
    {
      file: "broker/controller/rules/directories.js",
      find: "if (!isNew || before === directoryId || before === movedFrom) return { directories };",
      replace: "return { directories };",
    },
  ),
  one(
    "controller: a fenced broker keeps its leaderships",
    "broker/controller/rules/broker-changes.js",
    "const changes = leaveIsrs(view, brokerId, keepsAll, false, changesMax);",
    "const changes = [];",
  ),
  one(
    "controller: unfencing elects nobody",
    "broker/controller/rules/broker-changes.js",
    "for (const place of view.index.leaderlessOn(brokerId)) {",
    "for (const place of []) {",
  ),
  one(
    "controller: takes a proposal about an earlier state of the partition",
    "broker/controller/rules/alter-partition.js",
    "if (partitionEpoch < partition.partitionEpoch) return Errors.INVALID_UPDATE_VERSION;",
    "",
  ),
  one(
    "controller: hears an earlier life of a broker",
    "broker/controller/rules/heartbeat.js",
    "if (broker !== void 0 && broker.brokerEpoch === brokerEpoch) return void 0;",
    "if (broker !== void 0) return void 0;",
  ),
  several(
    "controller: takes in an earlier life of a follower (KIP-903)",
    {
      file: "broker/controller/rules/alter-partition.js",
      find: "return brokerEpoch === -1 || brokerEpoch === broker.brokerEpoch;",
      replace: "return true;",
    },
    {
      file: "broker/replication/leader-state.js",
      find: "return brokerEpoch !== void 0 && (follower.brokerEpoch === -1 || follower.brokerEpoch === brokerEpoch);",
      replace: "return brokerEpoch !== void 0;",
    },
  ),
  several(
    "controller: takes in followers that are fenced",
    {
      file: "broker/controller/rules/alter-partition.js",
      find: "if (broker === void 0 || broker.fenced || broker.inControlledShutdown) return false;",
      replace: "if (broker === void 0) return false;",
    },
    {
      file: "broker/replication/replica-manager.js",
      find: "return broker === void 0 || broker.fenced || broker.inControlledShutdown ? void 0 : broker.brokerEpoch;",
      replace: "return broker?.brokerEpoch;",
    },
  ),
  several(
    "controller: takes in a replica that was made anew elsewhere",
    {
      file: "broker/controller/rules/alter-partition.js",
      find: "!partition.isr.includes(id) && !hasDirectory(view.image, id, replicaDirectory(partition, id))",
      replace: "false",
    },
    {
      file: "broker/replication/leader-state.js",
      find: "return directoryId === zeroUuid || assigned === zeroUuid || assigned === directoryId;",
      replace: "return true;",
    },
  ),
  one(
    "controller: a broker that comes back goes on where its last life was",
    "broker/controller/rules/registration.js",
    "const records = isSameLife ? [] : leaveIsrs(view, request.brokerId, (place) => replicas.standing(place));",
    "const records = [];",
  ),
  one(
    "controller: a broker that lost unsynced records stays an eligible leader",
    "broker/controller/rules/returning-replicas.js",
    'return this.#isClean || view.settings(place.topic).survivesCrash && isSynced() ? "eligible" : "unclean";',
    'return "eligible";',
  ),
  one(
    "controller: a failed directory keeps its places",
    "broker/controller/rules/broker-changes.js",
    'if (!failed.includes(replicaDirectory(partition, brokerId) ?? "")) continue;',
    "continue;",
  ),
]

const clientMutants: readonly Mutant[] = [
  one(
    "client: the number of a batch that is given up goes to the next one",
    "client/producer/partition-queue.js",
    "if (batch.baseSequence < 0) return;\n    this.#isEpochOver = true;",
    "if (batch.baseSequence < 0) return;\n    if (batch.isInDoubt && this.ready.length === 0) this.#nextSequence = batch.baseSequence;\n    else this.#isEpochOver = true;",
  ),
  one(
    "client: what was sent behind a batch that is given up is sent under other numbers",
    "client/producer/partition-queue.js",
    "if (batch.isInDoubt) {",
    "if (false) {",
  ),
  one(
    "client: an error says that the batch is not stored",
    "client/producer/sender.js",
    "if (!refusedBeforeAppend.has(errorCode)) batch.isInDoubt = true;",
    "",
  ),
]

export const clusterMutants: readonly Mutant[] = [
  ...quorumMutants,
  ...controllerMutants,
  ...replicationMutants,
  ...clientMutants,
]
