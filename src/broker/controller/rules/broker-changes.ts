/**
 * Decides how partitions change when a broker is fenced, unfenced, stopped or unregistered, loses a directory, or is
 * stuck.
 *
 * Returns the metadata records. Uses the sets of the index, so the cost depends only on the partitions concerned.
 * Source: Kafka's ReplicationControlManager; KIP-631, 841, 858, 966.
 */
import type { BrokerId, Uuid } from "../../../core/base/ids.js"
import { cordonSetting } from "../../../core/config/cordoned-directories.js"
import { demotedSetting } from "../../../core/config/demoted-brokers.js"
import { storedCordon } from "../../metadata/cordons.js"
import { storedDemotion } from "../../metadata/demotions.js"
import { resourceTypes } from "../../metadata/image.js"
import type { MetadataRecord } from "../../metadata/records.js"
import { Errors } from "../../../core/protocol/errors.js"
import { type ControllerView, isReservedDirectory } from "./controller-view.js"
import { replicaDirectory } from "./partition-change.js"
import { leaveIsrs } from "./registration.js"
import { failure, type Outcome } from "./outcome.js"
import type { Standing } from "./returning-replicas.js"
import { removalRecords } from "../../metadata/removed-nodes.js"

type RegistrationChange = Partial<Extract<MetadataRecord, { type: "BrokerRegistrationChangeRecord" }>["value"]>

function registrationChange(brokerId: BrokerId, brokerEpoch: number, change: RegistrationChange): MetadataRecord {
  return {
    type: "BrokerRegistrationChangeRecord",
    value: {
      brokerId,
      brokerEpoch,
      fenced: 0,
      inControlledShutdown: 0,
      logDirs: [],
      cordonedLogDirs: null,
      ...change,
    },
  }
}

const keepsAll = (): Standing => "eligible"

/**
 * Partitions that the broker leads come first, so that more partitions have a leader if the log ends between the
 * changes. With `changesMax` changes the decision is incomplete: the broker is not fenced yet, and the next decision
 * must see the result of this one.
 */
export function fenceBroker(
  view: ControllerView,
  brokerId: BrokerId,
  changesMax = Number.POSITIVE_INFINITY,
): MetadataRecord[] {
  const broker = view.image.brokers.get(brokerId)
  if (broker === undefined || broker.fenced) return []
  const changes = leaveIsrs(view, brokerId, keepsAll, false, changesMax)
  if (changes.length < changesMax) changes.push(registrationChange(brokerId, broker.brokerEpoch, { fenced: 1 }))
  return changes
}

/** Lets a registered broker serve, and elects it for partitions without a leader if it may lead them. */
export function unfenceBroker(view: ControllerView, brokerId: BrokerId): MetadataRecord[] {
  const broker = view.image.brokers.get(brokerId)
  if (broker === undefined || !broker.fenced) return []
  const records = [registrationChange(brokerId, broker.brokerEpoch, { fenced: -1 })]
  const canLead = (id: BrokerId): boolean => id === brokerId || view.isActive(id)
  for (const place of view.index.leaderlessOn(brokerId)) {
    if (!view.partition(place).replicas.includes(brokerId)) continue
    const record = view.change(place, {}, canLead)
    if (record !== undefined) records.push(record)
  }
  return records
}

/**
 * KIP-841: a broker that wants to stop hands over its leaderships and leaves every ISR, so that no produce request
 * waits for it.
 */
export function beginControlledShutdown(view: ControllerView, brokerId: BrokerId): MetadataRecord[] {
  const broker = view.image.brokers.get(brokerId)
  if (broker === undefined || broker.inControlledShutdown) return []
  return [
    registrationChange(brokerId, broker.brokerEpoch, { inControlledShutdown: 1 }),
    ...leaveIsrs(view, brokerId, keepsAll, false),
  ]
}

/**
 * Partitions that one heartbeat of a stuck or recovered broker changes. The next steps or heartbeats change the others.
 */
export const changesPerHeartbeat = 100

/**
 * A broker that is impaired or demoted hands over its leaderships to better members of the ISRs. If it is slow or
 * cannot copy records, it also leaves the ISRs that have enough members without it, as if it had fallen behind.
 */
export function stepAside(view: ControllerView, brokerId: BrokerId): MetadataRecord[] {
  const records: MetadataRecord[] = []
  const isImpaired = view.isImpaired(brokerId)
  if (!isImpaired && !view.isDemoted(brokerId)) return records
  for (const place of isImpaired ? view.index.inIsr(brokerId) : view.index.leads(brokerId)) {
    if (records.length >= changesPerHeartbeat) break
    const { isr, leader } = view.partition(place)
    const goesOn = view.isBetterWithout(place, isr, brokerId)
    if (isr.length === 1 || (!goesOn && leader !== brokerId)) continue
    const others = isr.filter((id) => id !== brokerId)
    const record = view.change(place, { election: "online", ...(goesOn && { isr: others }) })
    if (record !== undefined) records.push(record)
  }
  return records
}

