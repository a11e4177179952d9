/**
 * Creates topic ids that show which request created a topic.
 *
 * One half follows from the request and the name, the other half is random. A request that is sent again because its
 * response was lost finds its own topic by the first half, on every controller, because the id is in the metadata log.
 * The second half gives another id to a topic that was deleted and is created again.
 */
import { createHash } from "node:crypto"
import type { Uuid } from "../../../core/base/ids.js"

const markBytes = 8
/** The first six bits of a text that begins with a dash. Command lines would read such an id as an option. */
const dash = 62

/** `random`: an id that no topic has. */
export function topicIdOf(requestId: Uuid, name: string, random: Uuid): Uuid {
  const bytes = Buffer.from(random, "base64url")
  createHash("sha256").update(`${requestId}:${name}`).digest().copy(bytes, 0, 0, markBytes)
  if (bytes[0]! >> 2 === dash) bytes[0]! ^= 0x80
  return bytes.toString("base64url") as Uuid
}

export const isCreatedBy = (requestId: Uuid, { name, topicId }: { readonly name: string; readonly topicId: Uuid }) =>
  topicIdOf(requestId, name, topicId) === topicId
