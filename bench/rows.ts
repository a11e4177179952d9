/**
 * The list of measured figures and their targets, and the selection of rows by name.
 *
 * A target is a ratio to Apache Kafka, a share of a physical limit, or an absolute value. `groups/` measure the figures
 * and `report.ts` prints them.
 */
import { missionRows } from "./mission/rows.js"
import { ordinaryRow, ordinaryRows } from "./ordinary/rows.js"
import * as limits from "./row-limits.js"
import { rowTexts } from "./row-texts.js"

export interface Figure {
  readonly id: string
  readonly work: string
  readonly unit:
    | "records/s"
    | "operations/s"
    | "commits/s"
    | "connections/s"
    | "CPU-s/GB"
    | "CPU-s"
    | "CPU-us"
    | "cores"
    | "ms"
    | "MB"
    | "MB/s"
    | "ratio"
    | "%"
    | "records"
  readonly better: "more" | "less"
  /** Ottla's value divided by Apache Kafka's: a minimum if more is better, a maximum if less is better. */
  readonly ratio?: number
  readonly absolute?: number
  /** Share of the physical limit, which is measured in the same run. */
  readonly ofLimit?: number
  /** Ottla's value minus Apache Kafka's. */
  readonly difference?: number
  /** `absolute` holds only on a machine on which this limit, in the unit of the figure, is at most `max`. */
  readonly absoluteIf?: { readonly limit: limits.Limit; readonly max: number }
  readonly limit?: limits.Limit
}

export interface Row {
  readonly row: string
  readonly group: GroupName
  /** The name `main` selects the row. */
  readonly isMain?: true
  readonly figures: readonly Figure[]
  /** What limits the row, and what the remaining distance consists of. It is printed below the table. */
  readonly text?: string | undefined
}

export const readingGroups = 5
export const replicas = 3
export const catchUpBytes = (isQuick: boolean): number => (isQuick ? 2e9 : 10e9)

export const groupNames = [
  "mission",
  "ordinary",
  "cloud",
  "start",
  "limits",
  "stream",
  "acls",
  "latency",
  "recovery",
  "many-partitions",
  "consumer-groups",
  "transactions",
  "compaction",
  "tls",
  "quotas",
  "replicated",
  "many-replicas",
  "catch-up",
  "fail-over",
] as const
export type GroupName = (typeof groupNames)[number]

const rate = (id: string, work: string, rest: Partial<Figure> = {}): Figure => ({
  id: `${id}/rate`,
  work,
  unit: "records/s",
  better: "more",
  ...rest,
})
const cpu = (id: string, work: string, rest: Partial<Figure> = {}): Figure => ({
  id: `${id}/cpu`,
  work,
  unit: "CPU-s/GB",
  better: "less",
  ...rest,
})

/** A row with the rate of a load, the CPU time of the brokers, and the CPU time of the load generator. */
const load = (
  row: string,
  group: GroupName,
  work: string,
  targets: { readonly rate?: Partial<Figure>; readonly cpu?: Partial<Figure>; readonly limits?: limits.LoadLimits },
): Row => ({
  row,
  group,
  figures: [
    rate(row, work, { ...targets.rate, ...(targets.limits && { limit: targets.limits.rate }) }),
    cpu(row, "the same: broker", { ...targets.cpu, ...(targets.limits && { limit: targets.limits.cpu }) }),
    cpu(row, "the same: load generator", { id: `${row}/generator-cpu` }),
  ],
})
const toThisHost = { rate: { ratio: 1.1 }, cpu: { ratio: 0.9 } }

const time = (id: string, work: string, rest: Partial<Figure> = {}): Figure => ({
  id,
  work,
  unit: "ms",
  better: "less",
  ...rest,
})

/** The rate and the CPU time of a program without a broker. */
const transfer = (name: string, work: string, side: string): Figure[] => [
  rate(`limits/${name}`, `${work}: rate`, { unit: "MB/s" }),
  cpu(`limits/${name}`, `${work}: ${side}`),
]
const limitRow = (name: string, figures: readonly Figure[]): Row => ({ row: `limit-${name}`, group: "limits", figures })
const sendfileRow = (name: string, work: string): Row => limitRow(name, transfer(name, work, "sender"))

