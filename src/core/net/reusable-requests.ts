/**
 * Tells which requests may arrive in memory that is used again after their response.
 *
 * A decoded request refers to its frame only through fields with bytes. Produce tracks who uses its records. The few
 * other APIs with such fields keep their memory, so their handlers may keep the bytes.
 */
import type { Field } from "../protocol/field.js"
import { apiByKey } from "../protocol/messages/index.js"
import { produce } from "../protocol/messages/produce.js"

const known = new Map<number, boolean>([[produce.key, true]])

const hasBytes = ({ type, element, fields = {} }: Field): boolean =>
  type === "bytes" || type === "records" || (element ? [element] : Object.values(fields)).some(hasBytes)

export function isReusableRequest(apiKey: number): boolean {
  let isReusable = known.get(apiKey)
  if (isReusable !== undefined) return isReusable
  const api = apiByKey(apiKey)
  if (api === undefined) return false
  isReusable = !Object.values(api.request.fields).some(hasBytes)
  known.set(apiKey, isReusable)
  return isReusable
}
