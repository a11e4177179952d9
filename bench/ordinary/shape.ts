/** Parses the name of an ordinary load, such as "flood/lz4/100/50", and defines what its generator gets and returns. */
import { type CompressionType, compressionTypes } from "../../src/core/protocol/batch-header.js"

export const shapeSyntax = "[cloud/][header/][3xBROKERS/]KIND/CODEC/PARTITIONS/AMOUNT[/RECORD_BYTES]"

export interface Shape {
  readonly name: string
  readonly isCloud: boolean
  /** Ottla's topic has `ottla.batch.validation=header`. */
  readonly isHeaderOnly: boolean
  /** The brokers in each of three nodes. 0: there is one node with one broker. */
  readonly nodeBrokers: number
  readonly kind: "flood" | "read" | "producers" | "steady" | "group" | "replicated"
  readonly codec: CompressionType
  readonly partitions: number
  /** If `isFlood`, the records of one batch. Otherwise records per second. */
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

/** The load runs as fast as it can. */
export const isFlood = ({ kind }: Shape): boolean => kind === "flood" || kind === "read" || kind === "producers"

const pattern =
  /^(cloud\/)?(header\/)?(?:3x([1-9])\/)?(flood|read|producers|steady|group|replicated)\/(\w+)\/([1-9]\d*)\/([1-9]\d*)(?:\/([1-9]\d*))?$/

export function shapeOf(name: string): Shape | undefined {
  const [, cloud, header, brokers, kind, codecName, partitions, amount, recordBytes = "1000"] = pattern.exec(name) ?? []
  const codec = compressionTypes.find((each) => each === codecName)
  if (codec === undefined) return undefined
  return {
    name,
    isCloud: cloud !== undefined,
    isHeaderOnly: header !== undefined,
    nodeBrokers: Number(brokers ?? (kind === "replicated" ? 1 : 0)),
    kind: kind as Shape["kind"],
    codec,
    partitions: Number(partitions),
    amount: Number(amount),
    recordBytes: Number(recordBytes),
  }
}
