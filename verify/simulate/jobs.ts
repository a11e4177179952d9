/**
 * Runs several tasks at the same time and delivers their results in the order of the tasks.
 *
 * Also starts the processes that run seeds. A seed's run depends only on its task, so the number of processes changes
 * only the times in the output.
 */
import { type ChildProcess, fork } from "node:child_process"
import { fileURLToPath } from "node:url"
import type { SeedReport, SeedTask } from "./seeds.js"

/**
 * Options of V8. A simulated world creates many short-lived objects. With the default young generation of a few
 * megabytes, copying them takes a sixth of the time.
 */
export const worldFlags: readonly string[] = ["--min-semi-space-size=16", "--max-semi-space-size=64"]

/** Maximum number of results that wait for an earlier task. */
const aheadMax = 256

/**
 * Calls `deliver` with the result of each task from `next`, in order, until there are no more tasks or `deliver`
 * returns false.
 *
 * Each worker runs one task at a time. Results after `deliver` has returned false are discarded.
 * Errors: errors of a worker are thrown after all workers have finished their current tasks.
 */
export async function inOrder<T, R>(
  next: () => T | undefined,
  workers: readonly ((task: T) => Promise<R>)[],
  deliver: (result: R) => boolean,
): Promise<void> {
  const early = new Map<number, R>()
  let begun = 0
  let delivered = 0
  let isOver = false
  let waiting: (() => void)[] = []
  const deliverWhatIsReady = () => {
    for (let result = early.get(delivered); result !== undefined && !isOver; result = early.get(delivered)) {
      early.delete(delivered)
      delivered += 1
      if (!deliver(result)) isOver = true
    }
    const woken = waiting
    waiting = []
    for (const wake of woken) wake()
  }
  const work = async (worker: (task: T) => Promise<R>) => {
    try {
      while (!isOver) {
        if (begun - delivered >= aheadMax) {
          await new Promise<void>((resolve) => waiting.push(resolve))
          continue
        }
        const task = next()
        if (task === undefined) return
        const place = begun++
        early.set(place, await worker(task))
        deliverWhatIsReady()
      }
    } catch (error) {
      isOver = true
      throw error
    }
  }
  const ends = await Promise.allSettled(workers.map(work))
  for (const end of ends) if (end.status === "rejected") throw end.reason
}

/** The message of a process about one seed. */
export type JobAnswer = { readonly report: SeedReport } | { readonly uncaught: string }

/** A process that runs one seed at a time. */
export class SeedProcess {
  readonly #child: ChildProcess
  #settle: ((answer: JobAnswer) => void) | undefined

  /** `flags`: further options of Node. */
  constructor(flags: readonly string[] = []) {
    this.#child = fork(fileURLToPath(new URL("./worker.js", import.meta.url)), {
      execArgv: [...process.execArgv, ...worldFlags, ...flags],
    })
    this.#child.on("message", (answer) => this.#answered(answer as JobAnswer))
    this.#child.on("exit", (code, signal) =>
      this.#answered({ uncaught: `the process of this worker ended: ${signal ?? `exit code ${code}`}` }),
    )
  }

  run(task: SeedTask): Promise<JobAnswer> {
    return new Promise((resolve) => {
      this.#settle = resolve
      this.#child.send(task)
    })
  }

  close(): void {
    if (this.#child.connected) this.#child.disconnect()
  }

  #answered(answer: JobAnswer): void {
    const settle = this.#settle
    this.#settle = undefined
    settle?.(answer)
  }
}
