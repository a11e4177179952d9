/** Collects the parts of a topic that a call has left out, and describes them. */
import { furtherProblems } from "../shared/records.js"
import type { Unreadable } from "./chunk.js"

const namedMax = 20

export class Problems {
  readonly unavailablePartitions = new Set<number>()
  readonly #unreadable = new Set<string>()
  #hasMore = false

  unavailable(partition: number): void {
    this.unavailablePartitions.add(partition)
  }

  unreadable(partition: number, { start, end, reason }: Unreadable): void {
    const offsets = end - start > 1 ? `offsets ${start} to ${end - 1} are` : `offset ${start} is`
    if (this.#unreadable.size < namedMax) this.#unreadable.add(`Partition ${partition}: ${offsets} skipped: ${reason}.`)
    else this.#hasMore = true
  }

  get sentences(): string[] {
    const all = [...this.unavailablePartitions].sort((a, b) => a - b)
    const named =
      all.slice(0, namedMax).join(", ") + (all.length > namedMax ? ` and ${all.length - namedMax} more` : "")
    const unavailable = `These partitions are left out, because their leader does not respond: ${named}.`
    return [...(all.length > 0 ? [unavailable] : []), ...this.#unreadable, ...(this.#hasMore ? [furtherProblems] : [])]
  }
}
