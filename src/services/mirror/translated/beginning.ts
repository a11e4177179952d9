/** Begins the copies of one topic: checks and claims it, creates it in the destination, and places its partitions. */
import { zeroUuid } from "../../../core/base/ids.js"
import type { ListedTopic } from "../../../client/admin/topics.js"
import { Copy, stateFor } from "./copy.js"
import { provideTopic } from "./destination-topic.js"
import type { ExactCopy } from "./exact-copies.js"
import type { Link } from "./link.js"
import { trimmedRefusal } from "./missed-deletions.js"
import { allowAdvice, lastRecord, type Pair, place, type Placement } from "./placement.js"
import type { Registry, Wanted } from "./registry.js"
import { Runs } from "./runs.js"
import { areDifferentIds } from "./source-reader.js"
import { keys } from "./stored-state.js"
import type { TakeOver } from "./take-over.js"

/** A topic with partitions whose copies must begin. */
export interface Candidate {
  readonly source: ListedTopic
  readonly name: string
  readonly existing: ListedTopic | undefined
  readonly partitions: readonly number[]
  readonly wanted: Wanted
}

/** What all candidates of a round need. */
export interface Round {
  readonly orders: number
  readonly clusterIds: { readonly source: string; readonly destination: string }
  readonly owners: ReturnType<Registry["owners"]>
  /** The owners of the source's topics. */
  readonly upstream: ReturnType<Registry["owners"]>
  readonly exact: ReadonlyMap<string, ExactCopy>
  readonly takeOver: TakeOver | undefined
}

export class Beginning {
  constructor(private readonly link: Link) {}

  /** Returns why the topic is refused. */
  async begin(candidate: Candidate, round: Round): Promise<string | undefined> {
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
    const pairs = await this.#pairs(candidate)
    for (const pair of pairs) {
      const placement = await this.#place(pair, candidate, round, ends?.[pair.source.partition])
      if (typeof placement === "string") return placement
      const trimmed =
        round.takeOver === undefined ? await trimmedRefusal(link, pair, this.#runsOf(pair, placement)) : undefined
      if (trimmed !== undefined) return trimmed
      placements.push(placement)
    }
    if (!round.owners.has(name)) {
      const upstream = [clusterIds.source, ...inbound]
      await registry.write([{ kind: "claim", id: definition.id, topic: name, sourceTopic: source.name, upstream }])
      const refusal = taken(registry.owners().get(name))
      if (refusal !== undefined) return refusal
    }
    const destinationId = await provideTopic(link, source, name, existing)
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
        gap: runs.length === 0 ? link.copies.get(key)?.progress.gap : undefined,
      }
      const copy = new Copy(progress, all, link.obstacleOf(key), link.env.clock.wallMs(), undefined)
      copy.forgetObstacles()
      copy.isChecked = true
      if (pairs[index]!.destination.end === 0) copy.caughtUpMs = link.env.clock.wallMs()
      link.copies.set(key, copy)
    }
    return undefined
  }

  /** A placement without runs continues those of the earlier copy. */
  #runsOf({ source }: Pair, { runs }: Placement): Runs {
    const before = this.link.copies.get(keys.progress(source.topic, source.partition))
    if (runs.length === 0 && before !== undefined) return before.runs
    const all = new Runs()
    for (const run of runs) all.add(run)
    return all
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
}
