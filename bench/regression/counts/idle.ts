/** Waits until processes have nothing to do. It reads the states of their threads, which costs them no work. */
import { closeSync, openSync, readdirSync, readSync } from "node:fs"
import { setImmediate as nextTurn } from "node:timers/promises"
import { hangMs } from "../../../verify/harness/until.js"

/** In one look, a thread can wake another one that was already seen asleep. */
const quietLooks = 2

const text = Buffer.alloc(64)

function isAsleep(statFd: number): boolean {
  try {
    const line = text.toString("latin1", 0, readSync(statFd, text, 0, text.length, 0))
    return line.includes(") S ")
  } catch {
    // The thread has ended.
    return true
  }
}

/** Watches the threads that exist at its creation. */
export class IdleWatch {
  readonly #statFds: readonly number[]

  constructor(pids: readonly number[]) {
    this.#statFds = pids.flatMap((pid) =>
      readdirSync(`/proc/${pid}/task`).map((thread) => openSync(`/proc/${pid}/task/${thread}/stat`, "r")),
    )
  }

  /** Resolves when no thread runs or waits for the disk. */
  async untilIdle(): Promise<void> {
    const endMs = performance.now() + hangMs
    for (let quiet = 0; quiet < quietLooks; quiet = this.#statFds.every(isAsleep) ? quiet + 1 : 0) {
      if (performance.now() > endMs) throw new Error(`the brokers were busy for ${hangMs} ms`)
      await nextTurn()
    }
  }

  close(): void {
    for (const fd of this.#statFds) closeSync(fd)
  }
}
