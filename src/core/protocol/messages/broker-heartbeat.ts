/**
 * BrokerHeartbeat: a broker reports that it is running and how much metadata it has applied, and asks to be unfenced or
 * to shut down (KIP-631).
 *
 * New in v1: failed directories (KIP-858); v2: directories that get no new replicas (KIP-1066). Tags from 10000 on are
 * not in Kafka.
 */
import { array, bool, int16, int32, int64, string, uuid } from "../field.js"
import { api } from "../message.js"

export const brokerHeartbeat = api({
  name: "BrokerHeartbeat",
  key: 63,
  versions: "0-2",
  flexible: "0+",
  listeners: ["controller"],
  request: {
    brokerId: int32(),
    brokerEpoch: int64({ default: -1 }),
    currentMetadataOffset: int64(),
    wantFence: bool(),
    wantShutDown: bool(),
    offlineLogDirs: array(uuid(), { versions: "1+", taggedVersions: "1+", tag: 0 }),
    cordonedLogDirs: array(uuid(), {
      versions: "2+",
      taggedVersions: "2+",
      tag: 1,
      nullableVersions: "2+",
      default: null,
    }),
    // the longest recent time for which a log directory or the event loop did not respond
    stalledMs: int64({ taggedVersions: "0+", tag: 10_000, default: 0 }),
    // how long a sync takes, or the current one has taken so far, in the slowest log directory
    syncMs: int64({ taggedVersions: "0+", tag: 10_001, default: 0 }),
    // -1: the broker does not report it
    wallMs: int64({ taggedVersions: "0+", tag: 10_002, default: -1 }),
    // directories that refuse the records of producers
    fullLogDirs: array(uuid(), { taggedVersions: "0+", tag: 10_003 }),
    // directories that also refuse the records of leaders
    exhaustedLogDirs: array(uuid(), { taggedVersions: "0+", tag: 10_004 }),
    // unfenced brokers that have not answered this one for some seconds
    unreachableBrokers: array(int32(), { taggedVersions: "0+", tag: 10_005 }),
    // the brokers for which the commits of this one have waited in the last seconds, with the usual length of a wait
    commitWaits: array(
      { brokerId: int32(), brokerEpoch: int64(), waitMs: int32() },
      { taggedVersions: "0+", tag: 10_006 },
    ),
    // how much longer commits may wait for this broker, because it is busy or has just started
    graceMs: int32({ taggedVersions: "0+", tag: 10_007, default: 0 }),
    // those of the last response, for a new controller
    slowBrokers: array(int32(), { taggedVersions: "0+", tag: 10_008 }),
    // what each of them lacks in the partitions that this one leads, and whether a commit may come to need it
    backlogs: array(
      { brokerId: int32(), records: int64(), bytes: int64(), bytesPerSecond: int64(), isNeeded: bool() },
      { taggedVersions: "0+", tag: 10_009 },
    ),
    // settings of the broker's file, until the cluster remembers them
    givenSettings: array({ name: string(), value: string() }, { taggedVersions: "0+", tag: 10_010 }),
  },
  response: {
    throttleTimeMs: int32(),
    errorCode: int16(),
    isCaughtUp: bool({ default: false }),
    isFenced: bool({ default: true }),
    shouldShutDown: bool(),
    // how far its wall clock is ahead of those of most brokers; negative: behind, 0: no difference
    clockAheadMs: int64({ taggedVersions: "0+", tag: 10_000, default: 0 }),
    // the controller's `ottla.broker.unreachable.timeout.ms`
    unreachableTimeoutMs: int32({ taggedVersions: "0+", tag: 10_001, default: 0 }),
    // the last committed record of the metadata
    metadataOffset: int64({ taggedVersions: "0+", tag: 10_002, default: -1 }),
    // brokers that stay out of the in-sync sets that have enough other members
    slowBrokers: array(int32(), { taggedVersions: "0+", tag: 10_003 }),
    // the controller has not heard from a majority for so long that another one may have committed more
    mayBeReplaced: bool({ taggedVersions: "0+", tag: 10_004, default: false }),
  },
})
