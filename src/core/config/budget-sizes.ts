/** Derives the sizes of all budgets from the limits of the process. A setting that is given has priority. */
import { sizeUnits } from "../base/units.js"
import type { Resources } from "../env/resources.js"
import type { ServerConfig } from "./server-config.js"

/** For one node; those of HTTP are for the process. Infinity: no limit. */
export interface BudgetSizes {
  readonly openFiles: number
  /** See `FilePool`. */
  readonly filesInUse: number
  readonly connections: number
  /** Above `connections`, for other nodes and for the command line. */
  readonly spareConnections: number
  readonly httpConnections: number
  /** Event streams may hold as much again. */
  readonly httpBodyBytes: number
  readonly requestBytes: number
  /** See `RequestMemory`. */
  readonly requestStartBytes: number
  readonly hotCacheBytes: number
  readonly framePoolBytes: number
  readonly indexCacheBytes: number
  readonly backlogBytes: number
  readonly cleanerBytes: number
  readonly producerEntries: number
  readonly idempotencyKeyBytes: number
  /** For keys, priorities and outcomes, unless `ottla.queue.unique.keys.max` is given. */
  readonly jobBytes: number
  /** The brokers of a process have a folder on each of its disks, and share its reserve and its `diskBudgets`. */
  readonly brokersPerDisk: number
}

const KiB = sizeUnits.kib!
const MiB = sizeUnits.mib!

/** For code, the young generation and garbage. */
const fixedBytesPerNode = 128 * MiB
/** V8 does only full collections while the heap has no room for all of its young generation. */
const youngHeapBytes = 48 * MiB
const dividedBytesMin = 32 * MiB
/** For event loops, listeners, locks, journals and HTTP probes. */
const fixedDescriptors = 96
const fixedDescriptorsPerNode = 24
const dividedDescriptorsMin = 64
/** Twice the largest headers and the unread part of a body. */
const bytesPerHttpConnection = 512 * KiB
/** The first read of a request that waits, and the objects of its connection. */
const bytesPerConnection = 128 * KiB
/** `max.connections` can take descriptors from the files, but not these. */
const filesInUseMin = 64
/** If the settings of the node itself have this `max.connections`, a stored value does not apply. */
export const unlimitedConnections = 2147483647
/** Three times an entry with one batch, because followers cannot refuse entries. */
const heapBytesPerProducerEntry = KiB

export const indexCacheBytesMax = 32 * MiB
export const httpConnectionsPerListener = 2000

/** The number of brokers for `--brokers auto`. */
export const brokersThatFit = (cores: number, memoryBytes: number = Infinity): number =>
  Math.max(1, Math.min(cores, Math.floor(memoryBytes / (2 * fixedBytesPerNode))))

const least = (...values: number[]): number => Math.floor(Math.min(...values))

export function budgetSizes(
  resources: Pick<Resources, "limits" | "nodes"> | undefined,
  config: ServerConfig,
): BudgetSizes {
  const { descriptors = Infinity, memoryBytes = Infinity, heapBytes = Infinity } = resources?.limits ?? {}
  const nodes = resources?.nodes ?? 1
  const positive = (name: string): number | undefined => (config.long(name) > 0 ? config.long(name) : undefined)
  const givenOrAtMost = (name: string, max: number): number =>
    least(config.long(name), config.values.has(name) ? Infinity : max)

  const memory = Math.max(dividedBytesMin, memoryBytes / nodes - fixedBytesPerNode)
  const divided = Math.max(dividedDescriptorsMin, descriptors - fixedDescriptors - nodes * fixedDescriptorsPerNode)
  // Only one broker of a process has the HTTP listeners in its settings, but all leave descriptors for them.
  const httpDefault = httpConnectionsPerListener * Math.max(1, config.httpListeners.length)
  const httpConnections =
    positive("ottla.http.connections.max") ?? least(httpDefault, divided / 8, (memory * nodes) / bytesPerHttpConnection)
  const ofNode = Math.max(dividedDescriptorsMin, (divided - httpConnections) / nodes)
  const spareConnections = least(1024, ofNode / 8)
  // For connections to other nodes, and files that are open for a moment.
  const ownWork = spareConnections
  const shared = ofNode - spareConnections - ownWork
  const given = Number(config.values.get("max.connections") ?? 0)
  // A value that the process can never reach is no wish for more connections.
  const wanted = given < Math.min(unlimitedConnections, descriptors / nodes) ? given : 0
  const ofFiles = Math.max(filesInUseMin, shared - wanted)
  const openFiles = least(4096, ofNode / 4, ofFiles * 0.75)
  const filesInUse = least(openFiles + ofNode / 12, ofFiles)
  const ofSockets = shared === Infinity ? Infinity : shared - filesInUse
  return {
    openFiles,
    filesInUse,
    connections: least(ofSockets, Math.max(wanted, memory / bytesPerConnection)),
    spareConnections,
    brokersPerDisk: nodes,
    httpConnections,
    httpBodyBytes: least(64 * MiB, Math.max((memory * nodes) / 8, config.int("ottla.http.body.bytes.max"))),
    requestBytes: positive("queued.max.request.bytes") ?? least(256 * MiB, memory / 8),
    requestStartBytes: least(memory / 8),
    hotCacheBytes: givenOrAtMost("ottla.hot.cache.bytes", memory / 8),
    framePoolBytes: givenOrAtMost("ottla.frame.buffer.pool.bytes", memory / 16),
    indexCacheBytes: least(indexCacheBytesMax, memory / 32),
    backlogBytes: least(32 * MiB, memory / 32),
    cleanerBytes: least(128 * MiB, memory / 8),
    idempotencyKeyBytes: positive("ottla.idempotency.keys.bytes.max") ?? least(1024 * MiB, heapBytes / 4, memory / 8),
    jobBytes: least(Math.max(heapBytes / 8, (heapBytes - youngHeapBytes) / 4), memory / 8),
    producerEntries:
      positive("ottla.producer.entries.max") ?? least(Math.min(heapBytes, memory / 2) / heapBytesPerProducerEntry),
  }
}
