/** Gives the tasks of a thread the marks that they ask for, and finds the offsets of these marks. */
import type { Admin } from "../../client/admin/admin.js"
import { ClientError } from "../../client/errors.js"
import { thrownText } from "../../client/thrown-text.js"
import type { AwaitedInput } from "../engine/input-waits.js"
import { type InputOrder, inputOrderOf } from "../plan/input-order.js"
import { Arrivals } from "./arrivals.js"
import type { SlotParts } from "./task-slot.js"
import type { WatchEvents } from "./upstream-watch.js"

/** Between two marks of a topic. Each of its partitions adds to it. */
const spacingMs = 20
const spacingMsPerPartition = 0.2
const retryMs = 500
const warningPauseMs = 60_000

export class ArrivalWatch {
  readonly order: InputOrder
  readonly #arrivals: Arrivals
  /** The topics whose last mark is too young for another. */
  readonly #resting = new Set<string>()
  /** The topics with rows that a stream looks up. */
  readonly #tables: ReadonlySet<string>
  #warnsAtMs = 0
  #isClosed = false

  constructor(
    private readonly parts: Pick<SlotParts, "env" | "plan" | "topics" | "settings">,
    admin: Admin,
    private readonly isReadCommitted: boolean,
    private readonly events: WatchEvents,
  ) {
    const { env, plan, topics, settings } = parts
    this.order = inputOrderOf(plan, settings.maxTaskIdleMs >= 0)
    for (const line of this.order.warnings) env.log.log("warn", line)
    const waits = [...this.order.tasks.values()].flatMap((each) => each.waits)
    this.#tables = new Set(waits.flatMap(({ other, isTable }) => (isTable ? other : [])))
    this.#arrivals = new Arrivals(env, admin, {
      own: { applicationId: plan.applicationId, feeders: this.order.feeders },
      writers: plan.writers,
      partitionCount: (topic) => topics.partitionCount(topic),
      // Other topics only delay the removal of old versions.
      say: (line, awaited) => waits.some(({ other }) => other === awaited) && env.log.log("warn", line),
    })
  }

  /** A task waits for the commits of other tasks. */
  get readsCommits(): boolean {
    const { tasks, feeders } = this.order
    return tasks.values().some(({ awaited }) => awaited.some((topic) => feeders.has(topic)))
  }

  /** Marks these inputs of a task if they need it, together with the same topics of the other tasks. */
  stir(inputs: ReadonlyMap<string, AwaitedInput>): void {
    for (const [topic, { isWanted, hasRoom }] of inputs) {
      if (!isWanted || !hasRoom || this.#resting.has(topic) || this.#isClosed) continue
      this.#resting.add(topic)
      this.#mark(topic).catch(this.events.failed)
      const partitions = this.parts.topics.partitionCount(topic) ?? 0
      this.#arrivals
        .pause(spacingMs + Math.floor(partitions * spacingMsPerPartition))
        .then(() => {
          this.#resting.delete(topic)
          this.events.advanced()
        })
        .catch(this.events.failed)
    }
  }

  async #mark(topic: string): Promise<void> {
    const marks = this.events.tasks().flatMap(({ task, partition }) => {
      const input = task?.waits?.inputs.get(topic)
      return input?.hasRoom ? { mark: task!.waits!.mark(input), partition } : []
    })
    while (!this.#isClosed)
      try {
        const ends = await this.#arrivals.endsOf(topic, this.isReadCommitted && !this.#tables.has(topic))
        // A task lacks the partition of a topic that has fewer of them than its other topics.
        for (const { mark, partition } of marks) mark.offset = ends[partition] ?? -1n
        return void this.events.advanced()
      } catch (error) {
        if (!(error instanceof ClientError)) throw error
        this.#warn(error)
        await this.#arrivals.pause(retryMs)
      }
  }

  #warn(error: unknown): void {
    const { clock, log } = this.parts.env
    if (this.#isClosed || clock.monotonicMs() < this.#warnsAtMs) return
    this.#warnsAtMs = clock.monotonicMs() + warningPauseMs
    log.log("warn", "joins wait until the ends of their tables and the progress of other tasks can be read", {
      error: thrownText(error),
    })
  }

  close(): void {
    this.#isClosed = true
    this.#arrivals.close()
  }
}
