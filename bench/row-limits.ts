/**
 * Defines the physical limit of each kind of load as a formula over figures of the group `limits`.
 *
 * `groups/limits.ts` measures these figures, and `rows.ts` gives each row its limits. Rates of the group are in MB/s.
 */
export interface Limit {
  /** Description for the report. */
  readonly text: string
  /** Ids of the figures that `value` gets, in this order. */
  readonly needs: readonly string[]
  value(...measured: number[]): number
}

/** The limits of a load for its rate and for the broker's CPU time. */
export interface LoadLimits {
  readonly rate: Limit
  readonly cpu: Limit
}

/** The fields of a record in addition to its value. They are stored and sent too. */
const recordOverheadBytes = 10
const recordsPerSecond = (megabytesPerSecond: number, recordBytes = 1000): number =>
  (megabytesPerSecond * 1e6) / (recordBytes + recordOverheadBytes)

const limit = (text: string, needs: readonly string[], value: Limit["value"] = (only) => only!): Limit => ({
  text,
  needs: needs.map((id) => `limits/${id}`),
  value,
})

const diskRates = ["disk-buffered/rate", "disk-direct/rate"]
const diskCpus = ["disk-buffered/cpu", "disk-direct/cpu"]
const disk = "synced appends to several files, the better of buffered and O_DIRECT"

export const diskRate: Limit = limit(disk, diskRates, (...rates) => Math.max(...rates))

export const storing = (recordBytes: number): LoadLimits => ({
  rate: limit(disk, diskRates, (...rates) => recordsPerSecond(Math.max(...rates), recordBytes)),
  cpu: limit(
    "Node reads a socket, plus the cheaper kind of synced appends",
    ["sink-node/cpu", ...diskCpus],
    (read, ...appends) => ((read + Math.min(...appends)) * (recordBytes + recordOverheadBytes)) / recordBytes,
  ),
})

export const replicating = (replicas: number): LoadLimits => ({
  rate: limit(`${disk}; one disk stores each byte ${replicas} times`, diskRates, (...rates) =>
    recordsPerSecond(Math.max(...rates) / replicas),
  ),
  cpu: limit(
    "each replica reads a socket and appends, and the leader uses sendfile(2) for each follower",
    ["sink-node/cpu", "sendfile/cpu", ...diskCpus],
    (read, send, ...appends) => replicas * (read + Math.min(...appends)) + (replicas - 1) * send,
  ),
})

/** `program`: the figures of a sender in C. */
const sending = (program: string, text: string): LoadLimits => ({
  rate: limit(text, [`${program}/rate`], (rate) => recordsPerSecond(rate)),
  cpu: limit(text, [`${program}/cpu`]),
})

export const fromMemory = sending("write", "a loop of write(2) from memory to a reader, in C")
export const fromCache = sending("sendfile", "a loop of sendfile(2) to a reader, in C")
export const fromCacheToOtherHost = sending("sendfile-remote", "a loop of sendfile(2) to the other host, in C")

export const oneRecord = (quantile: "p50" | "p99"): Limit =>
  limit("one append with fdatasync between two trips over loopback, in C", [`relay/${quantile}`])
export const manyRecords = (figure: "p50" | "p99"): Limit =>
  limit("the same load without Kafka's protocol, and a server in C with one file", [`many/${figure}`])
export const syncP99 = limit("the sync's p99", ["relay/sync-p99"])
