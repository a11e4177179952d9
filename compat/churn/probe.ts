/**
 * Measures the memory and the timers of a process. Node's option `--import` loads it into each thread.
 *
 * At SIGUSR2 the process prints `probe` and a `Usage` as JSON. Threads have their own heaps and timers, so each one
 * adds the results of the threads that it has started. A thread for large record batches would not respond, because it
 * never returns to its event loop. So the load has only small records.
 */
import { setImmediate as nextTurn } from "node:timers/promises"
import { BroadcastChannel, isMainThread, threadId } from "node:worker_threads"

export interface Usage {
  heapBytes: number
  externalBytes: number
  timers: number
}

/** A request to the thread, or with `usage` its response. */
interface Message {
  readonly thread: number
  readonly usage?: Usage
}

// Node lists only the timers that keep a process alive, and those of a server do not.
let timers: { readonly _destroyed: boolean }[] = []
for (const name of ["setTimeout", "setInterval"] as const) {
  const apply = (set: (...args: unknown[]) => (typeof timers)[number], _: unknown, args: unknown[]) => {
    const timer = set(...args)
    timers.push(timer)
    return timer
  }
  Reflect.set(globalThis, name, new Proxy(globalThis[name] as never, { apply }))
}

/** For each running thread that this one has started, the function that takes its response. */
const children = new Map<number, (usage?: Usage) => void>()
process.on("worker", (worker) => {
  const thread = worker.threadId
  children.set(thread, () => {})
  worker.once("exit", () => {
    children.get(thread)!()
    children.delete(thread)
  })
})

async function measure(): Promise<Usage> {
  timers = timers.filter((timer) => !timer._destroyed)
  const count = timers.length
  gc!()
  // Finalizers run between the two collections, and release more.
  await nextTurn()
  gc!()
  const { heapUsed, external } = process.memoryUsage()
  const sum: Usage = { heapBytes: heapUsed, externalBytes: external, timers: count }
  for (const thread of children.keys()) {
    channel.postMessage({ thread })
    const usage = await new Promise<Usage | undefined>((resolve) => children.set(thread, resolve))
    for (const name of Object.keys(sum) as (keyof Usage)[]) sum[name] += usage?.[name] ?? 0
  }
  return sum
}

const channel = new BroadcastChannel("probe")
channel.onmessage = async (event) => {
  const { thread, usage } = (event as { data: Message }).data
  if (usage !== undefined) children.get(thread)?.(usage)
  else if (thread === threadId) channel.postMessage({ thread, usage: await measure() })
}
channel.unref()
if (isMainThread) process.on("SIGUSR2", async () => process.stdout.write(`probe ${JSON.stringify(await measure())}\n`))
