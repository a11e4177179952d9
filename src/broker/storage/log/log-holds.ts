/**
 * Tells retention and compaction which records of a log queues still need, as jobs or as dead letters.
 *
 * A log of a topic with queues keeps all records until it is told how far these queues are. So nothing has to be stored
 * for a restart, and a follower that is never told deletes only what its leader has deleted.
 */
import type { Offset } from "../../../core/base/ids.js"
import type { LogFacts } from "../deletion/deletion-reasons.js"

type HeldLog = Pick<LogFacts, "topic" | "config" | "logStartOffset">

interface Release {
  readonly queues: ReadonlySet<string>
  readonly below: Offset
  /** The settings decide whether dead letters are kept, so a release ends with them. */
  readonly config: HeldLog["config"]
}

export class LogHolds {
  readonly #finished = new WeakMap<HeldLog, Release>()

  constructor(private readonly queuesOf: (topic: string) => readonly string[] | undefined = () => undefined) {}

  /** Infinite: the topic has no queues. */
  keptFrom(log: HeldLog): Offset {
    const queues = this.queuesOf(log.topic)
    if (queues === undefined) return Number.POSITIVE_INFINITY
    const finished = this.#finished.get(log)
    const isKnown = finished?.config === log.config && queues.every((groupId) => finished.queues.has(groupId))
    return Math.max(log.logStartOffset, isKnown ? finished.below : 0)
  }

  /** These queues need no record below the offset. */
  release(log: HeldLog, queues: readonly string[], below: Offset): void {
    this.#finished.set(log, { queues: new Set(queues), below, config: log.config })
  }
}
