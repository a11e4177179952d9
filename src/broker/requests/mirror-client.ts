/** Recognises the requests with which a mirror copies the offsets of groups. */
import type { Uuid } from "../../core/base/ids.js"
import type { MetadataImage } from "../metadata/image.js"
import { partitionMirror } from "../metadata/mirrors.js"

export const mirrorClientId = "ottla-mirror-link"

/** A copy that was sent before a stop must not move a group after it. */
export const isLateCopy = (image: MetadataImage, clientId: string | null, topicId: Uuid): boolean =>
  clientId === mirrorClientId && (partitionMirror(image, topicId, 0)?.state ?? "STOPPED").startsWith("STOP")
