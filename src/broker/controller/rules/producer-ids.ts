/**
 * Decides which block of producer ids a broker gets, and returns the metadata record for it. Only a block needs a
 * record, not each id (KIP-730).
 *
 * Invariant: no id is assigned twice, also if the metadata was restored from an older copy. Brokers report the largest
 * id in their logs. If the metadata has not assigned this id, the metadata may be an older copy, or a client has
 * invented the id. So the next block starts at a number that is computed from the wall clock and is larger than every
 * id that can have been assigned until now. If the clock is not set, the block follows the reported id.
 *
 * Two cases are not covered once a client has invented an id: controllers of Apache Kafka, and a controller whose clock
 * is behind the time of an earlier restore.
 */
import { crc32c } from "../../../core/base/crc32c.js"
import type { BrokerId, ProducerId } from "../../../core/base/ids.js"
import type { MetadataImage } from "../../metadata/image.js"
import type { MetadataRecord } from "../../metadata/records.js"
import { producerIdAt } from "../../metadata/restored.js"

export const producerIdBlockSize = 1000
/** No controller has assigned larger ids yet: by the time, they begin in the year 2162. */
const assignedIdsMax = 2 ** 52

/** `nowMs`: wall-clock time. */
export function allocateProducerIds(
  { nextProducerId }: MetadataImage,
  brokerId: BrokerId,
  brokerEpoch: number,
  usedProducerId: ProducerId,
  nowMs: number,
): { records: MetadataRecord[]; response: { firstProducerId: ProducerId; count: number } } {
  const isOlderCopy = usedProducerId >= nextProducerId
  let firstProducerId = isOlderCopy ? Math.max(nextProducerId, producerIdAt(nowMs)) : nextProducerId
  // The clock of a machine that has just started may not be set yet. Then ids cannot follow from it.
  if (isOlderCopy && producerIdAt(nowMs) <= 0 && usedProducerId < assignedIdsMax) firstProducerId = usedProducerId + 1
  // The first records of a producer with an id that is in use would count as duplicates.
  if (usedProducerId >= firstProducerId && usedProducerId < firstProducerId + producerIdBlockSize)
    firstProducerId = usedProducerId + 1
  return {
    records: [
      {
        type: "ProducerIdsRecord",
        value: { brokerId, brokerEpoch, nextProducerId: firstProducerId + producerIdBlockSize },
      },
    ],
    response: { firstProducerId, count: producerIdBlockSize },
  }
}

/**
 * Moves the next ids of a cluster with a mirror to a range that follows from its cluster id, so that they differ from
 * the ids in mirrored records. All ranges are below the ids that follow from the clock.
 */
export function mirroringProducerIds({ nextProducerId }: MetadataImage, clusterId: string): MetadataRecord[] {
  const first = (1 + (crc32c(Buffer.from(clusterId)) % 2 ** 14)) * 2 ** 32
  if (nextProducerId >= first) return []
  return [{ type: "ProducerIdsRecord", value: { brokerId: -1, brokerEpoch: -1, nextProducerId: first } }]
}
