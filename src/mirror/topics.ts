/**
 * Compares the topics of both clusters with the orders: creates topics and partitions, begins their copies, and notices
 * topics that were deleted or created again.
 */
import { zeroUuid } from "../base/ids.js"
import { copiedSettings } from "../client/admin/mirror-rules.js"
import type { ListedTopic } from "../client/admin/topics.js"
import { thrownText } from "../client/thrown-text.js"
import { Copy, stateFor } from "./copy.js"
import { exactCopies, type ExactCopy } from "./exact-copies.js"
import type { Link } from "./link.js"
import { destinationName, isCycle } from "./mirror-maker.js"
import { allowAdvice, lastRecord, type Pair, place, type Placement } from "./placement.js"
import { isActive, Registry, type Wanted } from "./registry.js"
import { Runs } from "./runs.js"
import { all } from "./side.js"
import { areDifferentIds } from "./source-reader.js"
import { keys } from "./stored-state.js"
import { isMirrorMakerRunning, TakeOver } from "./take-over.js"

/** A refused topic is examined again after this time, or after the next order. */
const refusedMs = 30_000
const concurrentTopicsMax = 16

/** A topic with partitions whose copies must begin. */
interface Candidate {
  readonly source: ListedTopic
  readonly name: string
  readonly existing: ListedTopic | undefined
  readonly partitions: readonly number[]
  readonly wanted: Wanted
}

