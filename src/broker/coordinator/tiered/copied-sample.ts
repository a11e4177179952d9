/** Asks the coordinators for some copied segments of the cluster. Their objects identify a store without a marker. */
import type { BrokerId } from "../../../core/base/ids.js"
import type { MetadataImage } from "../../metadata/image.js"
import { Errors } from "../../../core/protocol/errors.js"
import type { SegmentCoordinators, SyncRequest } from "../../replication/tiered/segment-lists.js"
import type { CopiedSample } from "../../storage/tiered/marked-store.js"
import { objectOf, segmentStates } from "../../storage/tiered/remote-segment.js"
import { metadataPartitionOf, remoteLogMetadataTopic } from "./segment-records.js"

/** More than one, because single objects may be lost. */
const keysMax = 16
/** Each answer has the whole list of its partition. */
const partitionsPerRequestMax = 50

export async function copiedSample(
  image: MetadataImage,
  isTiered: (topic: string) => boolean,
  clusterPrefix: string,
  send: SegmentCoordinators["send"],
): Promise<CopiedSample> {
  const keys: string[] = []
  let problem: string | undefined
  for (const [brokerId, waiting] of requestsByCoordinator(image, isTiered))
    while (waiting.length > 0 && keys.length < keysMax) {
      const asked = waiting.splice(0, partitionsPerRequestMax)
      const answers =
        brokerId < 0 ? `a partition of ${remoteLogMetadataTopic} has no leader` : await send(brokerId, asked)
      if (typeof answers === "string") {
        problem = answers
        break
      }
      for (const [slot, partition] of asked.entries()) {
        if (answers[slot]?.errorCode !== Errors.NONE) problem = `broker ${brokerId} has not loaded it yet`
        const copied = answers[slot]?.segments.filter(({ state }) => state === segmentStates.copied) ?? []
        for (const segment of new Set([...copied.slice(0, 2), ...copied.slice(-2)]))
          keys.push(objectOf(clusterPrefix, partition, segment).key)
      }
    }
  return { keys: keys.slice(0, keysMax), problem }
}

function requestsByCoordinator(
  image: MetadataImage,
  isTiered: (topic: string) => boolean,
): Map<BrokerId, SyncRequest[]> {
  const requests = new Map<BrokerId, SyncRequest[]>()
  const shards = image.topics.get(remoteLogMetadataTopic)?.partitions
  if (shards === undefined) return requests
  for (const { name, topicId, partitions } of image.topics.values())
    for (const partition of isTiered(name) ? partitions.keys() : []) {
      const request: SyncRequest = { topicId, partition, leaderEpoch: -1, knownVersion: -1, changes: [] }
      const { leader } = shards[metadataPartitionOf(request, shards.length)]!
      if (!requests.has(leader)) requests.set(leader, [])
      requests.get(leader)!.push(request)
    }
  return requests
}
