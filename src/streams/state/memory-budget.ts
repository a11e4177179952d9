/** Limits the memory of all memory stores of a thread. */
import { StreamsError } from "../errors.js"
import { MemoryStore } from "./memory-store.js"

const mebibytes = (bytes: number): string => `${(bytes / 2 ** 20).toFixed(1)} MiB`

export class MemoryBudget {
  bytes = 0
  /** By name of the store, for all its partitions together. */
  readonly #bytesOf = new Map<string, number>()

  constructor(private readonly bytesMax: number) {}

  /** Its writes throw StreamsError beyond the limit. `clear` returns its memory to the budget. */
  newStore(name: string): MemoryStore {
    return new MemoryStore((growth, isLimited) => {
      this.bytes += growth
      this.#bytesOf.set(name, (this.#bytesOf.get(name) ?? 0) + growth)
      if (isLimited && growth > 0 && this.bytes > this.bytesMax) throw this.#exceeded()
    })
  }

  #exceeded(): StreamsError {
    const [name, bytes] = [...this.#bytesOf].reduce((largest, each) => (each[1] > largest[1] ? each : largest))
    return new StreamsError(
      "STATE_TOO_LARGE",
      `the stores in memory need more than ${mebibytes(this.bytesMax)}. The largest is ${name} with ` +
        `${mebibytes(bytes)}. Keep the state on the disk (state: "disk"), raise ` +
        "stateMemoryBytes, or start more processes",
    )
  }
}
