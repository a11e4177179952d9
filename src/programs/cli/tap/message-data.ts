/**
 * Converts a decoded message to JSON without its secrets.
 *
 * Hides tokens, passwords, and settings that contain them. Shows only the size of record batches, and other bytes as
 * base64.
 */

/** Names of fields and settings that contain secrets. */
const secret =
  /authBytes|requestData|responseData|password|secret|jaas|credential|salt|hmac|token|private|keystore\.key/i
const hidden = "(hidden)"

export function messageData(value: unknown, place = ""): unknown {
  if (value === null || typeof value !== "object") return value
  if (Buffer.isBuffer(value)) {
    if (secret.test(place)) return hidden
    return place === "records" ? `(${value.length} bytes)` : value.toString("base64")
  }
  if (Array.isArray(value)) return value.map((each) => messageData(each, place))
  const setting = (value as { readonly name?: unknown }).name
  const isSecret = typeof setting === "string" && "value" in value && secret.test(setting)
  return Object.fromEntries(
    Object.entries(value).map(([name, each]) => {
      const hides = (isSecret && name === "value") || (typeof each === "string" && secret.test(name))
      return [name, hides && each !== null ? hidden : messageData(each, name)]
    }),
  )
}
