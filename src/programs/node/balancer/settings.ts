/** Reads the settings of the balancer. */
import type { ConfigView } from "../../../broker/requests/config-view.js"

export interface BalancerSettings {
  /** False: it only makes missing copies. */
  readonly evensLoad: boolean
  /** `default.replication.factor`, if it is set. */
  readonly replicas: number | undefined
  /** A broker that has been absent for this time counts as lost. */
  readonly absenceMs: number
  /** Moves begin only if the cluster has been calm for this time. */
  readonly delayMs: number
  readonly bytesPerSecond: number
  /** The files of a removed replica stay on the disk for this time. */
  readonly removalMs: number
}

/** Undefined: the balancer is off. */
export function balancerSettings(configs: ConfigView): BalancerSettings | undefined {
  const choice = configs.brokerText("ottla.balancer.enable")?.trim().toLowerCase()
  if (choice === "false") return undefined
  return {
    evensLoad: choice === "true",
    replicas: configs.givenNumber("default.replication.factor"),
    absenceMs: configs.brokerNumber("ottla.balancer.broker.absence.ms"),
    delayMs: configs.brokerNumber("ottla.balancer.delay.ms"),
    bytesPerSecond: configs.brokerNumber("ottla.balancer.throttle.bytes.per.second"),
    removalMs: configs.brokerNumber("log.segment.delete.delay.ms"),
  }
}
