/** Collects the differences of one comparison. Each kind has its own limit, so that none hides another. */
import type { MirrorComparison, MirrorDifference, MirrorDifferenceKind } from "../../../client/admin/mirror-types.js"
import { ClientError, ClosedError } from "../../../client/errors.js"

/** For the harmful differences of one kind, and again for its others. All together must fit into one record. */
const bytesPerKindMax = 40_000
const textLengthMax = 600
/** Further differences of one kind in the partitions of a topic are counted, so that all topics are named. */
const listedPerTopicMax = 5

export const counted = (count: number, what: string): string => `${count} ${what}${count === 1 ? "" : "s"}`

/** Returns an error of a request to a cluster, and throws all others. */
export function requestError(error: unknown): ClientError {
  if (error instanceof ClientError && !(error instanceof ClosedError)) return error
  throw error
}

export class Findings {
  /** What was compared, and how. */
  readonly compared: string[] = []
  readonly #differences: MirrorDifference[] = []
  readonly #bytes = new Map<string, number>()
  readonly #ofTopics = new Map<string, { count: number; readonly summary: MirrorDifference }>()
  #omitted = 0

  add(kind: MirrorDifferenceKind, name: string, text: string, isHarmful: boolean): void {
    const difference = { kind, name: name.slice(0, textLengthMax), text: text.slice(0, textLengthMax), isHarmful }
    const key = `${kind} ${isHarmful}`
    const topic = kind === "records" || kind === "keys" ? name.replace(/-\d+$/, "") : undefined
    const own = this.#ofTopics.get(`${key} ${topic}`)
    if (own !== undefined) own.count++
    if (own !== undefined && own.count > listedPerTopicMax) return
    const bytes = (this.#bytes.get(key) ?? 0) + Buffer.byteLength(JSON.stringify(difference))
    this.#bytes.set(key, bytes)
    if (bytes > bytesPerKindMax) this.#omitted++
    else this.#differences.push(difference)
    if (topic !== undefined && own === undefined && bytes <= bytesPerKindMax)
      this.#ofTopics.set(`${key} ${topic}`, { count: 1, summary: { ...difference, name: topic } })
  }

  harm(kind: MirrorDifferenceKind, name: string, text: string): void {
    this.add(kind, name, text, true)
  }

  note(kind: MirrorDifferenceKind, name: string, text: string): void {
    this.add(kind, name, text, false)
  }

  /** A failed request becomes a difference, and the result is undefined. */
  async reading<T>(name: string, work: Promise<T>, isHarmful = true): Promise<T | undefined> {
    try {
      return await work
    } catch (error) {
      this.add("unread", name, requestError(error).message, isHarmful)
      return undefined
    }
  }

  result(): MirrorComparison {
    const summaries = [...this.#ofTopics.values()]
      .filter(({ count }) => count > listedPerTopicMax)
      .map(({ count, summary }) => ({
        ...summary,
        text: `${count - listedPerTopicMax} more such differences in its partitions`,
      }))
    const differences = [...this.#differences, ...summaries].sort((a, b) => Number(b.isHarmful) - Number(a.isHarmful))
    return { differences, omitted: this.#omitted, compared: this.compared }
  }
}
