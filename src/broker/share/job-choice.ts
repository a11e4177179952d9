/**
 * Chooses the jobs of one fetch in a queue with priorities, so that the tenants of a priority share the places.
 * A place is a handler of a worker.
 *
 * The partition whose turn it is decides the priority. Each place then goes to the tenant with the fewest running jobs,
 * in any partition whose best jobs have this priority. The worker passes on what other brokers report of their tenants.
 * A place that is due to such a tenant stays free, and the worker fills it there.
 *
 * The search passes only tenants that have running jobs, so its time does not depend on the number of those that wait.
 */
import { Heap } from "../../core/base/heap.js"
import type { Offset } from "../../core/base/ids.js"
import type { TenantId } from "../../core/protocol/job-headers.js"
import type { TenantReport } from "../../core/protocol/messages/share-fetch.js"
import type { RunningTenants } from "./running-tenants.js"

/** The ready jobs of one tenant and priority in a partition. There is at least one. */
export interface ReadyLane {
  readonly tenantId: TenantId
  offsets(): Iterator<Offset, undefined>
}

export interface ReadyLevel {
  readonly priority: number
  /** The tenant that has waited longest comes first. */
  lanes(): Iterable<ReadyLane>
}

/** One partition. It serves one choice. */
export interface JobSource<Owner> {
  readonly owner: Owner
  /** 0: it will deliver again in a moment, so the places of its tenants stay free. */
  readonly jobsMax: number
  /** The best priority comes first. */
  readonly levels: Iterator<ReadyLevel, undefined>
}

export interface ChosenJob<Owner> {
  readonly owner: Owner
  readonly offset: Offset
  readonly tenantId: TenantId
  readonly priority: number
}

/** A report names so many of the busiest tenants, and the tenants of so many next jobs. */
export const reportedMax = { busy: 32, ready: 16 } as const
/** A fetch considers so many entries of other brokers' reports. */
const otherTenantsMax = 2048
/** Above the number of times that claims enter the heap in one choice. */
const turnsMax = 2 ** 26

interface OpenSource<Owner> extends JobSource<Owner> {
  left: number
  level: ReadyLevel | undefined
}

interface OpenLane<Owner> {
  readonly source: OpenSource<Owner>
  readonly lane: ReadyLane
  offsets?: Iterator<Offset, undefined>
}

/** A tenant that wants places at the current priority. */
interface Claim<Owner> {
  readonly tenantId: TenantId
  readonly lanes: OpenLane<Owner>[]
  /** It has ready jobs that this fetch cannot get. */
  isElsewhere: boolean
  /** Its places, and among equal ones its turn. */
  rank: number
  heapIndex: number
}

const open = <Owner>(source: JobSource<Owner>): OpenSource<Owner> => ({
  ...source,
  left: source.jobsMax || Number.POSITIVE_INFINITY,
  level: source.levels.next().value,
})

/** `sources` are in the order of their turns. Nothing changes before the jobs are acquired. */
export function chooseJobs<Owner>(
  sources: readonly JobSource<Owner>[],
  places: number,
  running: RunningTenants,
  others: readonly TenantReport[],
): ChosenJob<Owner>[] {
  const known = others.slice(0, otherTenantsMax)
  const [held, delivering] = [
    sources.filter(({ jobsMax }) => jobsMax === 0),
    sources.filter(({ jobsMax }) => jobsMax > 0),
  ]
  const elsewhere = [...known.filter(({ isReady }) => isReady), ...nextJobs(held, running, known)]
  return new Choice(delivering.map(open), places, running, known, elsewhere).run()
}

/** What the other brokers need for their choices. */
export function reportTenants(
  sources: readonly JobSource<unknown>[],
  running: RunningTenants,
  others: readonly TenantReport[],
): TenantReport[] {
  const next = nextJobs(sources, running, others.slice(0, otherTenantsMax))
  const reports = new Map<TenantId, TenantReport>()
  const add = (tenantId: TenantId, isReady: boolean, priority: number) =>
    reports.getOrInsert(tenantId, { tenantId, running: running.of(tenantId), isReady, priority })
  for (const { tenantId, priority } of next) add(tenantId, true, priority)
  for (const tenantId of running.busiest(reportedMax.busy)) add(tenantId, false, 0)
  return [...reports.values()]
}

