/**
 * Counts the stored records that a change of settings lets expire at the next check of the retention.
 *
 * It counts the records beyond the new limits. The broker deletes whole segments, so some of them go later.
 */
import { countText, plural } from "../../../core/base/format.js"
import { ClientError } from "../../errors.js"
import type { Admin } from "../admin.js"
import type { ConfigChange, ConfigResource } from "../configs.js"
import { type Inquirer, inquirerOf } from "../diagnosis/inquirer.js"
import { RecordCounter } from "../record-counts.js"
import type { OffsetAt } from "../records.js"
import { nameOf } from "../../cluster/routing.js"
import { changesCleanup, type StricterPartition, stricterPartitions } from "./cleanup-changes.js"

const topicsNamedMax = 5
/** For so long, the records that pass a time limit after a question do not make it out of date. */
const announcedMsMax = 300_000
/** Each arriving record raises the loss of a size limit or of compaction, so an announcement leaves room. */
const growthMax = 2

/** From the most exact to the least. */
const precisions = ["", "about ", "up to "] as const

interface Expiring {
  readonly topic: string
  readonly records: number
  readonly precision: (typeof precisions)[number]
}

/** The loss that a user agrees to. */
export interface AnnouncedLoss {
  /** The wall time for which it was counted. */
  readonly atMs: number
  /** Null: the records cannot be counted. */
  readonly recordsMax: number | null
}

export interface Expiry {
  readonly announced: AnnouncedLoss
  /** Null: they cannot be counted. */
  readonly records: number | null
  /** A partition keeps less than before, or may do so. */
  readonly isStricter: boolean
  /** It continues "this change". Undefined: no stored record expires now. */
  readonly effect: string | undefined
}

/** Whether `present`, which was counted with `announced` as the earlier one, loses no more than that. */
export const isAsAnnounced = ({ records }: Expiry, { recordsMax }: AnnouncedLoss): boolean =>
  recordsMax === null || (records !== null && records <= recordsMax)

/** The changes are valid. With `earlier` it counts for that time, because records of a busy topic expire steadily. */
export async function expiryOf(
  admin: Admin,
  resource: ConfigResource,
  changes: readonly ConfigChange[],
  clients: Inquirer = inquirerOf(admin),
  earlier?: AnnouncedLoss,
): Promise<Expiry> {
  const nowMs = clients.env.clock.wallMs()
  const atMs = Math.max(earlier?.atMs ?? nowMs, nowMs - announcedMsMax)
  if (!changesCleanup(resource, changes))
    return { announced: { atMs, recordsMax: 0 }, records: 0, isStricter: false, effect: undefined }
  try {
    const partitions = await stricterPartitions(admin, resource, changes)
    const all = await expiringIn(admin, clients, partitions, atMs)
    const records = all.reduce((sum, each) => sum + each.records, 0)
    const grows = partitions.some(
      (each) => each.compacts || each.retentionMs === undefined || each.retentionBytes < Infinity,
    )
    const recordsMax = grows ? records * growthMax : records
    const room = grows ? ` (up to ${countText(recordsMax)} if further records arrive before the confirmation)` : ""
    const effect = records === 0 ? undefined : effectOf(all, records) + room
    return { announced: { atMs, recordsMax }, records, isStricter: partitions.length > 0, effect }
  } catch (error) {
    if (!(error instanceof ClientError)) throw error
    return {
      announced: { atMs, recordsMax: null },
      records: null,
      isStricter: true,
      effect: `may let stored records expire at the next check, which cannot be counted (${error.message})`,
    }
  }
}

function effectOf(all: readonly Expiring[], records: number): string {
  const hit = all.filter(({ records }) => records > 0)
  const precision = precisions.findLast((each) => hit.some(({ precision }) => precision === each))
  const topics = [...new Set(hit.map(({ topic }) => topic))].sort()
  const others = topics.length > topicsNamedMax ? ` and ${plural(topics.length - topicsNamedMax, "more topic")}` : ""
  return `lets ${precision}${plural(records, "record")} of ${topics.slice(0, topicsNamedMax).join(", ")}${others} expire at the next check`
}

/** Errors: those of the client. */
async function expiringIn(
  admin: Admin,
  clients: Inquirer,
  partitions: readonly StricterPartition[],
  nowMs: number,
): Promise<Expiring[]> {
  /** By partition. Those without a position are not asked. */
  const offsets = async (atOf: (each: StricterPartition) => OffsetAt | undefined): Promise<Map<string, number>> => {
    const queries = partitions.flatMap((each) => {
      const at = atOf(each)
      return at === undefined ? [] : [{ topic: each.topic, partition: each.partition, at }]
    })
    const found = new Map<string, number>()
    for (const each of await admin.listOffsets(queries)) {
      if (each.error !== undefined) throw each.error
      found.set(nameOf(each), Number(each.offset))
    }
    return found
  }
  const [starts, localStarts, ends, sizes] = await Promise.all([
    offsets(() => "earliest"),
    offsets(({ isTiered }) => (isTiered ? "earliestLocal" : undefined)),
    offsets(() => "latest"),
    sizesOf(admin, partitions),
  ])
  const kept = await offsets(({ retentionMs = Infinity }) =>
    retentionMs < nowMs ? { timestamp: Math.ceil(nowMs - retentionMs) } : undefined,
  )
  const counter = await RecordCounter.of(clients, partitions)
  const expiringOf = async (each: StricterPartition): Promise<Expiring> => {
    const { topic, retentionMs, retentionBytes, compacts } = each
    const name = nameOf(each)
    const [start, end, bytes] = [starts.get(name)!, ends.get(name)!, sizes.get(name)]
    const firstKept = kept.get(name) ?? start
    const byTime = (firstKept < 0 ? end : firstKept) - start
    if (compacts || retentionMs === undefined) return { topic, records: end - start, precision: "up to " }
    if (retentionBytes === Infinity) {
      const { records, isLimit } = await counter.count(each, start, start + byTime)
      return { topic, records, precision: isLimit ? "up to " : "" }
    }
    // The records in the object store are taken to be as large as the local ones.
    const localRecords = end - (localStarts.get(name) ?? start)
    if (!bytes || localRecords === 0) return { topic, records: end - start, precision: "up to " }
    const bySize = end - start - Math.floor((retentionBytes * localRecords) / bytes)
    return { topic, records: Math.max(byTime, bySize), precision: bySize > byTime ? "about " : "up to " }
  }
  const all: Expiring[] = []
  for (const each of partitions) all.push(await expiringOf(each))
  return all
}

/** The local bytes of the partitions with a new limit of their size, as far as their leaders tell them. */
async function sizesOf(admin: Admin, partitions: readonly StricterPartition[]): Promise<Map<string, number>> {
  const limited = partitions.filter(({ retentionBytes, leader }) => retentionBytes < Infinity && leader >= 0)
  const sizes = new Map<string, number>()
  for (const broker of await admin.describeLogDirs([...new Set(limited.map(({ leader }) => leader))]))
    for (const replica of broker.error === undefined ? broker.directories.flatMap(({ replicas }) => replicas) : [])
      sizes.set(nameOf(replica), Math.max(Number(replica.bytes), sizes.get(nameOf(replica)) ?? 0))
  return sizes
}
