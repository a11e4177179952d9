/** Converts the metadata of a cluster to its part of a manifest and back. Passwords and private keys are left out. */
import { isMirrorSecret } from "../../core/config/mirror-configs.js"
import type { LongWork } from "../../core/env/long-work.js"
import { emptyImage, type MetadataImage, resourceTypes } from "../metadata/image.js"
import { isMirrorSettingRecord } from "../metadata/mirrors.js"
import { decodeRecord, encodeRecord, type MetadataRecord } from "../metadata/records.js"
import { replayBatch } from "../metadata/replay.js"
import { snapshotRecords } from "../metadata/snapshot.js"
import type { Manifest } from "./manifest.js"
import { configEntry, withoutListener } from "../../core/config/config-tables.js"

type SavedMetadata = Pick<Manifest, "metadata" | "metadataOffset" | "metadataEpoch" | "omittedSecrets">

export async function saveMetadata(longWork: LongWork, image: MetadataImage): Promise<SavedMetadata> {
  const saved: SavedMetadata = {
    metadata: [],
    metadataOffset: image.offset,
    metadataEpoch: image.epoch,
    omittedSecrets: [],
  }
  for (const record of snapshotRecords(image)) {
    await longWork.step()
    const secret = secretIn(record)
    if (secret === undefined) saved.metadata.push(encodeRecord(record))
    else saved.omittedSecrets.push(secret)
  }
  return saved
}

/** An unknown setting may be the password of a plugin. */
const isBrokerSecret = (name: string): boolean =>
  (configEntry("broker", withoutListener(name) ?? name)?.type ?? "password") === "password"

/** Returns the name of the secret. */
function secretIn({ type, value }: MetadataRecord): string | undefined {
  if (type !== "ConfigRecord") return undefined
  const { resourceType, resourceName, name } = value
  if (isMirrorSettingRecord(value) && isMirrorSecret(name)) return `${name} of the mirror ${resourceName}`
  if (resourceType !== resourceTypes.broker || !isBrokerSecret(name)) return undefined
  return `${name} of ${resourceName === "" ? "all brokers" : `broker ${resourceName}`}`
}

export const imageOf = ({ metadata, metadataOffset, metadataEpoch }: SavedMetadata): MetadataImage => ({
  ...replayBatch(emptyImage, metadata.map(decodeRecord), 0, metadataEpoch),
  offset: metadataOffset,
})