function nextJobs(
  sources: readonly JobSource<unknown>[],
  running: RunningTenants,
  others: readonly TenantReport[],
): ChosenJob<unknown>[] {
  const bestFirst = sources
    .map(open)
    .filter(({ level }) => level !== undefined)
    .sort((a, b) => a.level!.priority - b.level!.priority)
  return bestFirst.length === 0 ? [] : new Choice(bestFirst, reportedMax.ready, running, others, []).run()
}

class Choice<Owner> {
  readonly #chosen: ChosenJob<Owner>[] = []
  /** The places of a tenant at other brokers, and those that it has got in this choice. */
  readonly #added = new Map<TenantId, number>()
  #turns = 0

  constructor(
    private readonly sources: readonly OpenSource<Owner>[],
    private left: number,
    private readonly running: RunningTenants,
    others: readonly TenantReport[],
    private readonly elsewhere: readonly Pick<TenantReport, "tenantId" | "priority">[],
  ) {
    for (const { tenantId, running } of others) this.#add(tenantId, Math.max(0, running))
  }

  run(): ChosenJob<Owner>[] {
    for (const first of this.sources)
      while (this.left > 0 && first.left > 0 && first.level !== undefined) {
        const { priority } = first.level
        const equal = this.sources.filter(({ left, level }) => left > 0 && level?.priority === priority)
        this.#share(priority, this.#claimsIn(equal))
        if (this.left > 0) for (const source of equal) source.level = source.levels.next().value
      }
    return this.#chosen
  }

  /** The search ends when tenants without a place would take all places. */
  #claimsIn(sources: readonly OpenSource<Owner>[]): Map<TenantId, Claim<Owner>> {
    const claims = new Map<TenantId, Claim<Owner>>()
    let unclaimed = this.left
    for (const source of sources) {
      const unclaimedMin = unclaimed - source.left
      for (const lane of source.level!.lanes()) {
        if (!claims.has(lane.tenantId) && this.#placesOf(lane.tenantId) === 0) unclaimed--
        claims.getOrInsertComputed(lane.tenantId, newClaim<Owner>).lanes.push({ source, lane })
        if (unclaimed === 0) return claims
        if (unclaimed === unclaimedMin) break
      }
    }
    return claims
  }

  /** Gives places to the claims until there are no more places, or no more jobs of this priority here. */
  #share(priority: number, claims: Map<TenantId, Claim<Owner>>): void {
    let claimsHere = claims.size
    // They come last among equal ones. Otherwise two brokers could leave a place to each other.
    for (const other of this.elsewhere)
      if (other.priority === priority) claims.getOrInsertComputed(other.tenantId, newClaim<Owner>).isElsewhere = true
    const heap = new Heap<Claim<Owner>>()
    const enter = (claim: Claim<Owner>): void => {
      claim.rank = this.#placesOf(claim.tenantId) * turnsMax + this.#turns++
      heap.add(claim)
    }
    for (const claim of claims.values()) enter(claim)
    while (this.left > 0 && claimsHere > 0) {
      const claim = heap.first!
      heap.remove(claim)
      const wasHere = claim.lanes.length > 0
      const isChosen = this.#chooseOne(claim, priority)
      if (wasHere && !isChosen) claimsHere--
      if (!isChosen && (!claim.isElsewhere || claimsHere === 0)) continue
      this.left--
      this.#add(claim.tenantId, 1)
      enter(claim)
    }
  }

  /** False: the tenant has no further job here. */
  #chooseOne({ tenantId, lanes }: Claim<Owner>, priority: number): boolean {
    for (; lanes.length > 0; lanes.shift()) {
      const first = lanes[0]!
      const offset = first.source.left > 0 ? (first.offsets ??= first.lane.offsets()).next().value : undefined
      if (offset === undefined) continue
      first.source.left--
      this.#chosen.push({ owner: first.source.owner, offset, tenantId, priority })
      return true
    }
    return false
  }

  #placesOf(tenantId: TenantId): number {
    return this.running.of(tenantId) + (this.#added.get(tenantId) ?? 0)
  }

  #add(tenantId: TenantId, places: number): void {
    this.#added.set(tenantId, (this.#added.get(tenantId) ?? 0) + places)
  }
}

function newClaim<Owner>(tenantId: TenantId): Claim<Owner> {
  return { tenantId, lanes: [], isElsewhere: false, rank: 0, heapIndex: -1 }
}
