/**
 * Decides whether a broker may register, and returns the metadata records of its registration.
 *
 * When a new process of a known broker registers, the broker's replicas leave all ISRs, and `returning-replicas.ts`
 * decides which of these replicas may still lead. A new process is fenced at first.
 * Source: Kafka's ClusterControlManager; KIP-631, 841, 858, 966.
 *
 * Leader epochs increase at every start, also after a clean stop, as in Kafka: records of a weaker flush policy can be
 * missing, and clients notice this only by the epoch.
 */
import type { BrokerEpoch, BrokerId, Offset, Uuid } from "../../../core/base/ids.js"
import type { BrokerRegistration } from "../../metadata/image.js"
import type { MetadataRecord } from "../../metadata/records.js"
import { Errors } from "../../../core/protocol/errors.js"
import type { RequestOf } from "../../../core/protocol/message.js"
import type { brokerRegistration } from "../../../core/protocol/messages/broker-registration.js"
import { type ControllerView, isReservedDirectory } from "./controller-view.js"
import { missingDirectories } from "./missing-directories.js"
import { registrationStoreProblem } from "./object-store.js"
import { noLeader } from "./partition-change.js"
import type { Place } from "./partition-index.js"
import { type Failure, failure, type Outcome } from "./outcome.js"
import { ReturningReplicas, type Standing } from "./returning-replicas.js"
import { removalProblem } from "../../metadata/removed-nodes.js"

export type RegistrationRequest = RequestOf<typeof brokerRegistration>

export interface RegistrationContext {
  readonly clusterId: string
  /** Whether the earlier process of the broker sent a heartbeat recently. */
  readonly hasValidSession: boolean
  /**
   * The connection was closed, or some heartbeats are missing already: the process may have ended, although its session
   * has not.
   */
  readonly isQuiet: boolean
  readonly nextOffset: Offset
}

export interface Registered {
  readonly records: MetadataRecord[]
  readonly result: Outcome<BrokerEpoch>
  /** Data on the broker's disks that is missing or older than a crash explains, and what brokers cannot do. */
  readonly warnings: readonly string[]
}

/**
 * The broker's epoch is the offset of its registration record. A node that has read up to it knows everything from
 * before this process.
 */
export function registerBroker(
  view: ControllerView,
  request: RegistrationRequest,
  context: RegistrationContext,
): Registered {
  const existing = view.image.brokers.get(request.brokerId)
  const refused = refusal(view, request, existing, context)
  if (refused !== undefined) return { records: [], result: refused, warnings: [] }
  const store = registrationStoreProblem(view.image, request)
  if (store?.isRefused) return { records: [], result: failure(Errors.INVALID_CONFIG, store.text), warnings: [] }
  const isSameLife = existing?.incarnationId === request.incarnationId
  // The earlier process of this broker has ended: its replicas leave every ISR, and remain eligible leaders if they
  // have all records that they acknowledged.
  const replicas = new ReturningReplicas(view, request, existing)
  const records = isSameLife ? [] : leaveIsrs(view, request.brokerId, (place) => replicas.standing(place))
  const brokerEpoch = isSameLife ? existing.brokerEpoch : context.nextOffset + records.length
  records.push({
    type: "RegisterBrokerRecord",
    value: {
      brokerId: request.brokerId,
      isMigratingZkBroker: false,
      incarnationId: request.incarnationId,
      brokerEpoch,
      endPoints: request.listeners.map((listener) => ({ ...listener })),
      features: request.features.map((feature) => ({ ...feature })),
      rack: request.rack,
      fenced: isSameLife ? existing.fenced : true,
      inControlledShutdown: isSameLife && existing.inControlledShutdown,
      logDirs: [...request.logDirs],
      cordonedLogDirs: [],
      machineId: request.machineId,
      objectStore: request.objectStore,
      recordedIn: recordedIn(request),
    },
  })
  const missing = missingDirectories(view, request)
  const warnings = [...replicas.warnings(), ...[missing, store?.text].filter((text) => text !== undefined)]
  return { records, result: { ok: brokerEpoch }, warnings }
}

/** Null, the default, without directories, so that the record is one that Kafka could have written. */
function recordedIn({ directories }: RegistrationRequest): Uuid[] | null {
  const recorded = (directories ?? []).filter(({ isRecorded }) => isRecorded)
  return recorded.length === 0 ? null : recorded.map(({ directoryId }) => directoryId)
}

