/** Reads from the metadata which brokers an operator has demoted. They lead only what no other broker can lead. */
import type { BrokerId } from "../../core/base/ids.js"
import { demotedSetting } from "../../core/config/demoted-brokers.js"
import { configOverrides, type MetadataImage, resourceTypes } from "./image.js"

export const storedDemotion = (image: MetadataImage, brokerId: BrokerId): string | undefined =>
  configOverrides(image, resourceTypes.broker, String(brokerId)).get(demotedSetting)

export const isDemotedByOperator = (image: MetadataImage, brokerId: BrokerId): boolean =>
  storedDemotion(image, brokerId)?.trim().toLowerCase() === "true"
