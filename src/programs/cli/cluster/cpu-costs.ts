/** Derives from the measured costs how much CPU the brokers need for a load, for `sizing.ts`. */
import { writePathLimits } from "../../../broker/storage/directory/write-path.js"
import type { CompressionType } from "../../../core/protocol/batch-header.js"
import { usesJournal } from "./disk-operations.js"
import type { measuredCosts } from "./measured-costs.js"

export type Costs = Readonly<Record<keyof typeof measuredCosts, { readonly value: number }>>

export interface Traffic {
  readonly recordBytes: number
  /** After compression. */
  readonly batchBytes: number
  readonly compression: CompressionType
  readonly batchValidation: "records" | "header"
  readonly hasTls: boolean
}

/** CPU seconds for each GB that producers send. */
export interface CpuCosts {
  readonly leader: number
  /** Of one follower, with the work of the leader for it. */
  readonly follower: number
  readonly group: number
}

/** The loads with which the costs were measured. */
const measuredWith = {
  recordBytes: 1000,
  smallRecordBytes: 100,
  followers: 2,
  batchBytes: 16_000,
  compressedRecords: { few: 50, many: 500 },
  /** By how much each codec shrinks the records of the benchmark. */
  compressionRatios: { lz4: 3.1, snappy: 3.2, zstd: 5.3, gzip: 5.4 },
} as const

/** The difference of two measurements, which noise can make negative. */
export const excess = (larger: number, smaller: number): number => Math.max(0, larger - smaller)

type Point = readonly [x: number, y: number]

/** Linear between the two points, and constant outside them. */
function interpolate(x: number, [fromX, fromY]: Point, [toX, toY]: Point): number {
  return fromY + (toY - fromY) * Math.min(1, excess(x, fromX) / (toX - fromX))
}

/** What small batches cost more than the largest ones, per GB. */
function smallBatchCost(bytes: number, { write, writeSingle, writeBatch }: Costs): number {
  if (bytes >= writePathLimits.directBytesMin) return 0
  const ofOneBatch = (size: number, { value }: Costs["write"]): Point => [size, excess(value, write.value) * size]
  const { recordBytes, batchBytes } = measuredWith
  return interpolate(bytes, ofOneBatch(recordBytes, writeSingle), ofOneBatch(batchBytes, writeBatch)) / bytes
}

/** What the leader needs to open compressed batches, per GB after compression. It grows with their number. */
function decompressionCost({ compression: codec, batchBytes }: Traffic, costs: Costs): number {
  if (codec === "none") return 0
  const ratio = measuredWith.compressionRatios[codec]
  const measured = (records: number, { value }: Costs["write"]): Point => {
    const bytes = (records * measuredWith.recordBytes) / ratio
    return [1 / bytes, excess(value * ratio, costs.write.value + smallBatchCost(bytes, costs))]
  }
  const { few, many } = measuredWith.compressedRecords
  return interpolate(1 / batchBytes, measured(many, costs[`${codec}Large`]), measured(few, costs[codec]))
}

export function cpuCostsOf(traffic: Traffic, costs: Costs): CpuCosts {
  const { recordBytes, batchBytes, compression, batchValidation, hasTls } = traffic
  const [write, read] = [costs.write.value, costs.read.value]
  // Only the leader examines each record. Records above the measured size are not assumed to cost less.
  const moreRecords = (bytes: number): number => excess(measuredWith.recordBytes / bytes, 1)
  const smallRecords =
    (excess(costs.writeSmall.value, write) * moreRecords(recordBytes)) / moreRecords(measuredWith.smallRecordBytes)
  const isUnopened = batchValidation === "header" && compression !== "none"
  const records = isUnopened ? 0 : smallRecords + decompressionCost(traffic, costs)
  const decrypt = hasTls ? excess(costs.writeTls.value, write) : 0
  const encrypt = hasTls ? excess(costs.readTls.value, read) : 0
  // A follower gets many batches in one response, so it does not have the costs of very small requests.
  const followerBatches = smallBatchCost(Math.max(batchBytes, measuredWith.batchBytes), costs)
  return {
    leader: write + records + smallBatchCost(batchBytes, costs) + decrypt,
    follower: excess(costs.writeReplicated.value, write) / measuredWith.followers + followerBatches + encrypt + decrypt,
    group: read + encrypt,
  }
}

/** The cores that each broker after the first adds to a machine, because it has its own fetches, syncs and timers. */
export const furtherBrokerCores = ({ batchBytes }: Traffic, costs: Costs): number =>
  costs[usesJournal(batchBytes) ? "furtherBroker" : "furtherBrokerLarge"].value