/**
 * Handles failed directories of a broker. Replicas in them lead nothing and are in no ISR. Under a policy weaker than
 * `flush`, records that they acknowledged may be lost with the page cache.
 */
export function directoriesOffline(
  view: ControllerView,
  brokerId: BrokerId,
  offline: readonly Uuid[],
): MetadataRecord[] {
  const broker = view.image.brokers.get(brokerId)
  if (broker === undefined) return []
  const failed = broker.logDirs.filter((directory) => offline.includes(directory))
  if (failed.length === 0) return []
  const canLead = (id: BrokerId): boolean => id !== brokerId && view.isActive(id)
  const records: MetadataRecord[] = []
  for (const place of view.index.inIsr(brokerId)) {
    const partition = view.partition(place)
    if (!failed.includes(replicaDirectory(partition, brokerId) ?? "")) continue
    const keeps = view.settings(place.topic).survivesCrash
    const isr = partition.isr.filter((id) => id !== brokerId)
    const record = view.change(place, { isr, ...(!keeps && { uncleanReplica: brokerId }) }, canLead)
    if (record !== undefined) records.push(record)
  }
  const logDirs = broker.logDirs.filter((directory) => !failed.includes(directory))
  records.push(registrationChange(brokerId, broker.brokerEpoch, { logDirs }))
  return records
}

export function cordonDirectories(
  view: ControllerView,
  brokerId: BrokerId,
  cordoned: readonly Uuid[],
): MetadataRecord[] {
  const broker = view.image.brokers.get(brokerId)
  if (broker === undefined) return []
  const known = broker.logDirs.filter((directory) => cordoned.includes(directory))
  const isSame =
    known.length === broker.cordonedLogDirs.length &&
    known.every((directory) => broker.cordonedLogDirs.includes(directory))
  return isSame ? [] : [registrationChange(brokerId, broker.brokerEpoch, { cordonedLogDirs: known })]
}

/**
 * Removes the registration of a broker. Its replicas remain assigned to it until an operator moves them. Its cordon and
 * its demotion are removed too, because a later broker with this id would get no replicas or leaderships.
 */
export function unregisterBroker(
  view: ControllerView,
  brokerId: BrokerId,
): { records: MetadataRecord[]; result: Outcome<void> } {
  const broker = view.image.brokers.get(brokerId)
  if (broker === undefined)
    return {
      records: [],
      result: failure(Errors.BROKER_ID_NOT_REGISTERED, `Broker ID ${brokerId} is not currently registered`),
    }
  const unset = (name: string): MetadataRecord => ({
    type: "ConfigRecord",
    value: { resourceType: resourceTypes.broker, resourceName: String(brokerId), name, value: null },
  })
  const records = [
    // The broker may return with its disks, so it remains an eligible leader.
    ...leaveIsrs(view, brokerId, keepsAll, false),
    ...(storedCordon(view.image, brokerId) === undefined ? [] : [unset(cordonSetting)]),
    ...(storedDemotion(view.image, brokerId) === undefined ? [] : [unset(demotedSetting)]),
    { type: "UnregisterBrokerRecord", value: { brokerId, brokerEpoch: broker.brokerEpoch } } as const,
  ]
  return { records, result: { ok: undefined } }
}

/**
 * Like `unregisterBroker`, and remembers the directories of the broker, and that of the voter with this id, as removed.
 * The broker need not be registered, because the node may be only a controller.
 */
export function retireBroker(
  view: ControllerView,
  brokerId: BrokerId,
  voterDirectory: Uuid | undefined,
): { records: MetadataRecord[]; result: Outcome<void> } {
  const broker = view.image.brokers.get(brokerId)
  if (broker?.fenced === false)
    return { records: [], result: failure(Errors.INVALID_REQUEST, `Broker ${brokerId} is running`) }
  // `recordedIn` also has the directories that have failed since the broker's start.
  const directories = [...(broker?.logDirs ?? []), ...(broker?.recordedIn ?? [])]
  if (voterDirectory !== undefined && !isReservedDirectory(voterDirectory)) directories.push(voterDirectory)
  const records = [...removalRecords(view.image, brokerId, directories), ...unregisterBroker(view, brokerId).records]
  return { records, result: { ok: undefined } }
}
