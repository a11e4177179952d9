/** Deletes the records that the tasks no longer need: in repartition topics, and in changelogs by stream time. */
import type { Admin } from "../../client/admin/admin.js"
import { thrownText } from "../../client/thrown-text.js"
import type { Logger } from "../../core/env/env.js"

export interface Unneeded {
  readonly topic: string
  readonly partition: number
  readonly before: bigint
}

/** A partition of a changelog. `before` is its end at the last commit. */
export interface ExpiredChanges extends Unneeded {
  /** The records before the first one with at least this timestamp are not needed. */
  readonly neededFromMs: number
  trimmed(): void
}

export class Trimming {
  #hasWarned = false

  constructor(
    private readonly log: Logger,
    private readonly admin: Admin,
    private readonly applicationId: string,
  ) {}

  /** Does not reject: the next call tries again. */
  async trim(processed: readonly Unneeded[], expired: readonly ExpiredChanges[]): Promise<void> {
    await Promise.all([this.#delete(processed), this.#trimChangelogs(expired)]).catch((error: unknown) =>
      this.log.log("debug", "processed records of internal topics are not deleted yet", { error: thrownText(error) }),
    )
  }

  async #trimChangelogs(expired: readonly ExpiredChanges[]): Promise<void> {
    if (expired.length === 0) return
    const firsts = await this.admin.listOffsets(
      expired.map(({ topic, partition, neededFromMs }) => ({ topic, partition, at: { timestamp: neededFromMs } })),
    )
    const found = firsts.flatMap((first, index) => {
      const changes = expired[index]!
      if (first.error !== undefined) return []
      if (first.offset > 0n && first.offset < changes.before) return [{ ...changes, before: first.offset }]
      changes.trimmed()
      return []
    })
    for (const [index, isDone] of (await this.#delete(found)).entries()) if (isDone) found[index]!.trimmed()
  }

  /** Returns for each partition whether its records are deleted. */
  async #delete(unneeded: readonly Unneeded[]): Promise<boolean[]> {
    if (unneeded.length === 0) return []
    const results = await this.admin.deleteRecords(
      unneeded.map(({ topic, partition, before }) => ({ topic, partition, before })),
    )
    const refused = results.find(({ error }) => error?.retriable === false)
    if (refused !== undefined && !this.#hasWarned) {
      this.#hasWarned = true
      const problem = `processed records of ${refused.topic} cannot be deleted, so it grows without limit`
      const advice = `Check that an ACL allows Delete on ${this.applicationId}-*`
      this.log.log("warn", `${problem}. ${advice}`, { error: thrownText(refused.error) })
    }
    return results.map(({ error }) => error === undefined)
  }

  /** Requests that the end of the client interrupts are no reason for a warning. */
  close(): void {
    this.#hasWarned = true
  }
}
