/**
 * The list of measured figures and their targets, and the selection of rows by name.
 *
 * A target is a ratio to Apache Kafka, a share of a physical limit, or an absolute value. `groups/` measure the figures
 * and `report.ts` prints them.
 */
import { missionRows } from "./mission/rows.js"
import { largeBatchRows, ordinaryRow, ordinaryRows } from "./ordinary/rows.js"
import * as limits from "./row-limits.js"
import { rowTexts } from "./row-texts.js"

export interface Figure {
  readonly id: string
  readonly work: string
  readonly unit:
    | "records/s"
    | "operations/s"
    | "operations"
    | "bytes"
    | "CPU-s/GB"
    | "CPU-us"
    | "cores"
    | "ms"
    | "MB"
    | "MB/s"
    | "ratio"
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

export const groupNames = [
  "mission",
  "ordinary",
  "large-batches",
  "cloud",
  "start",
  "limits",
  "stream",
  "latency",
  "tls",
  "replicated",
  "many-replicas",
  "fail-over",
  "faulty-node",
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

/** Rows of `npm run compat -- partial`. */
export const faultyNodes = {
  dead: { vanish: "its machine is gone", "vanish@c": "the same, and it is the active controller" },
  slow: {
    "disk-100": "each of its syncs takes 100 ms",
    "disk-1000": "each of its syncs takes 1 s",
    "disk-1000@c": "the same, and it is the active controller",
    "slow-cpu": "it has a tenth of a processor",
  },
} as const

const declaredRows: readonly Row[] = [
  ...missionRows,
  ...ordinaryRows,
  ...largeBatchRows,
  load("produce-1k", "stream", "produce 1 KB, acks=1; Ottla syncs before every ack, Kafka never", {
    limits: limits.storing(1000),
  }),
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
  load("remote-cached", "stream", "read 1 KB from another host, old data in the page cache, not decoded", {
    rate: { ofLimit: 0.8 },
    limits: limits.fromCacheToOtherHost,
  }),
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
    row: "faulty-node",
    group: "faulty-node",
    figures: Object.entries({ ...faultyNodes.dead, ...faultyNodes.slow }).map(([fault, work]) =>
      time(`faulty-node/${fault}`, work),
    ),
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
  limitRow("socket", [
    ...transfer("sink-node", "socket, read by Node", "reader"),
    ...transfer("write", "socket, written from memory in C", "writer"),
  ]),
  sendfileRow("sendfile", "sendfile loop in C"),
  sendfileRow("sendfile-remote", "sendfile loop to another host"),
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
