/** Copies the objects of tiered storage out of a test's world and into one. */
import type { World } from "../../core/sim/world.js"

/** By bucket and key. Objects never change, so copies share their bytes. */
export type StoredObjects = ReadonlyMap<string, ReadonlyMap<string, Buffer>>

export const copyObjects = ({ objects }: World): StoredObjects =>
  new Map([...objects.buckets].map(([name, bucket]) => [name, new Map(bucket.objects)]))

export function putObjects({ objects }: World, stored: StoredObjects): void {
  for (const bucket of objects.buckets.values()) bucket.objects.clear()
  for (const [name, copied] of stored) for (const [key, bytes] of copied) objects.bucket(name).objects.set(key, bytes)
}
