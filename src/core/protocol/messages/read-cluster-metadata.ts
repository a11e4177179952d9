/**
 * ReadClusterMetadata: returns the committed metadata of the cluster as one broker has it, as a metadata snapshot in
 * Kafka's format. Only Ottla has it.
 *
 * `ottla cluster backup` sends it to any broker.
 */
import { bytes, int16, int32, int64, string } from "../field.js"
import { api } from "../message.js"

export const readClusterMetadata = api({
  name: "ReadClusterMetadata",
  key: 20_002,
  versions: "0",
  flexible: "0+",
  unlisted: true,
  request: {},
  response: {
    errorCode: int16(),
    errorMessage: string({ nullableVersions: "0+", default: null }),
    clusterId: string(),
    // exclusive: the snapshot contains the result of all records before this offset
    endOffset: int64(),
    // leader epoch of the last of these records
    epoch: int32(),
    snapshot: bytes(),
  },
})
