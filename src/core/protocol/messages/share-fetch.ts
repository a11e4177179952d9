/**
 * ShareFetch: a member of a share group receives records and reports how it has processed earlier ones (KIP-932).
 *
 * New in v2: the member can renew the lock of a record (KIP-1222), and says whether the number of records is a strict
 * limit (KIP-1206).
 */
import { array, bool, int16, int32, int64, int8, records, string, struct, uuid, type ValueOf } from "../field.js"
import { api } from "../message.js"

/** What one broker has of a tenant, in a queue with priorities. */
const tenantReport = {
  // see `tenantIdOf`
  tenantId: int32(),
  // its jobs that workers have
  running: int32(),
  // it is among the tenants whose jobs the broker would deliver next, and these jobs have this priority
  isReady: bool(),
  priority: int64(),
}

export type TenantReport = ValueOf<typeof tenantReport>

export const shareFetch = api({
  name: "ShareFetch",
  key: 78,
  versions: "1-2",
  flexible: "0+",
  request: {
    groupId: string({ nullableVersions: "0+", default: null }),
    memberId: string({ nullableVersions: "0+" }),
    // 0 creates a session, -1 ends it
    shareSessionEpoch: int32(),
    maxWaitMs: int32(),
    minBytes: int32(),
    maxBytes: int32({ default: 0x7fffffff }),
    maxRecords: int32({ versions: "1+" }),
    batchSize: int32({ versions: "1+" }),
    shareAcquireMode: int8({ versions: "2+", default: 0, ignorable: true }),
    isRenewAck: bool({ versions: "2+", default: false }),
    topics: array({
      topicId: uuid({ mapKey: true }),
      partitions: array({
        partitionIndex: int32({ mapKey: true }),
        acknowledgementBatches: array({ firstOffset: int64(), lastOffset: int64(), acknowledgeTypes: array(int8()) }),
      }),
    }),
    forgottenTopicsData: array({ topicId: uuid(), partitions: array(int32()) }),
    // Above 0 only from Ottla's workers. In a queue their locks stay this long after the connection has closed, and
    // their batches have only the acquired records.
    keepLocksMs: int32({ taggedVersions: "0+", tag: 10_000, default: 0 }),
    // Only from Ottla's workers that fetch slow jobs from several brokers. They pass on the other brokers' reports.
    wantsTenants: bool({ taggedVersions: "0+", tag: 10_001, default: false }),
    otherTenants: array(tenantReport, { taggedVersions: "0+", tag: 10_002 }),
  },
  response: {
    throttleTimeMs: int32(),
    errorCode: int16(),
    errorMessage: string({ nullableVersions: "0+", default: null }),
    acquisitionLockTimeoutMs: int32({ versions: "1+" }),
    responses: array({
      topicId: uuid({ mapKey: true }),
      partitions: array({
        partitionIndex: int32(),
        errorCode: int16(),
        errorMessage: string({ nullableVersions: "0+", default: null }),
        acknowledgeErrorCode: int16(),
        acknowledgeErrorMessage: string({ nullableVersions: "0+", default: null }),
        currentLeader: struct({ leaderId: int32(), leaderEpoch: int32() }),
        records: records({ nullableVersions: "0" }),
        acquiredRecords: array({
          firstOffset: int64(),
          lastOffset: int64(),
          deliveryCount: int16(),
          // the part of deliveryCount that is no attempt, for example because a broker has failed
          uncounted: int16({ taggedVersions: "0+", tag: 10_000, default: 0 }),
          // the last attempt has ended without a result, for example with a crash of its worker
          wasInterrupted: bool({ taggedVersions: "0+", tag: 10_001, default: false }),
        }),
      }),
    }),
    // of the leaders named in currentLeader
    nodeEndpoints: array({
      nodeId: int32({ mapKey: true }),
      host: string(),
      port: int32(),
      rack: string({ nullableVersions: "0+", default: null }),
    }),
    // only for a request with keepLocksMs: the group is a queue, and this broker has SettleJobs
    isQueue: bool({ taggedVersions: "0+", tag: 10_000, default: false }),
    // only for a request with wantsTenants: the busiest tenants and the next ones, after this fetch
    tenants: array(tenantReport, { taggedVersions: "0+", tag: 10_001 }),
  },
})
