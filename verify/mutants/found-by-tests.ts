/**
 * Lists the mutants that the simulation finds only after many seeds or never, by the test file that finds them.
 *
 * Most of these faults show only after a certain order of several events, which a test can arrange.
 */
export const foundByTests: Readonly<Record<string, readonly string[]>> = {
  "src/broker/requests/api/fetch.test.ts": ["replication: serves readers that know another epoch"],
  "src/broker/requests/api/produce.slow.test.ts": ["replication: a retry is answered before what it repeats is safe"],
  "src/broker/requests/producer-ids.test.ts": [
    "gives out producer ids without writing it down",
    "restore: producer ids continue from the old metadata",
  ],
  "src/programs/cli/cluster/recover.test.ts": ["recover: the first replica that answers leads"],
  "src/broker/controller/rules/alter-partition.test.ts": [
    "controller: takes in an earlier life of a follower (KIP-903)",
    "controller: takes in a replica that was made anew elsewhere",
  ],
  "src/broker/controller/rules/directories.test.ts": ["controller: an empty disk keeps its places"],
  "src/broker/controller/rules/heartbeat.test.ts": ["controller: a failed directory keeps its places"],
  "src/broker/controller/rules/returning-replicas.test.ts": [
    "controller: a broker that lost unsynced records stays an eligible leader",
    "disks: a deleted folder is replaced by an empty log",
  ],
  "src/broker/coordinator/group/classic/classic-protocol.test.ts": [
    "never ends the session of a classic member",
    "starts no sessions when it loads a classic group",
  ],
  "src/broker/coordinator/group/classic/traces.test.ts": ["does not fence the former process of an instance"],
  "src/broker/coordinator/share/state-shard.test.ts": ["share: does not fence a replaced leader"],
  "src/broker/share/priority-order.test.ts": ["queue: a tenant keeps its turn"],
  "verify/workloads/jobs/places.slow.test.ts": ["queue: each broker counts the places of tenants alone"],
  "src/broker/coordinator/transaction/marker-sender.test.ts": ["a transaction has ended with its first marker"],
  "src/broker/metadata/restored.test.ts": [
    "restore: the old leaders and in-sync sets count",
    "restore: the quorum continues in the old epochs",
  ],
  "src/programs/node/fail-back-offsets.test.ts": ["fail-back: does not save offsets"],
  "src/services/mirror/translated/copying.slow.test.ts": ["translated mirror: gives up a task after an error"],
  "src/core/net/lateness.test.ts": ["quorum: a node that is late itself judges the silence of others as usual"],
  "src/programs/node/directory-lives.test.ts": ["disks: a life of the broker is not written down"],
  "src/programs/node/groups.test.ts": [
    "returns assignments before they are written",
    "keeps its state when records were lost",
  ],
  "src/programs/node/lasting-faults.slow.test.ts": [
    "lasting: a full follower stays in sync",
    "lasting: a broker without metadata keeps its clients",
    "lasting: health ignores the nodes",
  ],
  "src/programs/node/producer-age.test.ts": ["clock: a producer's age is counted from the timestamps of its records"],
  "src/programs/node/share-fetch.slow.test.ts": ["share: does not renew a lock"],
  "src/programs/node/tiered-faults.slow.test.ts": [
    "tiered: leaves the parts of unfinished uploads",
    "tiered: deletes an object before a late write arrives",
  ],
  "src/programs/node/transactions.test.ts": [
    "gives a new producer the id without ending the open transaction",
    "acknowledges a marker before it is committed",
  ],
  "src/broker/raft/core.test.ts": ["quorum: votes for a log that is behind"],
  "src/broker/raft/metadata-log.test.ts": ["commits metadata before the sync"],
  "src/broker/replication/flush-promises.test.ts": ["settings: records are not synced before flush counts"],
  "src/broker/replication/follower-state.test.ts": [
    "replication: a follower is cut to its high watermark (KIP-101)",
    "replication: records of an epoch that the leader does not know stay (KIP-279)",
  ],
  "src/broker/replication/later-epochs.test.ts": ["restore: partitions continue in the old leader epochs"],
  "src/broker/replication/leader-state.test.ts": [
    "replication: a follower that has not fetched in this leadership does not count",
    "replication: positions of the last leadership count",
    "replication: a proposal to leave the in-sync set counts before it is decided",
    "replication: a follower joins before it has what is committed",
    "replication: a follower that lost records is counted as before",
    "replication: a deletion waits for no follower",
  ],
  "src/broker/replication/replica-logs.test.ts": [
    "replication: what was moved away or deleted while a broker was down stays",
  ],
  "src/broker/replication/replicated-offset.test.ts": [
    "replication: a new replica continues its copy at another leader",
    "replication: a replica on a new disk does not count as new",
  ],
  "src/broker/replication/replication.slow.test.ts": [
    "replication: a leader does not notice that a follower's log diverges",
    "replication: a follower goes on without cutting where its log diverges",
    "replication: an answer of another epoch is heard",
    "replication: a leader that does not know what was committed says where the log ends",
    "replication: what waits while a leadership ends is acknowledged",
    "replication: a follower tells where its log starts before that is on the medium",
  ],
  "src/broker/storage/compaction/log-compaction.slow.test.ts": ["restore: compacts beyond a cut"],
  "src/broker/storage/journal/journal.slow.test.ts": [
    "journal: accepts a torn round",
    "journal: removes the newest file first",
    "journal: uses a new file before its name is synced",
    "journal: a checkpoint gives up files that filled during it",
    "journal: replay trusts the page cache",
  ],
  "src/broker/storage/journal/replay.slow.test.ts": [
    "journal: a new log gets the entries of a deleted one",
    "journal: a moved log gets the entries of an earlier one",
    "journal: a deleted folder keeps its entries",
  ],
  "src/broker/storage/recovery/life-record.test.ts": ["disks: nobody looks for folders that the checkpoints name"],
  "src/broker/storage/log/log.test.ts": [
    "swallows a sync error",
    "tries a failed sync again",
    "takes back an append but not the log's end when the disk is full",
    "takes back an append but not its producer's state when the disk is full",
    "does not notify clients that wait for an append that was removed",
    "tiered: starts a new replica without the state of the producers",
    "replication: a cut leaves producers as they were",
    "replication: a cut leaves epochs as they were (H05)",
    "replication: a cut leaves a hole in what is in memory",
    "replication: a cut leaves what is in memory",
    "replication: a cut is not on the medium before what follows",
  ],
  "src/broker/storage/directory/clean-stop.test.ts": [
    "a stop takes a log with new records for unchanged",
    "a stop takes a truncated log for unchanged",
    "a start takes a log for closed after a crash",
    "the logs of a stop share no real sync",
  ],
  "src/broker/storage/recovery/open-log.slow.test.ts": ["trusts an index above the recovery point"],
  "src/broker/storage/producers/producer-state.test.ts": [
    "does not check sequences",
    "remembers one batch of a producer in a snapshot",
  ],
  "src/broker/storage/recovery/recovery.test.ts": [
    "trusts what the page cache shows after a failed sync and a restart",
  ],
  "src/broker/storage/producers/refused-batches.test.ts": [
    "replication: who was refused need not come first",
    "replication: who came before the partition need not come first",
  ],
  "src/broker/storage/deletion/retention.test.ts": [
    "retention passes the high watermark",
    "retention deletes after half its time",
  ],
  "src/broker/storage/deletion/trusted-clock.test.ts": [
    "clock: what a wall clock says counts at once",
    "clock: a start believes the wall clock",
  ],
  "src/programs/node/broken-links.test.ts": ["lasting: broken links are not reported"],
  "src/broker/raft/simulation.slow.test.ts": ["quorum: what is cut from the log stays decided"],
}
