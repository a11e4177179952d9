/**
 * Waits for a state that a test expects. If it is not reached in time, the error describes the present state.
 *
 * With a manual clock, time passes during the wait. Unknown topics and stopped brokers do not end the wait.
 */
import { ClientError, ConfigError, TimeoutError } from "../../client/errors.js"
import { type GroupState, describeGroup } from "./group-state.js"
import type { RecordsOptions, Observer, TopicState } from "./observer.js"
import type { WorldTime } from "./cluster.js"
import type { RealWorld } from "./real-world.js"
import { type Duration, durationMs } from "../../client/options/duration.js"
import { nameOfTopic, type ReadTopic } from "../../client/options/read-topics.js"
import { refuseUnknownOptions } from "../../client/options/unknown-options.js"

export interface UntilOptions {
  /** Default: 10 s, measured by the broker's clock; then the state is also printed after 4 s of real time. */
  readonly timeout?: Duration
}

interface Query<T> {
  read(): Promise<T>
  isThere(found: T): boolean
  describe(found: T): string
  /** True: an error of `read` ends the wait. */
  readonly isFinal?: boolean
}

const describe = (found: unknown): string => `The last value was ${String(found)}`

const defaultTimeoutMs = 10_000
/** Real time until a wait prints the state. vitest and jest end a test after 5 s, which would hide the error. */
export const slowWaitMs = 4_000
const queryIntervalMs = 5

export class Until {
  constructor(
    private readonly observer: Observer,
    private readonly time: WorldTime,
    private readonly nowMs: () => number,
    /** Undefined: no real time passes. */
    private readonly real: Pick<RealWorld, "after" | "warn"> | undefined,
  ) {}

  /**
   * Waits until the group has committed an offset and its total lag is at most `lag`. All partitions of the topics that
   * it has committed or is assigned count; those without a commit count from their first offset.
   * Errors: TimeoutError with lag, assignments and end offsets.
   */
  async groupLag(groupId: string, lag = 0, options: UntilOptions = {}): Promise<GroupState> {
    if (typeof lag === "object") throw new ConfigError("the options come after the lag: groupLag(group, 0, options)")
    return this.#until(`group ${groupId} has a lag of at most ${lag}`, options, {
      read: () => describeGroup(this.observer, groupId),
      isThere: (group) => group.offsets.length > 0 && lagOf(group) <= lag,
      describe: groupText,
    })
  }

  /** Waits until the group is stable, has this number of members, and each member has received its assignment. */
  groupStable(groupId: string, members?: number, options: UntilOptions = {}): Promise<GroupState> {
    const what = members === undefined ? "" : ` with ${members} member${members === 1 ? "" : "s"}`
    return this.#until(`group ${groupId} is stable${what}`, options, {
      read: () => describeGroup(this.observer, groupId),
      isThere: (group) => group.state === "Stable" && (members ?? group.members.length) === group.members.length,
      describe: groupText,
    })
  }

  /** Waits until the topic contains at least this number of records. */
  async records(topic: ReadTopic, count: number, options: UntilOptions & RecordsOptions = {}): Promise<TopicState> {
    refuseUnknownOptions("until.records", options, { timeout: true, isolationLevel: true })
    const { isolationLevel: _, ...waiting } = options
    const name = nameOfTopic(topic)
    const found = await this.#until(`topic ${name} holds ${count} records`, waiting, {
      read: async () => {
        const state = (await this.observer.topics(name))[0]!
        // Ends of transactions have offsets too.
        const isPossible = offsetsOf(state) >= count
        return { state, count: isPossible ? (await this.observer.records(name, options)).length : offsetsOf(state) }
      },
      isThere: (read) => read.count >= count,
      describe: topicText,
    })
    return found.state
  }

  /**
   * Calls `read` repeatedly until it returns a value other than undefined and false. An error of `read` ends the wait.
   */
  async is<T>(what: string, read: () => Promise<T> | T, options: UntilOptions = {}): Promise<NonNullable<T>> {
    const isThere = (found: T): boolean => found !== undefined && found !== null && found !== false
    const found = await this.#until(what, options, { read: async () => read(), isThere, describe, isFinal: true })
    return found as NonNullable<T>
  }

  async #until<T>(
    what: string,
    options: UntilOptions,
    { read, isThere, describe, isFinal = false }: Query<T>,
  ): Promise<T> {
    refuseUnknownOptions("until", options, { timeout: true })
    const { timeout } = options
    const timeoutMs = durationMs(timeout ?? defaultTimeoutMs)
    const endMs = this.nowMs() + timeoutMs
    let last = "no state was read yet"
    const warn = () => this.real?.warn(`not reached after ${slowWaitMs} ms, still waiting: ${what}. ${last}`)
    const slow = timeout === undefined ? this.real?.after(slowWaitMs, warn, false) : undefined
    try {
      for (;;) {
        try {
          const found = await read()
          if (isThere(found)) return found
          last = describe(found)
        } catch (error) {
          // The topic does not exist yet, or its broker is not running.
          if (isFinal || !(error instanceof ClientError)) throw error
          last = error.message
        }
        if (this.nowMs() >= endMs) throw new TimeoutError(`not reached within ${timeoutMs} ms: ${what}. ${last}`)
        await this.time.sleep(queryIntervalMs)
      }
    } finally {
      slow?.cancel()
    }
  }
}

const lagOf = ({ offsets, uncommitted }: GroupState): number =>
  [...offsets, ...uncommitted].reduce((sum, { lag }) => sum + lag, 0)
const offsetsOf = ({ partitions }: TopicState): number =>
  partitions.reduce((sum, { startOffset, endOffset }) => sum + Number(endOffset - startOffset), 0)

function groupText(group: GroupState): string {
  const lines = [
    `Group ${group.groupId} is ${group.state}, its lag is ${group.offsets.length > 0 ? lagOf(group) : "unknown: it has committed nothing"}`,
  ]
  for (const { memberId, clientId, assignment } of group.members) {
    const parts = assignment.map(({ topic, partitions }) => `${topic} [${partitions.join(", ")}]`)
    lines.push(`  member ${memberId} (client ${clientId}): ${parts.join(", ") || "nothing assigned"}`)
  }
  if (group.members.length === 0) lines.push("  no members")
  for (const { topic, partition, committed, endOffset, lag } of group.offsets)
    lines.push(`  ${topic}-${partition}: committed ${committed}, end ${endOffset}, lag ${lag}`)
  for (const { topic, partition, startOffset, endOffset, lag } of group.uncommitted)
    lines.push(`  ${topic}-${partition}: no commit, start ${startOffset}, end ${endOffset}, lag ${lag}`)
  return lines.join("\n")
}

function topicText({ state, count }: { state: TopicState; count: number }): string {
  const lines = [`Topic ${state.name} holds ${count} records`]
  for (const { partition, leader, startOffset, endOffset } of state.partitions)
    lines.push(
      `  ${state.name}-${partition}: from ${startOffset} to ${endOffset}, leader ${leader < 0 ? "none" : leader}`,
    )
  return lines.join("\n")
}
