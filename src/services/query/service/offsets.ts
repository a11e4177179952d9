/** Asks for the starts or the ends of all partitions of a topic. */
import type { Isolation, Lookup } from "../../../client/cluster/lookup.js"

/** Errors: ClientError. */
export async function offsetsOf(
  lookup: Lookup,
  topic: string,
  partitions: number,
  timestamp: number,
  isolation: Isolation = "read_uncommitted",
): Promise<number[]> {
  const wanted = Array.from({ length: partitions }, (_, partition) => ({ topic, partition }))
  const found = await lookup.offsetsAt(wanted, timestamp, isolation)
  return Promise.all(
    found.map((offset, partition) => offset ?? lookup.offsetAt(topic, partition, timestamp, isolation)),
  )
}
