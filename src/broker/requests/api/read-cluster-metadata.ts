/**
 * ReadClusterMetadata: returns the committed metadata in the format of Kafka's snapshots, for a backup. An API of
 * Ottla.
 *
 * Behaviour: every broker responds with its own image, which can be slightly older than the controller's.
 */
import { encodeRecord } from "../../metadata/records.js"
import { snapshotRecords } from "../../metadata/snapshot.js"
import { Errors } from "../../../core/protocol/errors.js"
import { readClusterMetadata } from "../../../core/protocol/messages/read-cluster-metadata.js"
import { encodeSnapshot } from "../../raft/snapshot-file.js"
import { handler } from "../services.js"

/** Largest response. A hundred thousand partitions need about 15 MB. */
export const snapshotBytesMax = 64 * 1024 * 1024

export const readClusterMetadataHandler = handler(
  readClusterMetadata,
  async ({ env, image, clusterId }, _, { nowMs }) => {
    const captured = image()
    const { offset, epoch } = captured
    const id = { endOffset: offset + 1, epoch }
    const values: Buffer[] = []
    let bytes = 0
    for (const record of snapshotRecords(captured)) {
      const value = encodeRecord(record)
      values.push(value)
      bytes += value.length
      if (bytes > snapshotBytesMax)
        return {
          errorCode: Errors.MESSAGE_TOO_LARGE,
          errorMessage: `The metadata has more than ${snapshotBytesMax} bytes. Copy the newest snapshot in __cluster_metadata-0 of a controller instead.`,
          clusterId,
          ...id,
          snapshot: Buffer.alloc(0),
        }
      const turn = env.longWork.step()
      if (turn !== undefined) await turn
    }
    return { errorCode: Errors.NONE, clusterId, ...id, snapshot: encodeSnapshot(values, id, nowMs) }
  },
)
