/**
 * Decides when a member with several subscriptions accepts a commit without offsets.
 *
 * Such a commit means the last poll under its host name, if the polls under that name take turns. They do for a worker
 * that has a node of its own, and for one that has restarted. The holds of its earlier run make the latter look like
 * two, and each refused commit leaves a further hold. So after a refusal it gets no records until all have ended.
 */
import type { Clock } from "../../../core/env/env.js"

/** With more host names that have several workers, all such commits are refused. */
const hostsMax = 100

interface Crowd {
  untilMs: number
  restsUntilMs?: number
}

export class UnnamedCommits {
  /** Workers that send offsets must not wait because of a request without any. */
  hasNamedCommits = false
  readonly #crowds = new Map<string, Crowd>()

  constructor(private readonly clock: Clock) {}

  /** `hasOpenPoll`: an earlier poll under this name waits or holds records. Returns whether this one may get any. */
  admitsPoll(host: string, hasOpenPoll: boolean, leaseMs: number): boolean {
    const nowMs = this.clock.monotonicMs()
    const crowds = this.#crowds
    for (const [name, { untilMs, restsUntilMs = untilMs }] of crowds)
      if ((name === host ? restsUntilMs : untilMs) < nowMs) crowds.delete(name)
    if (hasOpenPoll && crowds.size < hostsMax) crowds.set(host, { ...crowds.get(host), untilMs: nowMs + 2 * leaseMs })
    return this.hasNamedCommits || crowds.get(host)?.restsUntilMs === undefined
  }

  admitsCommit(host: string, leaseMs: number): boolean {
    const crowd = this.#crowds.get(host)
    if (crowd !== undefined && !this.hasNamedCommits) crowd.restsUntilMs ??= this.clock.monotonicMs() + leaseMs
    return crowd === undefined && this.#crowds.size < hostsMax
  }
}
