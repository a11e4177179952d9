/** Parses the name of an ordinary load, such as "flood/lz4/100/50", and defines what its generator gets and returns. */
import { type CompressionType, compressionTypes } from "../../src/core/protocol/batch-header.js"

export const shapeSyntax = "[cloud/]flood|steady|group|replicated/CODEC/PARTITIONS/AMOUNT[/RECORD_BYTES]"

export interface Shape {
  readonly name: string
  readonly isCloud: boolean
  readonly kind: "flood" | "steady" | "group" | "replicated"
  readonly codec: CompressionType
  readonly partitions: number
  /** In a flood, the records of one batch. Otherwise records per second. */
  readonly amount: number
  readonly recordBytes: number
}

export interface Outcome {
  readonly records: number
  readonly seconds: number
  readonly p50Ms?: number
  readonly p99Ms?: number
  readonly clientCores?: number
}

/** One run of a load. It calls `measured` once, with the part after its clients are ready and before they close. */
export type Run = (seconds: number, measured: (work: () => Promise<Outcome>) => Promise<void>) => Promise<void>

const pattern = /^(cloud\/)?(flood|steady|group|replicated)\/(\w+)\/([1-9]\d*)\/([1-9]\d*)(?:\/([1-9]\d*))?$/

export function shapeOf(name: string): Shape | undefined {
  const [, cloud, kind, codecName, partitions, amount, recordBytes = "1000"] = pattern.exec(name) ?? []
  const codec = compressionTypes.find((each) => each === codecName)
  if (codec === undefined) return undefined
  return {
    name,
    isCloud: cloud !== undefined,
    kind: kind as Shape["kind"],
    codec,
    partitions: Number(partitions),
    amount: Number(amount),
    recordBytes: Number(recordBytes),
  }
}
