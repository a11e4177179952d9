/**
 * Tests whether the store refuses to replace an object, and warns if it does not. Nothing depends on the result,
 * because no key is used twice.
 *
 * The metadata names the test's object as an upload that has failed, so it is deleted even after a crash.
 */
import { ObjectStoreError } from "../../../core/env/objects.js"
import { deleteObject, objectReasons } from "../../storage/deletion/deletion-reasons.js"
import { noTrailer, type RemoteSegment, segmentStates } from "../../storage/tiered/remote-segment.js"
import type { TierContext } from "./tier-context.js"
import type { TieredReplica } from "./tiered-replica.js"

/** Errors: MetadataError. */
export async function testConditions(context: TierContext, replica: TieredReplica, leaderEpoch: number): Promise<void> {
  const { env, store, lists } = context.options
  const { none, copying, deleting } = segmentStates
  const segment: RemoteSegment = {
    ...{ segmentId: env.random.uuid(), state: copying, leaderEpoch, ...noTrailer },
    ...{ startOffset: 0, endOffset: 0, maxTimestamp: 0, bytes: 0, epochs: [], hasAborted: false },
  }
  const { key } = context.objectOf(replica, segment)
  const put = () => store.put(key, { bytesMax: 0, read: () => Promise.resolve(0) })
  const ignoreRefusal = (error: unknown): void => {
    if (!(error instanceof ObjectStoreError)) throw error
  }
  await lists.sync(replica, { leaderEpoch, changes: [{ fromState: none, segment }] })
  await put()
    .then(put)
    .then(() => {
      const message = "the object store ignores If-None-Match, so it does not protect objects from being replaced"
      env.log.log("warn", message, { store: store.name })
    }, ignoreRefusal)
  await deleteObject(store, key, objectReasons.storeTest(segment)).catch(ignoreRefusal)
  await lists.sync(replica, {
    leaderEpoch,
    changes: [{ fromState: copying, segment: { ...segment, state: deleting } }],
  })
}
