/**
 * Finds keys of two source topics that are equal when they are decoded, but that an operator would not bring together.
 *
 * Schema ids, spaces in JSON and the order of fields change the bytes, and so the partition. A store encodes keys
 * again, so within one partition only the order of the fields of JSON matters.
 */
import type { SampledKey } from "./key-samples.js"

export interface KeyMeeting {
  /** By topic. */
  readonly samples: readonly (readonly SampledKey[])[]
  readonly partitions: number
  /** The stores write the fields of a key in the order in which they were read. */
  readonly keepsOrder: boolean
}

/** Returns a key, and an equal one of another topic. */
export function separatedKeys({ samples, partitions, keepsOrder }: KeyMeeting): [SampledKey, SampledKey] | undefined {
  const keys = samples.flat()
  // With a hash of the bytes, two forms of a key share a partition only by chance.
  const needsSameBytes = partitions > 1 && keys.every(({ isHashed }) => isHashed)
  const entryOf = ({ partition, value }: SampledKey): string =>
    `${partition} ${keepsOrder ? value?.id : value?.sortedId}`
  const found = samples.map((others) => ({
    byValue: new Map(others.map((other) => [other.value?.sortedId, other])),
    ids: new Set(others.map(({ id }) => id)),
    entries: new Set(others.map(entryOf)),
  }))
  for (const key of keys.filter(({ value }) => value !== undefined))
    for (const { byValue, ids, entries } of found) {
      const other = byValue.get(key.value!.sortedId)
      if (other !== undefined && !ids.has(key.id) && (needsSameBytes || !entries.has(entryOf(key)))) return [key, other]
    }
  return undefined
}
