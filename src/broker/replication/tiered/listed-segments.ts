/** Lists and describes the objects of a partition by the store alone. Errors: ObjectStoreError. */
import { listAll, ObjectStoreError } from "../../../core/env/objects.js"
import { describeObject, type ListedSegment, listedSegment } from "../../storage/tiered/object-description.js"
import { partitionPrefix, type RemoteSegment } from "../../storage/tiered/remote-segment.js"
import { confirmingDamage, isAboutObject, type TierContext } from "./tier-context.js"
import type { TieredReplica } from "./tiered-replica.js"

/** Requests of one partition at the same time. */
const descriptionsAtOnce = 32

/** By start offset. An empty object is a test of the store. */
export async function listSegments({ options }: TierContext, { partition }: TieredReplica): Promise<ListedSegment[]> {
  const objects = await listAll(options.store, partitionPrefix(options.clusterPrefix, partition))
  return objects.flatMap((object) => (object.bytes > 0 && listedSegment(object)) || [])
}

/** An object that was deleted meanwhile is in neither list. */
export async function describeObjects(
  context: TierContext,
  replica: TieredReplica,
  objects: readonly ListedSegment[],
): Promise<{ segments: RemoteSegment[]; damaged: ListedSegment[] }> {
  const { described } = replica
  const waiting = objects.filter(({ key }) => !described.has(key))
  const damaged = new Set<ListedSegment>()
  const work = async (): Promise<void> => {
    while (waiting.length > 0) {
      const object = waiting.pop()!
      try {
        const found = await confirmingDamage(() => describeObject(context.options.store, object))
        if (context.objectOf(replica, found).key === object.key) described.set(object.key, found)
      } catch (error) {
        if (!isAboutObject(error)) {
          waiting.length = 0
          throw error
        }
        if (!(error instanceof ObjectStoreError)) damaged.add(object)
      }
    }
  }
  await Promise.all(Array.from({ length: Math.min(descriptionsAtOnce, waiting.length) }, work))
  return {
    segments: objects.flatMap(({ key }) => described.get(key) ?? []),
    damaged: objects.filter((object) => damaged.has(object)),
  }
}
