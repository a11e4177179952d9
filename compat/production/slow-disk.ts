/**
 * Delays the syncs of one node, with the preloaded library `slow-syncs.c`.
 *
 * The node's data must be on a tmpfs. On ext4 and XFS, its journal uses writes that include their sync.
 */
import { readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { compiled, expect, temporaryDirectory } from "../work.js"

/** Syncs wait until the delay changes. */
export const stalledMs = 2 ** 31 - 1

/** Returns the path of the library. Errors: `Skip`. */
export const buildSlowSyncs = (): Promise<string> => compiled("production/slow-syncs.c", "-shared", "-fPIC")

export class SlowDisk {
  /** Two integers: the delay, and the number of delayed syncs. */
  readonly #control = join(temporaryDirectory("slow-disk"), "control")

  constructor(private readonly library: string) {
    writeFileSync(this.#control, new Int32Array(2))
  }

  /** The environment of the node. Syncs through io_uring would pass the library. */
  get env(): NodeJS.ProcessEnv {
    return { ...process.env, LD_PRELOAD: this.library, SLOW_SYNCS_FILE: this.#control, UV_USE_IO_URING: "0" }
  }

  /** Also applies to the syncs that wait already. */
  delaySyncs(ms: number): void {
    writeFileSync(this.#control, Int32Array.of(ms), { flag: "r+" })
  }

  /** Ends the delay. Errors: throws if it has had no effect. */
  heal(): void {
    this.delaySyncs(0)
    expect(readFileSync(this.#control).readInt32LE(4) !== 0, "no sync of the node has been delayed")
  }
}
