/** Counts the existing records that a new group skips if it starts at the end of partitions. */
import type { Admin } from "./admin/admin.js"
import type { CallOptions, TopicPartition } from "./admin/routing.js"

/** Time for each request of the warning, which must not keep a reader from starting. */
export const warningStepMs = 3_000

/** By topic. A count is an upper limit, because compaction and transactions leave gaps. Errors: ClientError. */
export async function existingRecords(
  admin: Admin,
  partitions: readonly TopicPartition[],
  call: CallOptions,
): Promise<Map<string, bigint>> {
  const starts = await admin.listOffsets(
    partitions.map((each) => ({ ...each, at: "earliest" })),
    call,
  )
  const counts = new Map<string, bigint>()
  for (const [index, end] of (await admin.listOffsets(partitions, call)).entries()) {
    const start = starts[index]!
    if (start.error === undefined && end.error === undefined && end.offset > start.offset)
      counts.set(end.topic, (counts.get(end.topic) ?? 0n) + end.offset - start.offset)
  }
  return counts
}
