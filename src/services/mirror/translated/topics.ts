/**
 * Compares the topics of both clusters with the orders: creates topics and partitions, begins their copies, and notices
 * topics that were deleted or created again.
 */
import type { ListedTopic } from "../../../client/admin/topics.js"
import { thrownText } from "../../../client/thrown-text.js"
import { Beginning, type Candidate, type Round } from "./beginning.js"
import type { Copy } from "./copy.js"
import { exactCopies } from "./exact-copies.js"
import type { Link } from "./link.js"
import { destinationName, isCycle } from "./mirror-maker.js"
import { isActive, Registry } from "./registry.js"
import { areDifferentIds } from "./source-reader.js"
import { keys } from "./stored-state.js"
import { isMirrorMakerRunning, TakeOver } from "./take-over.js"

/** A refused topic is examined again after this time, or after the next order. */
const refusedMs = 30_000
const concurrentTopicsMax = 16

const byName = (topics: readonly ListedTopic[]) => new Map(topics.map((topic) => [topic.name, topic]))

export class Topics {
  /** By name in the source. */
  readonly #refused = new Map<string, { readonly reason: string; readonly untilMs: number; readonly orders: number }>()
  /** Why the source did not list its topics. */
  sourceProblem: string | null = null

  constructor(private readonly link: Link) {}

  /** Returns whether copies have begun. Errors: those of the client. */
  async compare(): Promise<boolean> {
    const { link } = this
    const { source, destination, settings } = link
    const sources = await source.admin.listTopics().then(byName, (error: unknown) => {
      this.sourceProblem = thrownText(error)
      throw error
    })
    this.sourceProblem = null
    const destinations = byName(await destination.admin.listTopics())
    for (const copy of link.copies.values()) this.#check(copy, sources, destinations)
    await this.#updateEnds()
    const orders = link.registry.end
    const candidates = [...sources.values()].flatMap((topic) => this.#candidate(topic, destinations) ?? [])
    const isDue = ({ source }: Candidate) => {
      const refused = this.#refused.get(source.name)
      return refused === undefined || refused.orders < orders || refused.untilMs <= link.env.clock.monotonicMs()
    }
    const due = candidates.filter(isDue)
    const before = link.copies.size
    try {
      const isRunning = settings.takeOver.mode === "wait" && (await isMirrorMakerRunning(link))
      const running = `MirrorMaker 2 is running: its group ${settings.takeOver.group} has members`
      if (isRunning) for (const each of due) this.#refuse(each, `${running}. Stop it; the copy then begins`, orders, 0)
      else if (due.length > 0) await this.#beginAll(due, orders)
      if (isRunning && before > 0) throw new Error(`${running}. If it copies the same topics, records are stored twice`)
    } finally {
      const names = new Set(candidates.map(({ source }) => source.name))
      for (const name of this.#refused.keys()) if (!names.has(name)) this.#refused.delete(name)
      link.skipped.topic = [...this.#refused].map(([name, { reason }]) => ({ kind: "topic", name, reason }))
    }
    return due.some(({ source }) => !this.#refused.has(source.name))
  }

  #check(copy: Copy, sources: Map<string, ListedTopic>, destinations: Map<string, ListedTopic>): void {
    const { sourceTopic, topic, sourceId, destinationId, state } = copy.progress
    if (state === "STOPPED") return
    const [from, to] = [sources.get(sourceTopic), destinations.get(topic)]
    const orders = this.link.registry.end
    copy.isChecked = true
    // A broker that lags does not know a new topic, so a missing topic is no failure.
    copy.topicProblem = null
    if (from === undefined)
      copy.topicProblem = `the source has no topic ${sourceTopic}: it was deleted, or is hidden by ACLs`
    else if (to === undefined) copy.topicProblem = `the destination has no topic ${topic}. To copy again, create it`
    else if (areDifferentIds(to.topicId, destinationId)) {
      const reason = `${topic} was deleted and created again in the destination. To copy it anew: ottla mirror recover`
      copy.fail({ reason, resumeAt: "anew" }, orders)
    } else if (areDifferentIds(from.topicId, sourceId)) {
      const reason = `${sourceTopic} was deleted and created again in the source. To append the new topic's records to the copy: ottla mirror recover`
      if (copy.progress.partition < from.partitions) copy.fail({ reason, resumeAt: 0, sourceId: from.topicId }, orders)
      else copy.enter("STOPPED", orders)
    }
  }

  /** Fetches report the ends of the other partitions. */
  async #updateEnds(): Promise<void> {
    const resting = [...this.link.copies.values()].filter(
      ({ progress: { state }, topicProblem }) => (state === "PAUSED" || state === "FAILED") && topicProblem === null,
    )
    const ends = await this.link.source.offsets(
      resting.map(({ source }) => source),
      "latest",
    )
    for (const [index, end] of ends.entries()) if (typeof end === "number") resting[index]!.progress.sourceEnd = end
  }

  #candidate(source: ListedTopic, destinations: Map<string, ListedTopic>): Candidate | undefined {
    const { registry, definition, settings, copies } = this.link
    const wanted = registry.wanted(definition.id, source.name)
    if (!isActive(wanted) || settings.excludesTopic(source.name) || isCycle(settings.naming, source.name))
      return undefined
    const partitions = Array.from({ length: source.partitions }, (_, partition) => partition).filter((partition) => {
      const { state, stateSince = 0, failure } = copies.get(keys.progress(source.name, partition))?.progress ?? {}
      if (state === "STOPPED") return wanted.started >= stateSince
      return state === undefined || (failure?.resumeAt === "anew" && wanted.recovered >= stateSince)
    })
    const name = destinationName(settings.naming, source.name)
    return partitions.length === 0 ? undefined : { source, name, existing: destinations.get(name), partitions, wanted }
  }

  #refuse({ source }: Candidate, reason: string, orders: number, forMs = refusedMs): void {
    const { env } = this.link
    if (this.#refused.get(source.name)?.reason !== reason) env.log.log("warn", `topic ${source.name}: ${reason}`)
    this.#refused.set(source.name, { reason, orders, untilMs: env.clock.monotonicMs() + forMs })
  }

  async #beginAll(candidates: readonly Candidate[], orders: number): Promise<void> {
    const { link } = this
    const { source, destination } = link
    const [from, to] = await Promise.all([source.admin.describeCluster(), destination.admin.describeCluster()])
    const sourceRegistry = new Registry(source)
    await sourceRegistry.read().catch((error: { code?: string }) => {
      if (error.code !== "TOPIC_AUTHORIZATION_FAILED") throw error
    })
    const takeOver = link.settings.takeOver.mode === "none" ? undefined : new TakeOver(link)
    await takeOver?.read()
    const round: Round = {
      ...{ orders, takeOver, owners: link.registry.owners(), upstream: sourceRegistry.owners() },
      clusterIds: { source: from.clusterId ?? "", destination: to.clusterId ?? "" },
      exact: candidates.some(({ existing }) => existing !== undefined) ? await exactCopies(source) : new Map(),
    }
    const left = [...candidates]
    const work = async () => {
      for (let next = left.shift(); next !== undefined && !link.lifetime.isOver; next = left.shift()) {
        try {
          const refusal = await new Beginning(link).begin(next, round)
          if (refusal === undefined) this.#refused.delete(next.source.name)
          else this.#refuse(next, refusal, orders)
        } catch (error) {
          link.counters.errors++
          this.#refuse(next, thrownText(error), orders, 0)
        }
      }
    }
    await Promise.all(Array.from({ length: concurrentTopicsMax }, work))
  }
}
