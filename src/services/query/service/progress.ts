/** Finds out from committed offsets how old the result of a query is, whichever instances have its tasks. */
import { isDeepStrictEqual } from "node:util"
import type { Admin } from "../../../client/admin/admin.js"
import { earliestTimestamp, latestTimestamp, type Lookup } from "../../../client/cluster/lookup.js"
import type { FrozenQuery } from "../contract.js"
import { offsetsOf } from "./offsets.js"

interface Ends {
  readonly atMs: number
  readonly byTopic: ReadonlyMap<string, readonly number[]>
}

export class Progress {
  /** Monotonic. The result includes the records that the sources had at this time. Undefined: not known. */
  completeAtMs: number | undefined
  #awaited: Ends | undefined
  #reached: Ends | undefined
  /** The times of the last ends that were reached. */
  #reachedMs: number[] = []
  #isChecking = false

  constructor(
    private readonly lookup: Lookup,
    private readonly admin: Admin,
    private readonly query: FrozenQuery,
  ) {}

  /** Errors: ClientError. */
  async check(inputs: readonly string[]): Promise<void> {
    if (this.#isChecking) return
    this.#isChecking = true
    try {
      // A record needs one round for its source, one for each repartition topic, and one for the result.
      const rounds = 2 + inputs.filter((topic) => !this.query.sourceTopics.includes(topic)).length
      for (let round = 0; round < rounds; round++) {
        this.#awaited ??= await this.#ends([...inputs, this.query.topic])
        const isIdle = isDeepStrictEqual(this.#awaited.byTopic, this.#reached?.byTopic)
        if (!isIdle && !(await this.#hasReached(this.#awaited))) return
        if (isIdle) this.#reachedMs = Array(rounds).fill(this.#awaited.atMs)
        this.#reached = this.#awaited
        this.#reachedMs = [this.#awaited.atMs, ...this.#reachedMs].slice(0, rounds)
        this.completeAtMs = this.#reachedMs[rounds - 1]
        this.#awaited = undefined
        if (isIdle) return
      }
    } finally {
      this.#isChecking = false
    }
  }

  async #ends(topics: readonly string[]): Promise<Ends> {
    const { lookup } = this
    const ends = { atMs: lookup.env.clock.monotonicMs(), byTopic: new Map<string, number[]>() }
    for (const topic of topics)
      ends.byTopic.set(
        topic,
        await offsetsOf(lookup, topic, (await lookup.find(topic)).partitions.length, latestTimestamp),
      )
    return ends
  }

  async #hasReached({ byTopic }: Ends): Promise<boolean> {
    const { lookup, query } = this
    const committed = await this.admin.listGroupOffsets(query.applicationId)
    for (const [topic, ends] of byTopic) {
      // In the result, the open transaction of a killed instance hides what the others have committed.
      const from = topic === query.topic ? latestTimestamp : earliestTimestamp
      const offsets = await offsetsOf(lookup, topic, ends.length, from, "read_committed")
      for (const { partition, offset } of committed.filter((each) => each.topic === topic))
        offsets[partition] = Math.max(offsets[partition] ?? 0, Number(offset))
      for (const [partition, end] of ends.entries()) {
        if (offsets[partition]! >= end) continue
        // Only markers and aborted records may be left.
        const rest = await lookup.read(topic, partition, offsets[partition]!, {
          limit: 1,
          maxBytes: 1024,
          isolation: "read_committed",
        })
        if (Number(rest.records[0]?.offset ?? rest.nextOffset) < end) return false
      }
    }
    return true
  }
}
