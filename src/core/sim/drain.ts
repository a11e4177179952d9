/**
 * Runs all pending promise callbacks immediately, without leaving the current turn of the event loop.
 *
 * The only file of the simulator that uses the real event loop. `drain` does not work inside a promise callback,
 * because the engine does not start to run microtasks while it is running them. So it is called only in a turn that
 * `inOwnTurn` has started. `drainWorks` checks whether this runtime supports `drain`.
 */
type TickCallback = () => void

/** An internal function of Node.js, stable since version 11: runs ticks and microtasks until none are left. */
const tickCallback = (process as unknown as { _tickCallback?: TickCallback })._tickCallback

/** Runs all microtasks and ticks, and those that they add. */
export function drain(): void {
  tickCallback!()
}

/**
 * Returns whether `drain` works in this runtime, with three nested awaits as in event handlers. If not, each event
 * takes one turn of the event loop.
 */
export function drainWorks(): boolean {
  if (typeof tickCallback !== "function") return false
  let depth = 0
  const step = async () => {
    await undefined
    depth += 1
    await undefined
    depth += 1
    await undefined
    depth += 1
  }
  void step()
  tickCallback()
  return depth === 3
}

/** The original function: a test may replace the global later. */
const startTurn = setImmediate

/** Runs `work` in its own turn of the event loop, after all microtasks. */
export function inOwnTurn(work: () => void): void {
  startTurn(work)
}
