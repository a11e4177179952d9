/**
 * Collects the items of a coordinator's shards, such as all groups, and pauses between shards so that the broker can
 * serve requests.
 */
import type { Timers } from "../../core/env/env.js"
import { Errors, type ErrorCode } from "../../core/protocol/errors.js"

/** Number of items after which the next shard is read in a later turn of the event loop. */
export const itemsPerTurn = 500

interface ListedShard {
  readonly loaded: Promise<ErrorCode>
  readonly isActive: boolean
}

/**
 * Reads each shard after it is loaded. Errors: the error of its loading, or COORDINATOR_LOAD_IN_PROGRESS if a shard
 * ends before it is read. Clients then ask again and do not get an incomplete list.
 */
export async function listInTurns<S extends ListedShard, Item>(
  timers: Pick<Timers, "soon">,
  shards: readonly S[],
  itemsOf: (shard: S) => readonly Item[],
): Promise<readonly Item[] | ErrorCode> {
  const items: Item[] = []
  let pauseAt = itemsPerTurn
  for (const shard of shards) {
    if (items.length >= pauseAt) {
      pauseAt = items.length + itemsPerTurn
      await new Promise<void>((resolve) => timers.soon(resolve))
    }
    const error = await shard.loaded
    if (error !== Errors.NONE) return error
    if (!shard.isActive) return Errors.COORDINATOR_LOAD_IN_PROGRESS
    for (const item of itemsOf(shard)) items.push(item)
  }
  return items
}
