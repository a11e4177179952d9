/**
 * Finds out when the group has stored where it starts in the topics that it reads from "latest".
 *
 * Until then, a record could be skipped: the task looks for the end later, or again after a crash. The group's offsets
 * are read, because other threads and processes have some of the tasks.
 */
import type { Admin } from "../../client/admin/admin.js"
import { ClientError } from "../../client/errors.js"
import type { Env } from "../../core/env/env.js"
import { backoffMs, Pauses } from "../../core/env/waiting.js"
import { firstPartitionsIn } from "../engine/commit-metadata.js"
import type { Plan } from "../plan/plan.js"
import type { Settings } from "./options.js"
import type { Topics } from "./topics.js"

const pauseMs = { first: 10, max: 250 }

export class StoredStarts {
  readonly #pauses: Pauses
  readonly #skipping: readonly string[]

  constructor(
    { timers }: Env,
    private readonly admin: Admin,
    private readonly topics: Topics,
    private readonly plan: Plan,
    { from }: Settings,
  ) {
    this.#pauses = new Pauses(timers)
    this.#skipping = topics.sources.filter((topic) => (plan.starts.get(topic) ?? from) === "latest")
  }

  /** False also if the brokers cannot tell at the moment. Errors: ClientError. */
  async areComplete(): Promise<boolean> {
    if (this.#skipping.length === 0) return true
    const offsets = await this.admin.listGroupOffsets(this.plan.applicationId).catch((error: unknown) => {
      if (error instanceof ClientError && error.retriable) return []
      throw error
    })
    return this.#skipping.every((topic) => {
      const own = offsets.filter((each) => each.topic === topic && each.offset >= 0n)
      // Partitions that were added later start at their first record.
      const count = own.reduce(
        (least, { metadata }) => Math.min(least, firstPartitionsIn(metadata) ?? least),
        this.topics.partitionCount(topic) ?? 1,
      )
      return own.filter(({ partition }) => partition < count).length === count
    })
  }

  /** Resolves with false after `close`. An outage ends the application after `taskTimeout`. Errors: ClientError. */
  async completed(): Promise<boolean> {
    for (let looks = 1; ; looks++) {
      await this.#pauses.pause(backoffMs(looks, pauseMs.first, pauseMs.max))
      if (this.#pauses.isOver) return false
      if (await this.areComplete()) return true
    }
  }

  close(): void {
    this.#pauses.end()
  }
}
