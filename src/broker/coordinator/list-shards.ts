/**
 * Collects the items of a coordinator's shards, such as all groups, and pauses between shards so that the broker can
 * serve requests.
 */
import type { LongWork } from "../../core/env/long-work.js"
import { Errors, type ErrorCode } from "../../core/protocol/errors.js"

interface ListedShard {
  readonly loaded: Promise<ErrorCode>
  readonly isActive: boolean
}

/**
 * Reads each shard after it is loaded. Errors: the error of its loading, or COORDINATOR_LOAD_IN_PROGRESS if a shard
 * ends before it is read. Clients then ask again and do not get an incomplete list.
 */
export async function listShards<S extends ListedShard, Item>(
  longWork: Pick<LongWork, "step">,
  shards: readonly S[],
  itemsOf: (shard: S) => readonly Item[],
): Promise<readonly Item[] | ErrorCode> {
  const items: Item[] = []
  for (const shard of shards) {
    if (items.length > 0) await longWork.step()
    const error = await shard.loaded
    if (error !== Errors.NONE) return error
    if (!shard.isActive) return Errors.COORDINATOR_LOAD_IN_PROGRESS
    for (const item of itemsOf(shard)) items.push(item)
  }
  return items
}