const commits = (id: string, work: string, rest: Partial<Figure> = {}): Figure[] => [
  { id: `${id}/rate`, work, unit: "commits/s", better: "more", ...rest },
  { id: `${id}/cpu`, work: `${work}: broker's CPU for one`, unit: "CPU-us", better: "less" },
]
const idle = (id: string, protocol: string): Figure => ({
  id: `${id}/cores`,
  work: `1,000 ${protocol} groups, 10,000 members, heartbeats every 5 s`,
  unit: "cores",
  better: "less",
  absolute: 0.3,
})

const manyReplicas = (id: string, work: string, unit: "ms" | "MB" | "cores", absolute?: number): Figure => ({
  id: `many-replicas/${id}`,
  work,
  unit,
  better: "less",
  ...(absolute !== undefined && { absolute }),
})

/**
 * The figures of one kind of fault. The third argument has the limits in ms for the 99th percentile and for the longest
 * gap.
 */
const failOver = (fault: string, work: string, [p99, max]: readonly [number, number?], mayFail = false): Figure[] => [
  { id: `fail-over/${fault}/p50`, work: `${work}: gap in acknowledgements, p50`, unit: "ms", better: "less" },
  { id: `fail-over/${fault}/p99`, work: `${work}: p99`, unit: "ms", better: "less", absolute: p99 },
  {
    id: `fail-over/${fault}/max`,
    work: `${work}: longest`,
    unit: "ms",
    better: "less",
    ...(max !== undefined && { absolute: max }),
  },
  {
    id: `fail-over/${fault}/failed`,
    work: `${work}: records that a producer gave up`,
    unit: "records",
    better: "less",
    ...(!mayFail && { absolute: 0 }),
  },
]

