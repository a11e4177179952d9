/**
 * Declares the options of `ottla cluster size` with their defaults and limits, and checks that they fit together.
 *
 * `--help` loads this file, so it must stay small.
 */
import { UsageError } from "../../command/errors.js"
import { toggle } from "../flags.js"
import { parseByteRate, parseCapacity, parseDuration, parsePercent, parseSize, wholeNumber, within } from "../units.js"
import type { Requirements, Reserve } from "./sizing.js"

const required = (parse: (text: string) => number, placeholder: string, brief: string) =>
  ({ kind: "parsed", parse, placeholder, brief }) as const

const preset = (parse: (text: string) => number, placeholder: string, value: string, brief: string) =>
  ({ ...required(parse, placeholder, brief), default: value }) as const

/** The same as `brokersPerMachineMax`, whose file is too large to load for the help. */
const brokerCoresMax = 64

export const sizeFlags = {
  in: required(
    within("--in", parseByteRate, "1B/s", "100TB/s"),
    "rate",
    "What all producers send on average, after compression",
  ),
  disk: required(within("--disk", parseCapacity, "10GB", "100PB"), "size", "Space of all disks of one machine"),
  groups: preset(wholeNumber("--groups", 0, 100_000), "count", "1", "Consumer groups that read every record"),
  retention: preset(within("--retention", parseDuration, "1s", "36500d"), "duration", "7d", "Time to keep records"),
  replicas: preset(wholeNumber("--replicas", 1, 1000), "count", "3", "Replicas of each partition"),
  recordSize: preset(within("--record-size", parseSize, "1B", "1GB"), "size", "1KB", "Average size of a record"),
  batchSize: preset(
    within("--batch-size", parseSize, "100B", "1GB"),
    "size",
    "16KB",
    "Average size of a producer's batch, after compression",
  ),
  compression: {
    kind: "enum",
    values: ["none", "gzip", "snappy", "lz4", "zstd"],
    brief: "The codec of the producers",
    default: "lz4",
  },
  batchValidation: {
    kind: "enum",
    values: ["records", "header"],
    brief: "The setting ottla.batch.validation of the topics",
    default: "records",
  },
  partitions: preset(
    wholeNumber("--partitions", 1, 10_000_000),
    "count",
    "1",
    "Smallest number of partitions of all topics",
  ),
  cores: preset(wholeNumber("--cores", 1, 1024), "count", "8", "Cores of one machine that brokers may use"),
  network: preset(
    within("--network", parseByteRate, "1Mbit/s", "10Tbit/s"),
    "rate",
    "10Gbit/s",
    "Network speed of one machine, in each direction",
  ),
  diskSpeed: preset(
    within("--disk-speed", parseByteRate, "1MB/s", "1TB/s"),
    "rate",
    "500MB/s",
    "Speed of synced writes to all disks of one machine",
  ),
  diskOperations: preset(
    wholeNumber("--disk-operations", 100, 100_000_000),
    "count",
    "16000",
    "Writes per second (IOPS) of all disks of one machine",
  ),
  freeDisk: preset(within("--free-disk", parsePercent, "0%", "90%"), "percent", "25%", "Disk space that stays free"),
  racks: preset(wholeNumber("--racks", 1, 1000), "count", "1", "Racks or zones, each with the same number of machines"),
  reserve: {
    kind: "enum",
    values: ["machine", "rack", "none"],
    brief: "The loss after which the cluster still handles the load; default: machine, or none with one replica",
    optional: true,
  },
  tls: toggle("Clients and brokers connect with TLS"),
} as const

type NumberFlag = Exclude<keyof typeof sizeFlags, "reserve" | "tls" | "compression" | "batchValidation">
export type SizeFlags = Readonly<Record<NumberFlag, number>> & {
  readonly reserve?: Reserve
  readonly tls: boolean
  readonly compression: Requirements["compression"]
  readonly batchValidation: Requirements["batchValidation"]
}

/** The values of the options that are not given, for callers without a command line. */
export function defaultFlags(): Omit<SizeFlags, "in" | "disk"> {
  const values = Object.entries(sizeFlags).flatMap(([name, flag]) =>
    "default" in flag ? [[name, "parse" in flag ? flag.parse(flag.default) : flag.default]] : [],
  )
  return Object.fromEntries(values)
}

/** Errors: UsageError if the reserve is impossible. */
export function requirementsOf(flags: SizeFlags): Requirements {
  const { replicas, racks, reserve = replicas === 1 ? "none" : "machine" } = flags
  if (reserve !== "none" && replicas === 1)
    throw new UsageError(`--reserve ${reserve} needs --replicas 2 or more: a single replica is lost with its machine`)
  if (reserve === "rack" && racks === 1) throw new UsageError("--reserve rack needs --racks 2 or more")
  return {
    inRate: flags.in,
    groups: flags.groups,
    retentionSeconds: flags.retention / 1000,
    replicas,
    recordBytes: flags.recordSize,
    batchBytes: flags.batchSize,
    compression: flags.compression,
    batchValidation: flags.batchValidation,
    partitionsMin: flags.partitions,
    hasTls: flags.tls,
    machine: {
      diskBytes: flags.disk,
      diskRate: flags.diskSpeed,
      diskOperations: flags.diskOperations,
      networkRate: flags.network,
      cores: Math.min(flags.cores, brokerCoresMax),
    },
    freeDiskShare: flags.freeDisk,
    racks,
    reserve,
  }
}
