/**
 * BrokerRegistration: a broker registers with the cluster and gets the epoch of this registration.
 *
 * New in v1: migration from ZooKeeper (never true here); v2: log directories (KIP-858); v3: the epoch before a clean
 * shutdown (KIP-966); v4: features whose lowest level is 0. Beyond Kafka: tag 10000 names the machine, so that two
 * replicas of a partition are never on the same one; tag 10001 describes what the directories contain of earlier
 * processes of the broker, so that an incomplete replica does not count as complete; tag 10002 says whether the broker
 * has an object store.
 */
import { array, bool, int16, int32, int64, int8, string, uint16, uuid } from "../field.js"
import { api } from "../message.js"

export const brokerRegistration = api({
  name: "BrokerRegistration",
  key: 62,
  versions: "0-4",
  flexible: "0+",
  listeners: ["controller"],
  request: {
    brokerId: int32(),
    clusterId: string(),
    // new at each start of the process
    incarnationId: uuid(),
    listeners: array({
      name: string({ mapKey: true }),
      host: string(),
      port: uint16(),
      securityProtocol: int16(),
    }),
    features: array({
      name: string({ mapKey: true }),
      minSupportedVersion: int16(),
      maxSupportedVersion: int16(),
    }),
    rack: string({ nullableVersions: "0+" }),
    isMigratingZkBroker: bool({ versions: "1+", default: false }),
    logDirs: array(uuid(), { versions: "2+", ignorable: true }),
    // -1: the last shutdown was not clean
    previousBrokerEpoch: int64({ versions: "3+", default: -1, ignorable: true }),
    // null: no other broker is on this machine
    machineId: string({ taggedVersions: "0+", tag: 10_000, nullableVersions: "0+", default: null }),
    // one for each directory; null: the broker does not report them
    directories: array(
      {
        directoryId: uuid(),
        // this incarnation is stored there
        isRecorded: bool(),
        // incarnations stored there since the last one that a controller confirmed, including that one; null: not known
        incarnationIds: array(uuid(), { nullableVersions: "0+" }),
        // epoch of the last registration that a controller confirmed; -1: none
        brokerEpoch: int64(),
        // whether records were synced before they were acknowledged: 1 yes, 0 no, -1 not known
        isSynced: int8(),
        // topics for which the opposite is true
        otherTopicIds: array(uuid()),
        // partitions whose folder is missing
        lost: array({ topic: string(), partitions: array(int32()) }),
        // there were too many partitions to list
        lostMore: bool(),
        // partitions whose folder exists but cannot be read
        damaged: array({ topic: string(), partitions: array(int32()) }),
      },
      { taggedVersions: "0+", tag: 10_001, nullableVersions: "0+", default: null },
    ),
    // 0: the broker has no object store; 1: it has one; 2: and its own file turns backups on; -1: not known
    objectStore: int8({ taggedVersions: "0+", tag: 10_002, default: -1 }),
  },
  response: {
    throttleTimeMs: int32(),
    errorCode: int16(),
    brokerEpoch: int64({ default: -1 }),
    // Ottla's own: problems of this broker, such as data that is missing on its disks; with INVALID_CONFIG the reason
    warnings: array(string(), { taggedVersions: "0+", tag: 10_000, nullableVersions: "0+", default: null }),
  },
})