const declaredRows: readonly Row[] = [
  ...missionRows,
  ...ordinaryRows,
  load("produce-1k", "stream", "produce 1 KB, acks=1; Ottla syncs before every ack, Kafka never", {
    limits: limits.storing(1000),
  }),
  load("produce-1k-synced", "stream", "produce 1 KB, Kafka with flush.messages=1", { rate: { ratio: 4 } }),
  load("produce-100", "stream", "produce 100 B, acks=1; Ottla synced, Kafka not", {
    limits: limits.storing(100),
  }),
  load("consume-recent", "stream", "read 1 KB, written last (16 MB of each partition over and over), not decoded", {
    rate: { ratio: 1 },
    cpu: { ratio: 0.8 },
    limits: limits.fromMemory,
  }),
  load("consume-cached", "stream", "consume 1 KB, old data in the page cache", {
    rate: { ratio: 1 },
    cpu: { ratio: 1.1 },
  }),
  load("consume-cold", "stream", "consume 1 KB, page cache dropped", { rate: { ratio: 1 }, cpu: { ratio: 1.1 } }),
  load("drain-cached", "stream", "read 1 KB, old data in the page cache, not decoded", {
    ...toThisHost,
    limits: limits.fromCache,
  }),
  load("drain-cold", "stream", "read 1 KB, page cache dropped, not decoded", {
    ...toThisHost,
    limits: limits.fromDisk,
  }),
  load("remote-cached", "stream", "read 1 KB from another host, old data in the page cache, not decoded", {
    rate: { ofLimit: 0.8 },
    limits: limits.fromCacheToOtherHost,
  }),
  load("remote-cold", "stream", "read 1 KB from another host, page cache dropped, not decoded", {
    rate: { ratio: 1.2, ofLimit: 0.8 },
    limits: limits.fromDiskToOtherHost,
  }),
  load("five-groups", "stream", "produce 1 KB while five groups read everything, not decoded", {
    limits: limits.storingAndSending(readingGroups),
  }),
  {
    row: "produce-acls",
    group: "acls",
    figures: [
      rate("produce-acls", "produce 1 KB with 100,000 ACLs"),
      {
        id: "produce-acls/ratio",
        work: "the same, divided by the rate without an authorizer",
        unit: "ratio",
        better: "more",
        absolute: 0.98,
      },
      cpu("produce-acls", "produce 1 KB with 100,000 ACLs"),
      cpu("produce-no-acls", "the same without an authorizer"),
    ],
  },
  {
    row: "latency",
    group: "latency",
    figures: [
      time("latency/p50", "one record at a time, acks=all, produce to consume: p50", {
        limit: limits.oneRecord("p50"),
      }),
      time("latency/p99", "the same: p99", {
        absolute: 2,
        absoluteIf: { limit: limits.syncP99, max: 1 },
        limit: limits.oneRecord("p99"),
      }),
    ],
  },
  {
    row: "many-producers",
    group: "latency",
    figures: [
      time(
        "many-producers/p50",
        "100 producers send 20,000 single records/s of 100 B, acks=all, until five groups have them: p50",
        { limit: limits.manyRecords("p50") },
      ),
      time("many-producers/p99", "the same: p99", { ratio: 1, absolute: 10, limit: limits.manyRecords("p99") }),
      { id: "many-producers/cores", work: "the same: broker", unit: "cores", better: "less" },
      { id: "many-producers/generator-cores", work: "the same: load generator", unit: "cores", better: "less" },
    ],
  },
  {
    row: "start",
    group: "start",
    isMain: true,
    figures: [
      { id: "start/time", work: "start to first metadata answer", unit: "ms", better: "less", absolute: 300 },
      { id: "start/resident", work: "resident memory then", unit: "MB", better: "less", absolute: 90 },
      time("start/release", "start of the first release"),
      {
        id: "start/ratio",
        work: "start, divided by that of the first release",
        unit: "ratio",
        better: "less",
        absolute: 1.1,
      },
    ],
  },
  {
    row: "recovery",
    group: "recovery",
    figures: [
      {
        id: "recovery/time",
        work: "1,000 partitions x 100 segments, start after kill -9 until every partition answers",
        unit: "ms",
        better: "less",
        absolute: 5000,
      },
    ],
  },
  {
    row: "many-partitions",
    group: "many-partitions",
    figures: [
      rate("many-partitions/4", "4 partitions, 10 producers, 1 KB"),
      rate("many-partitions/1000", "1,000 partitions written in turn by 10 producers, 1 KB"),
      { id: "many-partitions/ratio", work: "1,000 partitions to 4", unit: "ratio", better: "more", absolute: 0.7 },
    ],
  },
  {
    row: "heartbeats-classic",
    group: "consumer-groups",
    figures: [idle("heartbeats-classic", "classic")],
  },
  {
    row: "heartbeats-consumer",
    group: "consumer-groups",
    figures: [idle("heartbeats-consumer", "consumer protocol")],
  },
  {
    row: "group-settles",
    group: "consumer-groups",
    figures: [
      {
        id: "group-settles/first",
        work: "999 members join at once, 1,000 partitions, consumer protocol: until stable",
        unit: "ms",
        better: "less",
      },
      {
        id: "group-settles/time",
        work: "one more member joins them: until all have the new assignment, and the group is stable",
        unit: "ms",
        better: "less",
        absolute: 1000,
      },
    ],
  },
  {
    row: "commits-1",
    group: "consumer-groups",
    figures: commits("commits-1", "commits of one partition; Ottla syncs before every answer, Kafka never", {
      absolute: 50_000,
    }),
  },
  {
    row: "commits-10",
    group: "consumer-groups",
    figures: commits("commits-10", "commits of ten partitions each"),
  },
  {
    row: "load-offsets",
    group: "consumer-groups",
    figures: [
      {
        id: "load-offsets/time",
        work: "start with 1,000,000 stored offsets, until every partition of them answers",
        unit: "ms",
        better: "less",
        absolute: 3000,
      },
      { id: "load-offsets/cpu", work: "the broker's CPU until then", unit: "CPU-s", better: "less" },
      { id: "load-offsets/resident", work: "resident memory then", unit: "MB", better: "less" },
    ],
  },
  {
    row: "commit-transactions",
    group: "transactions",
    figures: [
      {
        id: "commit-transactions/rate",
        work: "transactions of one record from 16 producers; Ottla synced, Kafka not",
        unit: "commits/s",
        better: "more",
        ratio: 2,
      },
      { id: "commit-transactions/p99", work: "their commits, p99", unit: "ms", better: "less", ratio: 0.5 },
      { id: "commit-transactions/cpu", work: "the broker's CPU for one", unit: "CPU-us", better: "less" },
    ],
  },
  {
    row: "load-transactions",
    group: "transactions",
    figures: [
      {
        id: "load-transactions/time",
        work: "start with 1,000,000 transactional ids, until every partition of them answers",
        unit: "ms",
        better: "less",
        absolute: 3000,
      },
      { id: "load-transactions/resident", work: "resident memory then", unit: "MB", better: "less" },
    ],
  },
  {
    row: "exactly-once",
    group: "transactions",
    figures: [
      rate("exactly-once", "records of 1 KB copied exactly once, a commit every 100 ms", { ratio: 1.5 }),
      {
        id: "exactly-once/ratio",
        work: "to copying without transactions",
        unit: "ratio",
        better: "more",
        absolute: 0.9,
      },
    ],
  },
  {
    row: "read-committed",
    group: "transactions",
    figures: [
      rate("read-committed", "committed records of 1 KB are read, 5 % of all are aborted"),
      { id: "read-committed/ratio", work: "to reading all records", unit: "ratio", better: "more", absolute: 0.95 },
    ],
  },
  {
    row: "compact",
    group: "compaction",
    figures: [
      {
        id: "compact/cpu",
        work: "compact 10 GB with 10,000,000 keys",
        unit: "CPU-s/GB",
        better: "less",
        ratio: 1,
      },
      { id: "compact/time", work: "the same, until the last segment is reached", unit: "ms", better: "less" },
      {
        id: "compact/p99",
        work: "p99 of other records meanwhile, to the time before",
        unit: "ratio",
        better: "less",
        absolute: 2,
      },
    ],
  },
  load(
    "replicated",
    "replicated",
    "three brokers, 6 partitions x 3 replicas, 1 KB, acks=all; Ottla synced on every replica, Kafka not",
    {
      limits: limits.replicating(replicas),
    },
  ),
  {
    row: "many-replicas",
    group: "many-replicas",
    figures: [
      manyReplicas("create", "10,000 partitions x 3 replicas on three brokers: made, led, in sync", "ms", 10_000),
      manyReplicas("resident", "they are idle: resident memory of a broker", "MB", 400),
      manyReplicas("cores", "they are idle: cores of a broker", "cores", 0.02),
      rate("many-replicas/alone", "the load of `replicated` without them"),
      rate("many-replicas/among", "the load of `replicated` beside them"),
      { id: "many-replicas/rate", work: "beside them to without", unit: "ratio", better: "more", absolute: 0.9 },
      manyReplicas("stop", "clean stop of all three", "ms"),
      manyReplicas("start", "start of all three, page cache dropped, until all are led and in sync", "ms", 15_000),
      manyReplicas("start-killed", "the same after kill -9 of all three", "ms", 15_000),
    ],
  },
  {
    row: "catch-up",
    group: "catch-up",
    figures: [
      {
        id: "catch-up/rate",
        work: "a broker comes back and is behind by 10 GB (quick: 2 GB): until it is in sync everywhere",
        unit: "MB/s",
        better: "more",
        ofLimit: 0.8,
        limit: limits.catchingUp,
      },
      {
        id: "catch-up/alone/p99",
        work: "one record at a time, acks=all, without it: p99",
        unit: "ms",
        better: "less",
      },
      {
        id: "catch-up/beside/p99",
        work: "one record at a time, acks=all, meanwhile: p99",
        unit: "ms",
        better: "less",
      },
    ],
  },
  {
    row: "fail-over",
    group: "fail-over",
    figures: [
      ...failOver("leader", "leader killed -9 under load", [800, 2000], true),
      ...failOver("silent", "leader's process hangs", [2500], true),
      ...failOver("controller", "active controller killed -9", [1500]),
      ...failOver("planned", "planned restart of one broker after the other", [150]),
    ],
  },
  {
    row: "tls-stream",
    group: "tls",
    figures: [
      rate("tls-produce", "produce 1 KB over TLS 1.3; Ottla syncs before every ack, Kafka never", { ratio: 1 }),
      cpu("tls-produce", "produce 1 KB over TLS 1.3", { ratio: 0.8 }),
      rate("tls-consume", "consume 1 KB over TLS 1.3", { ratio: 1 }),
      cpu("tls-consume", "consume 1 KB over TLS 1.3", { ratio: 0.8 }),
    ],
  },
  {
    row: "tls-logins",
    group: "tls",
    figures: [
      rate("tls-logins", "new connections with TLS 1.3 and SCRAM-SHA-512, 8 at a time", {
        unit: "connections/s",
        ratio: 2,
      }),
      cpu("tls-logins", "new connections: broker's CPU for one", { unit: "CPU-us" }),
      {
        id: "tls-logins/p99",
        work: "new connections: p99 of another client's fetch",
        unit: "ms",
        better: "less",
        ratio: 2,
      },
      { id: "tls-logins/quiet-p99", work: "the same p99 without new connections", unit: "ms", better: "less" },
    ],
  },
  {
    row: "quota",
    group: "quotas",
    figures: [
      {
        id: "quota/error",
        work: "quota of 10 MB/s, four producers that want more: deviation over 10 s",
        unit: "%",
        better: "less",
        absolute: 5,
      },
      { id: "quota/p99", work: "quota: p99 of another client's fetch", unit: "ms", better: "less", ratio: 1.3 },
      { id: "quota/quiet-p99", work: "the same p99 without the producers", unit: "ms", better: "less" },
    ],
  },
  limitRow("socket", [
    ...transfer("sink-node", "socket, read by Node", "reader"),
    ...transfer("write", "socket, written from memory in C", "writer"),
  ]),
  sendfileRow("sendfile", "sendfile loop in C"),
  sendfileRow("sendfile-cold", "sendfile loop, page cache dropped"),
  sendfileRow("sendfile-remote", "sendfile loop to another host"),
  sendfileRow("sendfile-remote-cold", "sendfile loop to another host, page cache dropped"),
  limitRow("copy", [
    rate("limits/copy", "six sendfile loops from the disk to writers that are synced, in C: rate", { unit: "MB/s" }),
  ]),
  limitRow("disk", [
    ...transfer("disk-buffered", "append 8 MiB + fdatasync, four files at once, in C", "writers"),
    ...transfer("disk-direct", "the same with O_DIRECT", "writers"),
  ]),
  limitRow("relay", [
    time("limits/relay/p50", "one record over loopback, append + fdatasync, and back, in C: p50"),
    time("limits/relay/p99", "the same: p99"),
    time("limits/relay/sync-p99", "the same: the sync, p99"),
  ]),
  limitRow("many", [
    time("limits/many/p50", "100 connections send 20,000 records/s, synced and sent to five readers, in C: p50"),
    time("limits/many/p99", "the same: p99"),
    { id: "limits/many/cores", work: "the same: server", unit: "cores", better: "less" },
    { id: "limits/many/generator-cores", work: "the same: load generator", unit: "cores", better: "less" },
    time("limits/many-node/p50", "the same in Node.js, with the sync on the thread pool: p50"),
    time("limits/many-node/p99", "the same: p99"),
    { id: "limits/many-node/cores", work: "the same: server", unit: "cores", better: "less" },
    { id: "limits/many-node/generator-cores", work: "the same: load generator", unit: "cores", better: "less" },
  ]),
  limitRow("syncs", [
    time("limits/sync-16k/p50", "append 16 KiB + fdatasync: the sync, p50"),
    time("limits/sync-16k/p99", "append 16 KiB + fdatasync: the sync, p99"),
    rate("limits/sync-1m", "append 1 MiB + fdatasync: rate", { unit: "MB/s" }),
    rate("limits/sync-8m", "append 8 MiB + fdatasync: rate", { unit: "MB/s" }),
  ]),
]

