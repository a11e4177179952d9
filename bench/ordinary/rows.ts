/** Lists the rows of ordinary loads with their targets, and makes a row for any other name of such a load. */
import type { Figure, Row } from "../rows.js"
import { diskRate } from "../row-limits.js"
import { isFlood, shapeOf } from "./shape.js"

type Targets = Readonly<Record<string, Pick<Figure, "ratio" | "absolute" | "difference">>>

const compressed: Targets = { rate: { ratio: 1 }, cpu: { ratio: 0.8 } }
const uncompressed: Targets = { rate: { ratio: 1.2 }, cpu: { ratio: 0.6 } }

/** The first row of a broker has the most requests, which warms it for the others. */
const targetsOfRows: Readonly<Record<string, Targets>> = {
  "flood/none/100/1": uncompressed,
  "flood/none/10/16": uncompressed,
  ...Object.fromEntries(
    ["lz4", "snappy", "zstd", "gzip"].flatMap((codec) =>
      [10, 100].map((count) => [`flood/${codec}/${count}/50`, compressed]),
    ),
  ),
  "flood/lz4/1000/150/100": {},
  "flood/zstd/30/5/10000": {},
  "steady/lz4/100/10000": { p99: { ratio: 1 }, cpu: { ratio: 0.6 } },
  "group/lz4/500/5000": {},
  "cloud/flood/none/100/1": { rate: { ratio: 0.8 } },
  "cloud/steady/lz4/500/5000": { p50: { difference: 3 }, p99: { ratio: 1 } },
  "cloud/replicated/none/100/2000": { p99: { absolute: 10 } },
}

export const codecs: readonly string[] = ["lz4", "snappy", "zstd", "gzip"]
export const nodeBrokerCounts: readonly number[] = [1, 4, 8]
const headerRatios: Readonly<Record<string, number>> = { lz4: 1.15, snappy: 1.15, zstd: 1.7, gzip: 2.5 }

/** The load of the mission, and what several brokers in a node cost. */
const targetsOfLargeRows: Readonly<Record<string, Targets>> = Object.fromEntries([
  ...codecs.flatMap((codec) => [
    [`flood/${codec}/30/500`, {}],
    [`header/flood/${codec}/30/500`, { rate: { ratio: headerRatios[codec] } }],
  ]),
  ...[
    "header/flood/zstd/1000/500",
    "header/producers/zstd/30/500",
    ...codecs.flatMap((codec) => [`3x1/flood/${codec}/30/500`, `header/3x1/flood/${codec}/30/500`]),
    "header/3x1/read/zstd/30/500",
    ...nodeBrokerCounts.flatMap((count) => [`3x${count}/flood/lz4/96/50`, `header/3x${count}/flood/zstd/96/500`]),
    "cloud/header/flood/zstd/30/500",
  ].map((name) => [name, {}]),
])

const texts: Readonly<Record<string, string>> = {
  "header/producers/zstd/30/500": "The producers limit the rate: they need most of the two cores to compress.",
}

/** Undefined if the name is not that of an ordinary load. */
export function ordinaryRow(row: string): Row | undefined {
  const shape = shapeOf(row)
  if (shape === undefined) return undefined
  const figure = (name: string, work: string, unit: Figure["unit"]): Figure => ({
    id: `${row}/${name}`,
    work,
    unit,
    better: name.endsWith("rate") ? "more" : "less",
    ...(targetsOfRows[row] ?? targetsOfLargeRows[row])?.[name],
  })
  const latencies = [
    figure("p50", "p50", "ms"),
    figure("p99", "p99", "ms"),
    figure("worst-p99", "p99 of the worst run", "ms"),
  ]
  const figures = [
    figure("rate", "rate", "records/s"),
    figure("cpu", "CPU per record", "CPU-us"),
    ...(isFlood(shape) ? [] : latencies),
    figure("disk", "disk writes and flushes", "operations/s"),
  ]
  const isListed = row in targetsOfRows
  if (!isListed)
    figures.push(
      figure("record-writes", "the same for 1,000 records", "operations"),
      figure("record-bytes", "disk bytes per record", "bytes"),
      ...(row === "header/flood/zstd/30/500" ? [{ ...figure("disk-rate", "disk rate", "MB/s"), limit: diskRate }] : []),
      ...(shape.kind === "producers" ? [figure("client-cores", "CPU of the producers", "cores")] : []),
    )
  const group = shape.isCloud ? "cloud" : row in targetsOfLargeRows ? "large-batches" : "ordinary"
  return { row, group, ...(group !== "large-batches" && { isMain: true }), figures, text: texts[row] }
}

export const ordinaryRows: readonly Row[] = Object.keys(targetsOfRows).map((name) => ordinaryRow(name)!)
export const largeBatchRows: readonly Row[] = Object.keys(targetsOfLargeRows).map((name) => ordinaryRow(name)!)
