/**
 * Decides what a heartbeat changes: for example, a broker is fenced, unfenced or may stop.
 *
 * `broker-sessions.ts` decides when missing heartbeats end a session. Source: Kafka's BrokerHeartbeatManager,
 * ReplicationControlManager.processBrokerHeartbeat; KIP-631, 841, 858.
 */
import type { Offset } from "../../../core/base/ids.js"
import type { BrokerRegistration } from "../../metadata/image.js"
import type { MetadataRecord } from "../../metadata/records.js"
import { Errors, type ErrorCode } from "../../../core/protocol/errors.js"
import type { RequestOf } from "../../../core/protocol/message.js"
import type { brokerHeartbeat } from "../../../core/protocol/messages/broker-heartbeat.js"
import {
  beginControlledShutdown,
  cordonDirectories,
  directoriesOffline,
  fenceBroker,
  stepAside,
  unfenceBroker,
} from "./broker-changes.js"
import type { ControllerView } from "./controller-view.js"
import { remember } from "../../metadata/remembered-settings.js"
import { elrRecords } from "./configs.js"

export type HeartbeatRequest = RequestOf<typeof brokerHeartbeat>

export type BrokerState = "fenced" | "unfenced" | "controlled-shutdown" | "shutdown-now"

export interface HeartbeatContext {
  /**
   * The end of the records that moved leaderships away when the broker's controlled shutdown began. Undefined before
   * that.
   */
  readonly shutdownOffset: Offset | undefined
  /** The lowest metadata offset of all active brokers. Some brokers do not know later records yet. */
  readonly lowestActiveOffset: Offset
}

export interface HeartbeatResult {
  readonly state: BrokerState
  readonly isCaughtUp: boolean
}

/** Undefined: the epoch is that of the current registration. */
export function staleEpoch(
  view: ControllerView,
  brokerId: number,
  brokerEpoch: number,
): { errorCode: ErrorCode; errorMessage: string } | undefined {
  const broker = view.image.brokers.get(brokerId)
  if (broker !== undefined && broker.brokerEpoch === brokerEpoch) return undefined
  return {
    errorCode: Errors.STALE_BROKER_EPOCH,
    errorMessage:
      broker === undefined
        ? `No broker registration found for broker id ${brokerId}`
        : `Expected broker epoch ${broker.brokerEpoch}, but got broker epoch ${brokerEpoch}`,
  }
}

export const brokerState = ({ fenced, inControlledShutdown }: BrokerRegistration): BrokerState =>
  fenced ? "fenced" : inControlledShutdown ? "controlled-shutdown" : "unfenced"

/** The caller has checked the epoch. */
export function onHeartbeat(
  view: ControllerView,
  request: HeartbeatRequest,
  context: HeartbeatContext,
): { records: MetadataRecord[]; result: HeartbeatResult } {
  const { brokerId } = request
  const broker = view.image.brokers.get(brokerId)!
  // A broker's epoch is the offset of its registration.
  const isCaughtUp = request.currentMetadataOffset >= broker.brokerEpoch
  const current = brokerState(broker)
  const newlyOffline = directoriesOffline(view, brokerId, request.offlineLogDirs)
  const isLost = broker.logDirs.length > 0 && broker.logDirs.every((id) => request.offlineLogDirs.includes(id))
  const wishes = {
    wantFence: request.wantFence || isLost,
    wantShutDown: request.wantShutDown,
    // A broker must not get leaderships of replicas in a directory that has just failed.
    mayUnfence: isCaughtUp && newlyOffline.length === 0,
  }
  const state = nextState(current, wishes, view.index.leads(brokerId).size > 0, context)
  const result = { state, isCaughtUp }
  const remembered = remember(view.image, brokerId, request.givenSettings)
  // A broker that starts leads nothing before the cluster has its minimum. It is unfenced by its next heartbeat.
  if (remembered.length > 0 && !wishes.wantShutDown && !wishes.wantFence)
    return { records: [...remembered, ...elrRecords(view.image, remembered)], result: { state: current, isCaughtUp } }
  const cordons = request.cordonedLogDirs === null ? [] : cordonDirectories(view, brokerId, request.cordonedLogDirs)
  if (state === "unfenced" && state !== current)
    return { records: [...cordons, ...unfenceBroker(view, brokerId)], result }
  if (state === "controlled-shutdown" && state !== current)
    return { records: beginControlledShutdown(view, brokerId), result }
  if (state !== current) return { records: fenceBroker(view, brokerId), result }
  if (isLost) return { records: [], result }
  // Changes that depend on partitions of this decision wait for the next heartbeat, because the view does not contain
  // the new state yet.
  const records = stepAside(view, brokerId)
  if (records.length === 0) records.push(...newlyOffline)
  records.push(...cordons)
  return { records, result }
}

function nextState(
  current: BrokerState,
  { wantFence, wantShutDown, mayUnfence }: { wantFence: boolean; wantShutDown: boolean; mayUnfence: boolean },
  leads: boolean,
  { shutdownOffset, lowestActiveOffset }: HeartbeatContext,
): BrokerState {
  switch (current) {
    case "fenced":
      if (wantShutDown) return "shutdown-now"
      return wantFence || !mayUnfence ? "fenced" : "unfenced"
    case "unfenced":
      if (wantFence) return wantShutDown ? "shutdown-now" : "fenced"
      if (!wantShutDown) return "unfenced"
      return leads ? "controlled-shutdown" : "shutdown-now"
    default:
      // Other brokers must know the new leaders first. Until then they send requests to this broker.
      return !leads && shutdownOffset !== undefined && shutdownOffset <= lowestActiveOffset
        ? "shutdown-now"
        : "controlled-shutdown"
  }
}
