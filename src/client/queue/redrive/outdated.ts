/** Finds the letters that would replace a newer value of their key if they were appended to a compacted topic. */
import { groupBy } from "../../../core/base/group-by.js"
import { isNotFound } from "../../admin/routing.js"
import { type DeadLetter, type LetterTopic, resultOf } from "./letters.js"
import { untraced } from "../../options/options.js"

/** `found`: letters from one topic. Errors: those of the admin client and of a consumer. */
export async function outdatedOf({ client, admin }: LetterTopic, found: readonly DeadLetter[]): Promise<DeadLetter[]> {
  const keyed = found.filter(({ record }) => record.key !== null)
  if (keyed.length === 0) return []
  const { topic } = keyed[0]!.origin
  const [described] = await admin.describeConfigs([{ type: "topic", name: topic, keys: ["cleanup.policy"] }])
  if (isNotFound(described!.error) || !resultOf(described).configs[0]?.value?.includes("compact")) return []
  const byPartition = groupBy(keyed, ({ origin }) => origin.partition)
  const partitions = [...byPartition.keys()].map((partition) => ({ topic, partition }))
  await using consumer = client.consumer(untraced({ partitions, until: "latest", isolationLevel: "read_uncommitted" }))
  for (const [partition, own] of byPartition) {
    const first = own.reduce(
      (least, { origin }) => (origin.offset < least ? origin.offset : least),
      own[0]!.origin.offset,
    )
    consumer.seek(topic, partition, first)
  }
  const nameOf = (partition: number, key: Buffer | null): string => `${partition} ${key?.toString("base64")}`
  const newest = new Map(keyed.map(({ origin, record }) => [nameOf(origin.partition, record.key), -1n]))
  for await (const records of consumer.batches())
    for (const { partition, key, offset } of records) {
      const name = nameOf(partition, key)
      if (newest.has(name)) newest.set(name, offset)
    }
  // A key without any record was deleted, and compaction has removed its tombstone too.
  return keyed.filter(({ origin, record }) => newest.get(nameOf(origin.partition, record.key)) !== origin.offset)
}
