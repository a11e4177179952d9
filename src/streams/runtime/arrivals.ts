/**
 * Waits until the records that exist now have passed the tasks before a topic, in whichever process those run.
 *
 * It goes from the first sources to that topic. At each step it reads the ends of a topic, and waits for commits that
 * have reached them. A task has written all its results before it commits, so the next ends include them.
 */
import type { Admin } from "../../client/admin/admin.js"
import { ClientError, ClosedError } from "../../client/errors.js"
import type { Env } from "../../core/env/env.js"
import { Pauses } from "../../core/env/waiting.js"
import type { Writer } from "../plan/graph.js"
import { isRepartitionTopicOf } from "../plan/own-topics.js"

/** The pause between two looks at the commits is this share of the time that has been waited. */
const pauseShare = 0.2
const pauseMsMin = 10
const pauseMsMax = 500
/** Another application may start a moment after this one, or be restarted. */
const usualAbsenceMsMax = 30_000
/** A wait for another application is reported after this time. */
const quietMs = 5_000
const requests = { timeout: 5_000 }

export interface ArrivalOptions {
  /** Those of the own application. */
  readonly own?: { readonly applicationId: string; readonly feeders: ReadonlyMap<string, readonly string[]> }
  /** By topic. */
  readonly writers: ReadonlyMap<string, Writer>
  /** How long a writer may be without members. */
  readonly absenceMsMax?: number
  /** Undefined: the brokers are asked. */
  partitionCount(topic: string): number | undefined
  /** `awaited`: the topic whose ends were asked for. */
  say(line: string, awaited: string): void
}

/** What is known about another application. */
interface Other {
  repartitionTopics?: readonly string[]
  /** When it was last seen running. */
  ranMs?: number
  hasSaidWait?: boolean
  /** It is not waited for while it has no members. */
  isGone?: boolean
  isHidden?: boolean
}

const isDenied = (error: unknown): boolean => error instanceof ClientError && /_AUTHORIZATION_FAILED$/.test(error.code)

export class Arrivals {
  readonly #pauses: Pauses
  readonly #others = new Map<string, Other>()

  constructor(
    private readonly env: Pick<Env, "clock" | "timers">,
    private readonly admin: Admin,
    private readonly options: ArrivalOptions,
  ) {
    this.#pauses = new Pauses(env.timers)
  }

  /**
   * Returns the offset of each partition before which these records are. `isStable`: a source ends before its first
   * open transaction, although acknowledged records can follow that. Errors: ClientError.
   */
  async endsOf(topic: string, isStable: boolean, later: readonly string[] = []): Promise<bigint[]> {
    const { own, writers } = this.options
    const path = [...later, topic]
    // An application can read its own results, and those never end.
    const feeders = own?.feeders.get(topic)?.filter((each) => !path.includes(each)) ?? []
    const found = writers.get(topic)
    const writer = later.includes(topic) || found?.applicationId === own?.applicationId ? undefined : found
    await Promise.all([
      ...feeders.map(async (each) =>
        this.#committed(own!.applicationId, each, await this.endsOf(each, isStable, path)),
      ),
      writer && this.#written(topic, writer, isStable, path),
    ])
    // The committed records of one task can follow the open transaction of another.
    return this.#ends(topic, isStable && feeders.length === 0 && writer === undefined)
  }

