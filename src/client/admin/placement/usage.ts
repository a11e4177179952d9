/** Reads what the brokers have on their disks: the sizes of replicas, the free space, and whether they are cordoned. */
import type { BrokerId } from "../../../core/base/ids.js"
import type { Admin } from "../admin.js"
import type { LogDirectory } from "../replicas.js"
import { brokerTimeoutMs, nameOf } from "./read-state.js"

export interface DirectoryUsage {
  readonly totalBytes: number
  readonly usableBytes: number
  /** The broker may choose it for a new replica. */
  readonly isOpen: boolean
  /** The names of its partitions. */
  readonly replicas: ReadonlySet<string>
}

export interface BrokerUsage {
  /** Bytes of its replicas, by the name of the partition. */
  readonly replicas: ReadonlyMap<string, number>
  /** Of the directories that accept new replicas, or of all if there is none. Infinity: not known. */
  readonly totalBytes: number
  readonly usableBytes: number
  /** It accepts no new replicas (KIP-1066). */
  readonly isCordoned: boolean
  /** The working directories, if there are several and their sizes are known. */
  readonly directories?: readonly DirectoryUsage[]
}

/** A broker that does not respond is missing. */
export type Usage = ReadonlyMap<BrokerId, BrokerUsage>

/** Errors: ClientError. */
export async function readUsage(admin: Admin): Promise<Usage> {
  const described = await admin.describeLogDirs(undefined, { timeout: brokerTimeoutMs })
  return new Map(
    described.flatMap((each) => (each.error === undefined ? [[each.broker, usageOf(each.directories)]] : [])),
  )
}

function usageOf(directories: readonly LogDirectory[]): BrokerUsage {
  const present = directories.flatMap(({ replicas }) => replicas).filter(({ isFuture }) => !isFuture)
  const working = directories.filter(({ error }) => error === undefined)
  const open = working.filter(({ isCordoned }) => !isCordoned)
  const counted = open.length > 0 ? open : working
  const sum = (key: "totalBytes" | "usableBytes") =>
    counted.reduce((all, each) => all + Number(each[key] ?? Infinity), 0)
  const single = working.map(
    (directory): DirectoryUsage => ({
      totalBytes: Number(directory.totalBytes ?? Infinity),
      usableBytes: Number(directory.usableBytes ?? Infinity),
      isOpen: counted.includes(directory),
      replicas: new Set(directory.replicas.filter(({ isFuture }) => !isFuture).map(nameOf)),
    }),
  )
  return {
    replicas: new Map(present.map((each) => [nameOf(each), Number(each.bytes)])),
    totalBytes: sum("totalBytes"),
    usableBytes: sum("usableBytes"),
    isCordoned: open.length === 0,
    ...(single.length > 1 && single.every(({ totalBytes }) => totalBytes < Infinity) && { directories: single }),
  }
}

/** The size of a partition is that of its largest replica on these brokers. */
export const partitionBytes = (usage: Usage, name: string, brokers: readonly BrokerId[]): number =>
  Math.max(0, ...brokers.map((id) => usage.get(id)?.replicas.get(name) ?? 0))
