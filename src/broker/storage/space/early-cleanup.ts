/**
 * Frees space in a full log directory without waiting for `log.retention.check.interval.ms`.
 *
 * While the `CleanupGate` is closed, only segments below the start offset of their log go: no client can read these.
 * It also ends the active segments of the coordinators' topics, so that compaction keeps them small.
 */
import type { Clock } from "../../../core/env/env.js"
import type { Log } from "../log/log.js"
import type { RecurringWork } from "../recurring-work.js"
import { rankOfTopic, ranks } from "./rules.js"

const pauseMs = 2000
/** The files of a new segment would cost more than the compaction of a smaller one frees. */
const rolledBytesMin = 64 * 1024

export class EarlyCleanup {
  /** Monotonic time. */
  #notBeforeMs = 0

  constructor(
    private readonly clock: Clock,
    private readonly work: RecurringWork,
    private readonly logs: ReadonlySet<Log>,
    private readonly deleteOldSegments: () => Promise<unknown>,
  ) {}

  /** Does nothing during a run and for a moment after it. */
  start(): void {
    if (this.clock.monotonicMs() < this.#notBeforeMs) return
    this.#notBeforeMs = Number.POSITIVE_INFINITY
    this.work.after(0, async () => {
      for (const log of this.logs) if (isWorthRolling(log)) log.roll(this.clock.wallMs())
      await this.deleteOldSegments()
      this.#notBeforeMs = this.clock.monotonicMs() + pauseMs
    })
  }
}

const isWorthRolling = (log: Log): boolean =>
  rankOfTopic(log.topic) === ranks.coordinator && log.takesAppends && log.activeBytes >= rolledBytesMin