/** What all candidates of a round need. */
interface Round {
  readonly orders: number
  readonly clusterIds: { readonly source: string; readonly destination: string }
  readonly owners: ReturnType<Registry["owners"]>
  /** The owners of the source's topics. */
  readonly upstream: ReturnType<Registry["owners"]>
  readonly exact: ReadonlyMap<string, ExactCopy>
  readonly takeOver: TakeOver | undefined
}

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
    const all = [...sources.values()].flatMap((topic) => this.#candidate(topic, destinations) ?? [])
    const isDue = ({ source }: Candidate) => {
      const refused = this.#refused.get(source.name)
      return refused === undefined || refused.orders < orders || refused.untilMs <= link.env.clock.monotonicMs()
    }
    const due = all.filter(isDue)
    const before = link.copies.size
    try {
      const isRunning = settings.takeOver.mode === "wait" && (await isMirrorMakerRunning(link))
      const running = `MirrorMaker 2 is running: its group ${settings.takeOver.group} has members`
      if (isRunning) for (const each of due) this.#refuse(each, `${running}. Stop it; the copy then begins`, orders, 0)
      else if (due.length > 0) await this.#beginAll(due, orders)
      if (isRunning && before > 0) throw new Error(`${running}. If it copies the same topics, records are stored twice`)
    } finally {
      const names = new Set(all.map(({ source }) => source.name))
      for (const name of this.#refused.keys()) if (!names.has(name)) this.#refused.delete(name)
      link.skipped.topic = [...this.#refused].map(([name, { reason }]) => ({ kind: "topic", name, reason }))
    }
    return due.length > 0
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
          const refusal = await this.#begin(next, round)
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

  /** Returns why the topic is refused. */
  async #begin(candidate: Candidate, round: Round): Promise<string | undefined> {
    const { link } = this
    const { registry, definition } = link
    const { source, name, existing, partitions, wanted } = candidate
    const { clusterIds, orders } = round
    const inbound = round.upstream.get(source.name)?.upstream ?? []
    const exact = existing && round.exact.get(source.name)
    const isOrigin = exact !== undefined && !areDifferentIds(source.topicId, existing!.topicId)
    if (name === source.name && [clusterIds.source, ...inbound].includes(clusterIds.destination))
      return "its records come from the destination, so the copy would never end"
    if (isOrigin && exact.isRunning)
      return `the source's mirror ${exact.mirror} still copies it from the destination. Promote or stop that mirror first`
    const taken = (owner = round.owners.get(name)) =>
      owner !== undefined && owner.id !== definition.id ? `the mirror ${owner.name} copies into ${name}` : undefined
    if (taken() !== undefined) return taken()
    // An exact copy has the id of its original.
    const ends = source.topicId === existing?.topicId && source.topicId !== zeroUuid ? exact?.ends : undefined
    const placements: Placement[] = []
    for (const pair of await this.#pairs(candidate)) {
      const placement = await this.#place(pair, candidate, round, ends?.[pair.source.partition])
      if (typeof placement === "string") return placement
      placements.push(placement)
    }
    if (!round.owners.has(name)) {
      const upstream = [clusterIds.source, ...inbound]
      await registry.write([{ kind: "claim", id: definition.id, topic: name, sourceTopic: source.name, upstream }])
      const refusal = taken(registry.owners().get(name))
      if (refusal !== undefined) return refusal
    }
    const destinationId = await this.#create(candidate)
    for (const [index, { next, runs, note }] of placements.entries()) {
      const partition = partitions[index]!
      const key = keys.progress(source.name, partition)
      // Stored pages are changed, not forgotten.
      const all = link.copies.get(key)?.runs ?? new Runs()
      if (runs.length > 0) all.truncate(-1)
      for (const run of runs) all.add(run)
      const progress = {
        ...{
          sourceTopic: source.name,
          partition,
          topic: name,
          sourceId: source.topicId,
          destinationId,
          next,
          epoch: -1,
        },
        ...{ sourceEnd: null, completeMs: null, state: stateFor(wanted), stateSince: orders, failure: null },
        ...{ problem: null, loss: note === undefined ? null : { text: note, since: orders } },
      }
      const copy = new Copy(progress, all, link.obstacleOf(key), link.env.clock.wallMs(), undefined)
      copy.forgetObstacles()
      copy.isChecked = true
      link.copies.set(key, copy)
    }
    return undefined
  }

  async #pairs({ source, name, existing, partitions }: Candidate): Promise<Pair[]> {
    const ranges = async (side: Link["source"], topic: string, count: number) => {
      const asked = partitions.filter((partition) => partition < count).map((partition) => ({ topic, partition }))
      const [starts, ends] = await Promise.all([side.offsets(asked, "earliest"), side.offsets(asked, "latest")])
      return partitions.map((partition, index) => {
        const [start = 0, end = 0] = [starts[index], ends[index]]
        if (typeof start !== "number" || typeof end !== "number") throw typeof start === "number" ? end : start
        return { topic, partition, start, end }
      })
    }
    const [from, to] = await Promise.all([
      ranges(this.link.source, source.name, source.partitions),
      ranges(this.link.destination, name, existing?.partitions ?? 0),
    ])
    return from.map((each, index) => ({ source: each, destination: to[index]! }))
  }

  async #place(pair: Pair, { source, existing }: Candidate, round: Round, exactEnd?: number) {
    const { link } = this
    const before = link.copies.get(keys.progress(source.name, pair.source.partition))
    const isContinued =
      before !== undefined &&
      existing !== undefined &&
      !areDifferentIds(before.progress.sourceId, source.topicId) &&
      !areDifferentIds(before.progress.destinationId, existing.topicId)
    if (!isContinued) return (await round.takeOver?.place(pair)) ?? place(link, pair, exactEnd)
    const start = Math.max(pair.destination.start, before.runs.destinationEnd)
    if (
      link.settings.allowsNonEmpty ||
      (await lastRecord(link.destination, { ...pair.destination, start })) === undefined
    )
      return { next: before.progress.next, runs: [] }
    return `partition ${pair.source.partition} of the destination got other records after the mirror stopped. ${allowAdvice}`
  }

  /** Returns the id of the topic in the destination. */
  async #create({ source, name, existing }: Candidate): Promise<string> {
    const { source: from, destination: to, settings } = this.link
    if (existing !== undefined) {
      if (existing.partitions < source.partitions)
        all(await to.admin.createPartitions([{ name, count: source.partitions }]))
      return existing.topicId
    }
    const { replicationFactor } = settings
    const [described] = all(await from.admin.describeConfigs([{ type: "topic", name: source.name }]))
    const configs = {
      ...copiedSettings(described!.configs, settings.ownedSettings),
      "message.timestamp.type": "CreateTime",
    }
    return all(await to.admin.createTopics([{ name, partitions: source.partitions, replicationFactor, configs }]))[0]!
      .topicId
  }
}
