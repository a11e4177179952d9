/**
 * Chooses the topics of the relay's next batch, and finds the row that a broker refuses.
 *
 * One refused record aborts its whole batch. So its topic gets batches of its own, each with half of the suspected
 * rows, until one row fails alone. That topic then waits and is tried again, while the others go on.
 */
import type { Clock } from "../../core/env/env.js"
import type { ClientError } from "../errors.js"
import type { OutboxRow } from "./relay-tables.js"

export const batchRowsMax = 5000
const retryMsMin = 1000
/** A slow failure, such as a time-out, holds up the other topics. While they have rows, it is repeated less often. */
const retryFactor = 10
const retryMsMax = 30_000
const problemsMax = 10

export interface Choice {
  readonly topics: readonly string[]
  readonly rowsPerTopic: number
}

interface Suspect {
  /** One of the topic's first rows fails. */
  rows: number
  readonly failedMs: number
  readonly waitMs: number
  /** Undefined: the row is not found yet. */
  readonly problem: string | undefined
}

export class RefusedTopics {
  readonly #suspects = new Map<string, Suspect>()
  #sentMs = Number.NEGATIVE_INFINITY

  constructor(
    private readonly clock: Pick<Clock, "monotonicMs">,
    private readonly outbox: string,
  ) {}

  get problem(): string | null {
    const problems = [...this.#suspects.values()].flatMap(({ problem }) => problem ?? [])
    return problems.slice(0, problemsMax).join("; ") || null
  }

  /** The next batches, for the topics that have rows. */
  choose(topics: readonly string[]): Choice[] {
    for (const topic of this.#suspects.keys()) if (!topics.includes(topic)) this.#suspects.delete(topic)
    const usual = topics.filter((topic) => !this.#suspects.has(topic))
    const choices = usual.length === 0 ? [] : [{ topics: usual, rowsPerTopic: Math.ceil(batchRowsMax / usual.length) }]
    const due = [...this.#suspects].find(([, suspect]) => this.#isDue(suspect))
    if (due !== undefined) choices.push({ topics: [due[0]], rowsPerTopic: Math.ceil(due[1].rows / 2) })
    return choices
  }

  #isDue({ problem, failedMs, waitMs }: Suspect): boolean {
    return problem === undefined || this.clock.monotonicMs() - failedMs >= waitMs
  }

  sent(rows: readonly OutboxRow[]): void {
    this.#sentMs = this.clock.monotonicMs()
    const { topic } = rows[0]!.record
    const suspect = this.#suspects.get(topic)
    if (suspect === undefined) return
    suspect.rows -= rows.length
    if (suspect.rows <= 0) this.#suspects.delete(topic)
  }

  /** `rows`: those of the batch whose topic has failed. */
  failed(rows: readonly OutboxRow[], error: Pick<ClientError, "message" | "retriable">, tookMs: number): void {
    const { id, record } = rows[0]!
    const isFound = rows.length === 1 || error.retriable
    const wayOut = error.retriable
      ? "The relay keeps trying"
      : `Correct the topic, the permissions or the row, or give the record up with: DELETE FROM ${this.outbox} WHERE id = ${id}`
    const delaysOthers = this.#sentMs >= (this.#suspects.get(record.topic)?.failedMs ?? Number.POSITIVE_INFINITY)
    const reason = error.message.replace(/\.$/, "")
    // The topic goes to the end, so that all suspects get their turn.
    this.#suspects.delete(record.topic)
    this.#suspects.set(record.topic, {
      rows: isFound ? 1 : rows.length,
      failedMs: this.clock.monotonicMs(),
      waitMs: delaysOthers ? Math.min(retryMsMax, Math.max(retryMsMin, retryFactor * tookMs)) : retryMsMin,
      problem: isFound ? `topic ${record.topic} waits at row ${id} of ${this.outbox}: ${reason}. ${wayOut}` : undefined,
    })
  }
}
