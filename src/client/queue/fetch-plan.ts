/**
 * Divides the number of records that a program wants among the brokers, and decides how long each fetch may wait.
 *
 * A fetch that waits at a broker without records keeps its part from the other brokers. So fetches wait long only if
 * no broker has a backlog and each broker can have a part. Invariant: all fetches in flight together ask for no more
 * records than are wanted.
 */
export interface Fetching {
  readonly asked: number | undefined
  readonly isFull: boolean
  readonly fetchedMs: number
  canFetch(nowMs: number): boolean
  fetch(maxRecords: number, waitMs: number, nowMs: number): void
}

export interface FetchWaits {
  /** Longest wait of a fetch. A member that closes waits for it too, because a fetch cannot be cancelled. */
  readonly longMs: number
  /** Wait of a fetch while brokers take turns, and the time between fetches from a broker without a backlog. */
  readonly turnMs: number
  /** Least wait of the first fetch of a session, at which the broker loads the state of its partitions. */
  readonly openingMs: number
}

export const fetchWaits: FetchWaits = { longMs: 500, turnMs: 50, openingMs: 200 }

/**
 * `sessions`: those that have partitions. `wanted` includes what the fetches in flight have asked for. Returns the time
 * at which a broker has its turn even if no response arrives.
 */
export function planFetches(
  sessions: readonly Fetching[],
  wanted: number,
  { longMs, turnMs }: FetchWaits,
  waitMsMax: number,
  nowMs: number,
): number {
  let free = wanted
  for (const { asked = 0 } of sessions) free -= asked
  if (free <= 0) return Number.POSITIVE_INFINITY
  const hasBacklog = sessions.some(({ isFull }) => isFull)
  const ready = sessions
    .filter((each) => each.canFetch(nowMs) && (!hasBacklog || each.isFull || nowMs >= each.fetchedMs + turnMs))
    .sort((a, b) => (a.fetchedMs < b.fetchedMs ? -1 : a.fetchedMs > b.fetchedMs ? 1 : 0))
  const takeTurns = wanted < sessions.length || free < ready.length
  const waitMs = hasBacklog ? 0 : Math.ceil(Math.min(waitMsMax, takeTurns ? turnMs : longMs))
  // A waiting fetch leaves a part for the brokers whose turn comes later.
  const partMax = hasBacklog ? free : Math.max(1, Math.floor(wanted / sessions.length))
  for (let index = 0; index < ready.length && free > 0; index++) {
    const part = Math.min(partMax, Math.ceil(free / (ready.length - index)))
    free -= part
    ready[index]!.fetch(part, waitMs, nowMs)
  }
  const passed = hasBacklog && free > 0 ? sessions.filter((each) => each.canFetch(nowMs)) : []
  return Math.min(...passed.map(({ fetchedMs }) => fetchedMs + turnMs))
}
