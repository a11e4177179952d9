/**
 * Fetch: returns record batches to consumers and followers.
 *
 * New in v4: isolation level; v5: log start offset; v7: sessions (KIP-227); v9: the reader's leader epoch, so that
 * readers with old metadata are refused (KIP-320); v10: zstd (KIP-110); v11: the consumer's rack (KIP-392); v12: the
 * epoch and offset where the logs of follower and leader diverge (KIP-595); v13: topic ids (KIP-516); v15: the
 * follower's broker epoch (KIP-903); v16: endpoints of new leaders (KIP-951); v17: the follower's directory id
 * (KIP-853); v18: the follower's high watermark (KIP-1166).
 */
import { array, bool, int16, int32, int64, int8, records, string, struct, uuid } from "../field.js"
import { api } from "../message.js"

export const fetch = api({
  name: "Fetch",
  key: 1,
  versions: "4-18",
  flexible: "12+",
  listeners: ["broker", "controller"],
  request: {
    clusterId: string({ taggedVersions: "12+", tag: 0, nullableVersions: "12+", default: null, ignorable: true }),
    // -1 for consumers
    replicaId: int32({ versions: "4-14", default: -1 }),
    // replaces replicaId, with the broker epoch of the follower, KIP-903
    replicaState: struct(
      {
        replicaId: int32({ default: -1 }),
        replicaEpoch: int64({ default: -1 }),
      },
      { taggedVersions: "15+", tag: 1 },
    ),
    maxWaitMs: int32(),
    minBytes: int32(),
    maxBytes: int32({ default: 0x7fffffff, ignorable: true }),
    // 0 read uncommitted, 1 read committed
    isolationLevel: int8({ default: 0, ignorable: true }),
    // 0 without a session, KIP-227
    sessionId: int32({ versions: "7+", default: 0, ignorable: true }),
    // -1 full fetch without a session, 0 full fetch that creates one, above 0 continues it
    sessionEpoch: int32({ versions: "7+", default: -1, ignorable: true }),
    topics: array({
      topic: string({ versions: "4-12", ignorable: true }),
      topicId: uuid({ versions: "13+", ignorable: true }),
      partitions: array({
        partition: int32(),
        // -1 unknown; fences readers with old metadata, KIP-320
        currentLeaderEpoch: int32({ versions: "9+", default: -1, ignorable: true }),
        fetchOffset: int64(),
        // -1 unknown; the leader returns where the logs diverge, KIP-595
        lastFetchedEpoch: int32({ versions: "12+", default: -1 }),
        logStartOffset: int64({ versions: "5+", default: -1, ignorable: true }),
        partitionMaxBytes: int32(),
        // of the follower, KIP-853
        replicaDirectoryId: uuid({ taggedVersions: "17+", tag: 0, ignorable: true }),
        // of the follower, so that the leader can respond when it changes, KIP-1166
        highWatermark: int64({ taggedVersions: "18+", tag: 1, default: 2 ** 63, ignorable: true }),
        // Ottla's own: the follower has the records below this offset on its disk and reads on from fetchOffset; -1:
        // both are the same
        flushedOffset: int64({ taggedVersions: "17+", tag: 10_000, default: -1, ignorable: true }),
      }),
    }),
    // partitions to remove from the session
    forgottenTopicsData: array(
      {
        topic: string({ versions: "7-12", ignorable: true }),
        topicId: uuid({ versions: "13+", ignorable: true }),
        partitions: array(int32()),
      },
      { versions: "7+" },
    ),
    rackId: string({ versions: "11+", default: "", ignorable: true }),
    // Ottla's own: incarnation of a follower of the metadata log
    processId: uuid({ taggedVersions: "17+", tag: 10_000, ignorable: true }),
  },
  response: {
    throttleTimeMs: int32({ default: 0, ignorable: true }),
    errorCode: int16({ versions: "7+", ignorable: true }),
    sessionId: int32({ versions: "7+", default: 0 }),
    responses: array({
      topic: string({ versions: "4-12", ignorable: true }),
      topicId: uuid({ versions: "13+", ignorable: true }),
      partitions: array({
        partitionIndex: int32(),
        errorCode: int16(),
        highWatermark: int64(),
        lastStableOffset: int64({ default: -1, ignorable: true }),
        logStartOffset: int64({ versions: "5+", default: -1, ignorable: true }),
        // the largest epoch that both logs contain, and its end
        divergingEpoch: struct(
          {
            epoch: int32({ default: -1 }),
            endOffset: int64({ default: -1 }),
          },
          { taggedVersions: "12+", tag: 0 },
        ),
        currentLeader: struct(
          {
            leaderId: int32({ default: -1 }),
            leaderEpoch: int32({ default: -1 }),
          },
          { taggedVersions: "12+", tag: 1 },
        ),
        // the offset is below the log start: this snapshot must be read first, KIP-630
        snapshotId: struct(
          {
            endOffset: int64({ default: -1 }),
            epoch: int32({ default: -1 }),
          },
          { taggedVersions: "12+", tag: 2 },
        ),
        // only for read committed, otherwise null
        abortedTransactions: array(
          {
            producerId: int64(),
            firstOffset: int64(),
          },
          { nullableVersions: "4+", ignorable: true },
        ),
        preferredReadReplica: int32({ versions: "11+", default: -1 }),
        records: records({ nullableVersions: "4+" }),
        // Ottla's own, for followers of compacted topics: every assigned replica has the records below this offset
        replicatedOffset: int64({ taggedVersions: "17+", tag: 10_000, default: -1, ignorable: true }),
      }),
    }),
    // of the leaders named in currentLeader, KIP-951
    nodeEndpoints: array(
      {
        nodeId: int32({ mapKey: true }),
        host: string(),
        port: int32(),
        rack: string({ nullableVersions: "16+", default: null }),
      },
      { taggedVersions: "16+", tag: 0 },
    ),
    // Ottla's own: the leader supports flushedOffset, so a follower may read ahead of its disk
    readsAhead: bool({ taggedVersions: "17+", tag: 10_000, default: false, ignorable: true }),
  },
})
