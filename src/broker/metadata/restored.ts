/**
 * Converts the metadata of a backup to the records with which a restored cluster continues.
 *
 * The cluster may have continued after the backup was made. So offsets and epochs of the metadata log, leader epochs
 * and producer ids continue at values that are derived from the time of the restore. They are higher than all values
 * that can have existed, also after earlier restores. No partition has a leader or an in-sync replica until `ottla
 * cluster recover` has compared the replicas, because it is unknown which of them have all records. The registrations
 * of brokers and controllers are left out. Objects of tiered storage are not deleted until the operator allows it,
 * because the original cluster may still run, with the same id and bucket.
 */
import type { ProducerId } from "../../core/base/ids.js"
import { configOverrides, type MetadataImage, resourceTypes } from "./image.js"
import type { MetadataRecord } from "./records.js"
import { snapshotRecords } from "./snapshot.js"

const originMs = Date.UTC(2020, 0, 1)
/**
 * Epochs have 31 bits. This rate is enough until 2088, and no partition changes its leader once per second for years.
 */
const epochsPerSecond = 1
/** The offsets are exact numbers in JavaScript for 285 years. */
const offsetsPerSecond = 1_000_000
const producerIdsPerMs = 1000

/** Whether the metadata was probably restored between two leader epochs of a partition: only that skips many. */
export const wasRestoredBetween = (earlier: number, later: number): boolean =>
  later > 1_000_000 && later - earlier > 60 * epochsPerSecond

export const deletesObjects = "ottla.remote.delete.enable"
export const allowDeletions = `if no other cluster uses them, run: ottla config set broker ${deletesObjects}=true`

const restorePoint = "ottla.remote.restore.point"

export interface RestorePoint {
  /** The leader epoch at which the last restore has continued. 0: there was none. */
  readonly generation: number
  /** The restored backup. Empty: the object store had none. Undefined: the metadata is not from the store. */
  readonly backup: string | undefined
}

export function restoreOf(image: MetadataImage): RestorePoint {
  const text = configOverrides(image, resourceTypes.broker, "").get(restorePoint) ?? ""
  const [, generation = 0, backup] = /^(\d{1,10})(?::(.*))?$/.exec(text) ?? []
  return { generation: Math.min(Number(generation), 2 ** 31 - 1), backup }
}

/** Whether the partition has had no leader since a restore. Until then the operator can correct its settings. */
export function awaitsRecovery(image: MetadataImage, topic: string, partition: number): boolean {
  const state = image.topics.get(topic)?.partitions[partition]
  if (state?.leader !== -1) return false
  const { generation } = restoreOf(image)
  return generation > 0 && state.leaderEpoch <= generation
}

/** Where restored metadata continues. */
export interface Continuation {
  readonly endOffset: number
  readonly epoch: number
  readonly leaderEpoch: number
  readonly producerId: number
}

/**
 * Above every producer id that a controller has assigned so far. Ids are counted from 0 or from an earlier result of
 * this function, and blocks are never requested this often.
 */
export const producerIdAt = (nowMs: number): ProducerId => Math.floor(nowMs - originMs) * producerIdsPerMs

/**
 * `last`: the end of the cluster's metadata log, in the backup and on this disk. Errors: a text if the clock must be
 * wrong.
 */
export function continuation(
  last: readonly { readonly endOffset: number; readonly epoch: number }[],
  nowMs: number,
): Continuation | string {
  const seconds = Math.floor((nowMs - originMs) / 1000)
  const epoch = seconds * epochsPerSecond
  if (epoch <= 0 || epoch >= 2 ** 31 - 2 ** 24) return `the clock shows ${new Date(nowMs).toISOString()}`
  return {
    endOffset: Math.max(seconds * offsetsPerSecond, ...last.map(({ endOffset }) => endOffset + 1)),
    epoch: Math.max(epoch, ...last.map((each) => each.epoch + 1)),
    leaderEpoch: epoch,
    producerId: producerIdAt(nowMs),
  }
}

/** `backup`: see `RestorePoint`. */
export function* restoredRecords(
  image: MetadataImage,
  from: Continuation,
  backup?: string,
): IterableIterator<MetadataRecord> {
  for (const record of snapshotRecords(image)) {
    switch (record.type) {
      case "RegisterBrokerRecord":
      case "RegisterControllerRecord":
      case "ProducerIdsRecord":
        break
      case "ConfigRecord":
        // The setting of one broker would override the one below.
        if (record.value.name !== deletesObjects) yield record
        break
      case "PartitionRecord":
        yield {
          type: "PartitionRecord",
          value: {
            ...record.value,
            // A reassignment that was in progress ends here, because each replica in it may have the records.
            addingReplicas: [],
            removingReplicas: [],
            isr: [],
            eligibleLeaderReplicas: null,
            lastKnownElr: null,
            leader: -1,
            leaderEpoch: Math.max(from.leaderEpoch, record.value.leaderEpoch + 1),
            partitionEpoch: Math.max(from.leaderEpoch, record.value.partitionEpoch + 1),
          },
        }
        break
      default:
        yield record
    }
  }
  const allBrokers = { resourceType: resourceTypes.broker, resourceName: "" }
  yield { type: "ConfigRecord", value: { ...allBrokers, name: deletesObjects, value: "false" } }
  const generation = Math.max(from.leaderEpoch, restoreOf(image).generation + 1)
  const point = backup === undefined ? String(generation) : `${generation}:${backup}`
  yield { type: "ConfigRecord", value: { ...allBrokers, name: restorePoint, value: point } }
  const nextProducerId = Math.max(from.producerId, image.nextProducerId)
  yield { type: "ProducerIdsRecord", value: { brokerId: -1, brokerEpoch: -1, nextProducerId } }
}