  async #partitionCount(topic: string): Promise<number> {
    const [described] = await this.admin.describeTopics([topic], requests)
    if (described!.error !== undefined) throw described!.error
    return described!.partitions.length
  }

  async #ends(topic: string, readCommitted: boolean): Promise<bigint[]> {
    const length = this.options.partitionCount(topic) ?? (await this.#partitionCount(topic))
    const partitions = Array.from({ length }, (_, partition) => ({ topic, partition, at: "latest" as const }))
    return (await this.admin.listOffsets(partitions, { ...requests, readCommitted })).map((each) => {
      if (each.error !== undefined) throw each.error
      return each.offset
    })
  }

  /** Resolves when the group has committed these ends, or `waits` returns false. */
  async #committed(
    group: string,
    topic: string,
    given: readonly bigint[],
    waits?: (waitedMs: number) => Promise<boolean>,
  ): Promise<void> {
    const { clock } = this.env
    const startMs = clock.monotonicMs()
    const ends = [...given]
    for (;;) {
      for (const each of await this.admin.listGroupOffsets(group, requests))
        if (each.topic === topic && each.offset >= (ends[each.partition] ?? 0n)) ends[each.partition] = 0n
      const waitedMs = clock.monotonicMs() - startMs
      if (ends.every((end) => end === 0n) || (await waits?.(waitedMs)) === false) return
      const pauseMs = Math.min(pauseMsMax, Math.max(pauseMsMin, Math.floor(waitedMs * pauseShare)))
      await this.#pauses.pause(pauseMs)
      if (this.#pauses.isOver) throw new ClosedError("the application")
      if (pauseMs < pauseMsMax) continue
      // A topic that was created again, or that has lost records, would not reach its earlier ends.
      const present = await this.#ends(topic, false)
      for (const [partition, end] of ends.entries())
        if ((present[partition] ?? 0n) < end) ends[partition] = present[partition] ?? 0n
    }
  }

  /** Waits for another application. The order of its repartition topics is unknown, so each needs a round over all. */
  async #written(topic: string, writer: Writer, isStable: boolean, path: readonly string[]): Promise<void> {
    const { applicationId, sourceTopics } = writer
    const other = this.#others.get(applicationId) ?? {}
    this.#others.set(applicationId, other)
    const waits = (waitedMs: number): Promise<boolean> => this.#isWorthWaiting(path, writer, other, waitedMs)
    const round = (topics: readonly string[], endsOf: (each: string) => Promise<bigint[]>): Promise<unknown> =>
      Promise.all(topics.map(async (each) => this.#committed(applicationId, each, await endsOf(each), waits)))
    try {
      if (other.isHidden) return
      await round(sourceTopics, (each) => this.endsOf(each, isStable, path))
      const inner = other.repartitionTopics ?? (await this.#repartitionTopicsOf(applicationId, other))
      for (const _ of inner) await round(inner, (each) => this.#ends(each, false))
    } catch (error) {
      delete other.repartitionTopics
      // Without its topics, the other application does not run.
      if (error instanceof ClientError && error.code === "UNKNOWN_TOPIC_OR_PARTITION") return
      if (!isDenied(error)) throw error
      other.isHidden = true
      this.options.say(
        `the join cannot wait for the query that writes ${topic}. Allow Describe on the group ${applicationId}, ` +
          `on its topics, and on ${sourceTopics.join(", ")}`,
        path[0]!,
      )
    }
  }

  async #repartitionTopicsOf(applicationId: string, other: Other): Promise<string[]> {
    // An application has all its topics before its first commit.
    if ((await this.admin.listGroupOffsets(applicationId, requests)).length === 0) return []
    const names = (await this.admin.listTopics(requests)).map(({ name }) => name)
    return (other.repartitionTopics = names.filter((name) => isRepartitionTopicOf(applicationId, name)))
  }

  /** A writer that has ended leaves its topic as it is, and that is then the whole table. */
  async #isWorthWaiting(path: readonly string[], writer: Writer, other: Other, waitedMs: number): Promise<boolean> {
    if (waitedMs * pauseShare < pauseMsMax && !other.isGone) return true
    const topic = path.at(-1)
    const say = (line: string): void => this.options.say(line, path[0]!)
    const nowMs = this.env.clock.monotonicMs()
    const [group] = await this.admin.describeGroupDetails([writer.applicationId], requests)
    if (group!.error !== undefined && group!.error.code !== "GROUP_ID_NOT_FOUND") throw group!.error
    const runs = (group!.error === undefined && group!.members.length > 0) || (await writer.isExpected?.())
    if (runs) other.ranMs = nowMs
    const absentMs = Math.min(waitedMs, nowMs - (other.ranMs ?? Number.NEGATIVE_INFINITY))
    const isGone = !runs && (other.isGone === true || absentMs >= (this.options.absenceMsMax ?? usualAbsenceMsMax))
    if (isGone && !other.isGone)
      say(`the query that writes ${topic} does not run, so the join uses its rows as they are`)
    else if (!isGone && waitedMs >= quietMs && !other.hasSaidWait) {
      other.hasSaidWait = true
      say(
        `the join waits until the query that writes ${topic} has caught up. If that has failed, repair or terminate it`,
      )
    }
    other.isGone = isGone
    return !isGone
  }

  /** Resolves after this time, or at `close`. */
  pause(ms: number): Promise<void> {
    return this.#pauses.pause(ms)
  }

  close(): void {
    this.#pauses.end()
  }
}
