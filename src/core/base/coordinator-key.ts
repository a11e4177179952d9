/**
 * Finds the partition of an internal topic that coordinates a group or a transactional id.
 *
 * Uses Kafka's hash, on which data directories depend. Source: Kafka's Utils.abs(key.hashCode()) % partitions.
 */

/** Java's `String.hashCode`, with 32 bits over UTF-16 units. */
export function javaStringHash(text: string): number {
  let hash = 0
  for (let i = 0; i < text.length; i++) hash = (Math.imul(hash, 31) + text.charCodeAt(i)) | 0
  return hash
}

/** The partition whose leader coordinates the key. */
export function coordinatorPartition(key: string, partitions: number): number {
  const hash = javaStringHash(key)
  // The smallest integer has no positive counterpart.
  return (hash === -(2 ** 31) ? 0 : Math.abs(hash)) % partitions
}
