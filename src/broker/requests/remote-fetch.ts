/**
 * Reads the partitions of a fetch whose records are only in the object store, all at the same time.
 *
 * A partition that is not ready after `remote.fetch.max.wait.ms` is answered without records. Its download continues
 * into the cache, so a later fetch gets them, however slow the store is.
 */
import { resultWithin } from "../../core/env/waiting.js"
import { Errors } from "../../core/protocol/errors.js"
import type { Partition } from "../replication/partition.js"
import { failedRead, type PartitionRead, type ReadRequest } from "../replication/partition-reads.js"
import type { ConsumerIsolation } from "../replication/tiered/remote-reads.js"
import type { Services } from "./services.js"

export interface RemoteTarget {
  /** Its place among the partitions of the fetch. */
  readonly slot: number
  readonly partition: Partition
  readonly request: ReadRequest
  readonly frame: PartitionRead
}

/** Returns the results in the order of `targets`. */
export async function readRemote(
  { env, configs, tiered }: Services,
  targets: readonly RemoteTarget[],
  isolation: ConsumerIsolation,
): Promise<PartitionRead[]> {
  const waitMs = configs.brokerNumber("remote.fetch.max.wait.ms")
  const reads = targets.map(({ frame }) => (tiered === undefined ? failedRead(Errors.UNKNOWN_SERVER_ERROR) : frame))
  let isOver = false
  const reading = targets.map(async ({ partition, request, frame }, slot) => {
    if (tiered === undefined) return new Promise<void>(() => {})
    if (request.maxBytes === 0 && !request.minOneMessage) return
    const { tiering } = tiered
    const read = await tiering.reads.read(tiering.replicaOf(partition), request, isolation, frame, waitMs)
    if (isOver) read.records?.release()
    else reads[slot] = read
  })
  await resultWithin(env.timers, waitMs, Promise.all(reading))
  isOver = true
  return reads
}
