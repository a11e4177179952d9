/** Keeps the copies of the tables that pull queries read, within one limit of memory. */
import { ClientError } from "../../../client/errors.js"
import type { Lookup } from "../../../client/cluster/lookup.js"
import { pause } from "../../../core/env/waiting.js"
import type { Definition } from "../../../streams/sql/definitions.js"
import { type CopiedTopic, type CopyReader, TopicCopy } from "./topic-copy.js"

const unusedMsMax = 3_600_000
/** A table that was too large is not copied again for this time. */
const refusedMs = 600_000
/** Pull queries share their looks for the next commit of a writer. For a longer wait, each needs its own consumer. */
const commitWaitMs = { step: 10, max: 1_000 }

interface Table {
  readonly copy: TopicCopy
  usedMs: number
  refusedUntilMs: number
}

export class Tables {
  readonly #byTopic = new Map<string, Table>()

  constructor(
    private readonly lookup: Lookup,
    private readonly bytesMax: number,
  ) {}

  readonly #isTooLarge = (): boolean =>
    [...this.#byTopic.values()].reduce((sum, { copy }) => sum + copy.bytes, 0) > this.bytesMax

  /** Has each row that was acknowledged before the call. Undefined: the table does not fit. Errors: ClientError. */
  async read(
    topic: CopiedTopic,
    window: Definition["window"],
    passTransactions: () => Promise<void>,
  ): Promise<CopyReader | undefined> {
    const { clock, timers } = this.lookup.env
    if (!this.#byTopic.get(topic.name)?.copy.isOf(topic)) {
      const windowBytes = window === undefined ? 0 : window === "session" ? 16 : 8
      const copy = new TopicCopy(this.lookup, topic, windowBytes, this.#isTooLarge)
      this.#byTopic.set(topic.name, { copy, usedMs: 0, refusedUntilMs: Number.NEGATIVE_INFINITY })
    }
    const table = this.#byTopic.get(topic.name)!
    table.usedMs = clock.monotonicMs()
    let reader = await this.#update(table)
    // The ends stay fixed, because a busy writer always has an open transaction.
    const ends = table.copy.highWatermarks
    const lastLookMs = clock.monotonicMs() + commitWaitMs.max
    while (reader !== undefined && !table.copy.hasReached(ends)) {
      if (clock.monotonicMs() >= lastLookMs) {
        await passTransactions()
        return this.#update(table)
      }
      await pause(timers, commitWaitMs.step)
      reader = await this.#update(table)
    }
    return reader
  }

  async #update(table: Table): Promise<CopyReader | undefined> {
    const { clock } = this.lookup.env
    if (clock.monotonicMs() < table.refusedUntilMs) return undefined
    try {
      return await table.copy.update()
    } catch (error) {
      if (!(error instanceof ClientError) || error.code !== "STATE_TOO_LARGE") throw error
      table.refusedUntilMs = clock.monotonicMs() + refusedMs
      return undefined
    }
  }

  /** Reads new records, so that a pull query has few left. A lasting error reaches the next pull query. */
  follow(topicIds: ReadonlySet<string>): void {
    const nowMs = this.lookup.env.clock.monotonicMs()
    for (const [name, table] of this.#byTopic)
      if (!topicIds.has(table.copy.topic.topicId) || nowMs - table.usedMs > unusedMsMax) this.#byTopic.delete(name)
      else this.#update(table).catch(() => {})
  }
}