function refusal(
  view: ControllerView,
  request: RegistrationRequest,
  existing: BrokerRegistration | undefined,
  { clusterId, hasValidSession, isQuiet }: RegistrationContext,
): { failure: Failure } | undefined {
  if (request.clusterId !== clusterId)
    return failure(
      Errors.INCONSISTENT_CLUSTER_ID,
      `Expected cluster ID ${clusterId}, but got cluster ID ${request.clusterId}`,
    )
  const removal = removalProblem(view.image, request.logDirs)
  // With this code, the broker gets the text too.
  if (removal !== undefined) return failure(Errors.INVALID_CONFIG, removal)
  // A process that is stopping was told to stop, so its successor need not wait for the end of its session.
  if (
    existing !== undefined &&
    hasValidSession &&
    existing.incarnationId !== request.incarnationId &&
    !existing.inControlledShutdown &&
    !(isQuiet && holdsDirectoryOf(existing, request))
  )
    return failure(
      Errors.DUPLICATE_BROKER_REGISTRATION,
      "Another broker is registered with that broker id. If the broker was recently restarted this should self-resolve once the heartbeat manager expires the broker's session.",
    )
  if (request.isMigratingZkBroker)
    return failure(Errors.BROKER_ID_NOT_REGISTERED, "Controller does not support registering ZK brokers.")
  if (request.listeners.length === 0) return failure(Errors.INVALID_REGISTRATION, "No listeners specified in request")
  const directories = directoryProblem(view, request)
  if (directories !== undefined) return failure(Errors.INVALID_REGISTRATION, directories)
  const feature = featureProblem(view, request)
  return feature === undefined ? undefined : failure(Errors.UNSUPPORTED_VERSION, feature)
}

/**
 * Only one process can lock a directory, so its owner proves that the process which locked it before has ended. Only a
 * copy of the disk could have the same id, so the earlier process must be quiet, too. Such a process would learn of its
 * successor by its next heartbeat, stop, and not be accepted again while the successor is in contact.
 */
const holdsDirectoryOf = (existing: BrokerRegistration, { logDirs }: RegistrationRequest): boolean =>
  existing.logDirs.some((directory) => logDirs.includes(directory))

function directoryProblem({ image }: ControllerView, { brokerId, logDirs }: RegistrationRequest): string | undefined {
  if (logDirs.length === 0) return "No directories specified in request"
  if (logDirs.some(isReservedDirectory)) return "Reserved directory ID in request"
  if (new Set(logDirs).size !== logDirs.length) return "Duplicate directory ID in request"
  for (const other of image.brokers.values()) {
    if (other.brokerId === brokerId) continue
    // A disk that came from another node has the replicas of that node.
    const theirs = logDirs.find((directory) => other.logDirs.includes(directory))
    if (theirs !== undefined) return `Broker ${other.brokerId} is already registered with directory ${theirs}`
  }
  return undefined
}

const metadataVersionFeature = "metadata.version"

/**
 * The broker must support every finalized level. It supports a feature that it does not name only at level 0, and
 * metadata.version only at the first level.
 */
function featureProblem({ image }: ControllerView, { features }: RegistrationRequest): string | undefined {
  const named = new Set(features.map(({ name }) => name))
  const missing = [...image.features]
    .filter(([name, level]) => level !== 0 && !named.has(name))
    .map(([name]) => ({ name, minSupportedVersion: 0, maxSupportedVersion: 0 }))
  for (const { name, minSupportedVersion: min, maxSupportedVersion: max } of [...features, ...missing]) {
    const level = image.features.get(name) ?? (name === metadataVersionFeature ? 1 : 0)
    if (level < min || level > max)
      return `Unable to register because the broker does not support finalized version ${level} of ${name}. The broker wants a version between ${min} and ${max}, inclusive.`
  }
  return undefined
}

/** The broker leads nothing and is in no ISR. It remains an eligible leader if `standing` says so. */
export function leaveIsrs(
  view: ControllerView,
  brokerId: BrokerId,
  standing: (place: Place) => Standing,
  leavesElrs = true,
  changesMax = Number.POSITIVE_INFINITY,
): MetadataRecord[] {
  const records: MetadataRecord[] = []
  const canLead = (id: BrokerId): boolean => id !== brokerId && view.isActive(id)
  const leave = (place: Place, as: Standing): void => {
    const isr = view.partition(place).isr.filter((id) => id !== brokerId)
    const doubt =
      as === "empty" ? { emptyReplica: brokerId } : { uncleanReplica: as === "unclean" ? brokerId : noLeader }
    const record = view.change(place, { isr, ...doubt }, canLead)
    if (record !== undefined) records.push(record)
  }
  for (const place of view.index.inIsr(brokerId)) {
    if (records.length >= changesMax) return records
    leave(place, standing(place))
  }
  if (!leavesElrs) return records
  for (const place of view.index.inElr(brokerId)) {
    const as = standing(place)
    if (as !== "eligible") leave(place, as)
  }
  for (const place of view.index.leaderlessOn(brokerId)) {
    const { isr, elr, lastKnownElr } = view.partition(place)
    // It is only the last known leader, not an eligible one.
    if (!lastKnownElr.includes(brokerId) || isr.includes(brokerId) || elr.includes(brokerId)) continue
    if (standing(place) === "empty") leave(place, "empty")
  }
  return records
}
