/**
 * Remembers which brokers have lost leaderships through a fault of their running process, and says when they get them
 * back. A broker that has restarted waits for the periodic election, as in Kafka.
 *
 * This state is in no log. A new controller does not know why a broker lacks leaderships, so it returns them to each.
 */
import type { BrokerEpoch, BrokerId } from "../../../core/base/ids.js"
import type { BrokerRegistration, PartitionImage } from "../../metadata/image.js"
import type { MetadataRecord } from "../../metadata/records.js"
import type { ControllerView } from "./controller-view.js"
import { balanceLeaders } from "./elections.js"
import { probationMs } from "./slow-brokers.js"

/** Whether the partition prefers this broker and has another leader. A replica that a move adds has never led. */
export const isLackedBy = ({ replicas, leader, addingReplicas }: PartitionImage, brokerId: BrokerId): boolean =>
  replicas[0] === brokerId && leader !== brokerId && !addingReplicas.includes(brokerId)

export class ReturningLeaders {
  readonly #owed = new Map<BrokerId, { readonly brokerEpoch: BrokerEpoch; readonly dueMs: number }>()

  /** This controller has just become active. */
  begin(view: ControllerView, nowMs: number): void {
    const preferred = new Set(Array.from(view.index.notPreferred, (place) => view.partition(place).replicas[0]))
    for (const broker of view.image.brokers.values()) if (preferred.has(broker.brokerId)) this.faulty(broker, nowMs)
  }

  /** The broker has a fault now. Its leaderships return when it has had none for as long as a first probation. */
  faulty({ brokerId, brokerEpoch }: BrokerRegistration, nowMs: number): void {
    this.#owed.set(brokerId, { brokerEpoch, dueMs: nowMs + probationMs })
  }

  /** The broker is on probation or demoted. Its leaderships return as soon as that ends. */
  waits({ brokerId, brokerEpoch }: BrokerRegistration): void {
    if (this.#owed.get(brokerId)?.brokerEpoch !== brokerEpoch) this.#owed.set(brokerId, { brokerEpoch, dueMs: 0 })
  }

  /** Whether this process of the broker has had a fault, and may still lack leaderships. */
  has({ brokerId, brokerEpoch }: BrokerRegistration): boolean {
    return this.#owed.get(brokerId)?.brokerEpoch === brokerEpoch
  }

  /** Returns the elections of the broker in the partitions that prefer it, and in which it is in sync by now. */
  elect(view: ControllerView, broker: BrokerRegistration, nowMs: number): MetadataRecord[] {
    const { brokerId } = broker
    if (!this.has(broker) || nowMs < this.#owed.get(brokerId)!.dueMs || view.isDemoted(brokerId)) return []
    const lacking = [...view.index.notPreferred].filter((place) => isLackedBy(view.partition(place), brokerId))
    if (lacking.length === 0) this.#owed.delete(brokerId)
    const inSync = lacking.filter((place) => view.partition(place).isr.includes(brokerId))
    return balanceLeaders(view, inSync).records
  }
}