export const rows: readonly Row[] = declaredRows.map((row) => ({ ...row, text: rowTexts[row.row] }))

export const figures: readonly Figure[] = rows.flatMap((row) => row.figures)

/** The declared rows, and a row for each other name of an ordinary load. */
export const rowsWith = (names: readonly string[]): Row[] => [
  ...rows,
  ...[...new Set(names)].flatMap((name) => (rows.some(({ row }) => row === name) ? [] : (ordinaryRow(name) ?? []))),
]

/** The name that selects the rows with `isMain`. */
export const mainName = "main"

/**
 * Selects rows by the name of a row or group, or by `main`. Without names it selects all. `limitRows`: the rows that
 * measure the limits of the selected ones. `unknown`: names that select nothing.
 */
export function selectRows(names: readonly string[]): {
  readonly rows: ReadonlySet<string>
  readonly limitRows: ReadonlySet<string>
  readonly unknown: readonly string[]
} {
  const hasName = ({ row, group, isMain }: Row, name: string) =>
    name === row || name === group || (name === mainName && isMain === true)
  const known = rowsWith(names)
  const selected = known.filter((row) => names.length === 0 || names.some((name) => hasName(row, name)))
  const needed = selected
    .flatMap((row) => row.figures)
    .flatMap(({ limit, absoluteIf }) => [...(limit?.needs ?? []), ...(absoluteIf?.limit.needs ?? [])])
  const limitRows = rows.filter((row) => row.figures.some(({ id }) => needed.includes(id)))
  return {
    rows: new Set(selected.map(({ row }) => row)),
    limitRows: new Set(limitRows.map(({ row }) => row)),
    unknown: names.filter((name) => !known.some((row) => hasName(row, name))),
  }
}
