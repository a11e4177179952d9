/** Lists the rows of ordinary loads with their targets, and makes a row for any other name of such a load. */
import type { Figure, Row } from "../rows.js"
import { shapeOf } from "./shape.js"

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

/** Undefined if the name is not that of an ordinary load. */
export function ordinaryRow(row: string): Row | undefined {
  const shape = shapeOf(row)
  if (shape === undefined) return undefined
  const figure = (name: string, work: string, unit: Figure["unit"]): Figure => ({
    id: `${row}/${name}`,
    work,
    unit,
    better: name === "rate" ? "more" : "less",
    ...targetsOfRows[row]?.[name],
  })
  const latencies = [
    figure("p50", "p50", "ms"),
    figure("p99", "p99", "ms"),
    figure("worst-p99", "p99 of the worst run", "ms"),
  ]
  const figures = [
    figure("rate", "rate", "records/s"),
    figure("cpu", "CPU per record", "CPU-us"),
    ...(shape.kind === "flood" ? [] : latencies),
    figure("disk", "disk writes and flushes", "operations/s"),
  ]
  return { row, group: shape.isCloud ? "cloud" : "ordinary", isMain: true, figures }
}

export const ordinaryRows: readonly Row[] = Object.keys(targetsOfRows).map((name) => ordinaryRow(name)!)
