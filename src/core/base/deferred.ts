/**
 * Runs work after the code that is running now, and before the next event.
 *
 * All work of one event shares one promise. A promise for each piece, or `process.nextTick`, would take longer than
 * the work of a small request. Fake timers of a test do not affect it.
 */
export interface Deferred {
  runDeferred(): void
}

const resolved = Promise.resolve()
let queue: Deferred[] = []
let isComing = false

/** Work runs in the order of the calls, also work that is deferred by other work. */
export function defer(work: Deferred): void {
  queue.push(work)
  if (isComing) return
  isComing = true
  void resolved.then(runAll)
}

function runAll(): void {
  let done = 0
  try {
    while (done < queue.length) queue[done++]!.runDeferred()
  } finally {
    // If some work has thrown an error, the rest still runs.
    queue = queue.slice(done)
    isComing = queue.length > 0
    if (isComing) void resolved.then(runAll)
  }
}
