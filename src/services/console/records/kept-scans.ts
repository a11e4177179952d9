/**
 * Keeps scans between two calls, so that a search does not fetch and decode again what it has read ahead.
 *
 * It is only a cache: the cursor of a call has all that is needed to continue.
 */
import type { Env, Timer } from "../../../core/env/env.js"
import type { Scan } from "./scan.js"

/** A running search calls again at once. Records that were read ahead are returned without asking a broker. */
const keptMsMax = 5000
/** Of all users. The oldest scan goes first. */
const keptBytesMax = 96 << 20
const keptScansMax = 100

interface Kept {
  readonly owner: object
  readonly key: string
  readonly scan: Scan
  readonly bytes: number
  readonly timer: Timer
}

export class KeptScans {
  readonly #all = new Set<Kept>()
  #bytes = 0

  constructor(private readonly env: Pick<Env, "timers">) {}

  /** `owner` stands for a login, and `key` for a query and its cursor. */
  keep(owner: object, key: string, scan: Scan): void {
    const bytes = scan.shrink()
    if (bytes > keptBytesMax) return
    const timer = this.env.timers.after(keptMsMax, () => this.#remove(kept), { keepsAlive: false })
    const kept = { owner, key, scan, bytes, timer }
    this.#all.add(kept)
    this.#bytes += bytes
    for (const oldest of this.#all)
      if (this.#bytes > keptBytesMax || this.#all.size > keptScansMax) this.#remove(oldest)
  }

  /** Removes the scan, so that only one call uses it. */
  take(owner: object, key: string): Scan | undefined {
    const kept = [...this.#all].find((each) => each.owner === owner && each.key === key)
    if (kept !== undefined) this.#remove(kept)
    return kept?.scan
  }

  #remove(kept: Kept): void {
    kept.timer.cancel()
    this.#all.delete(kept)
    this.#bytes -= kept.bytes
  }
}
