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
import { probationMs, probationMsMax, relapseWithinMs } from "./slow-brokers.js"

/** Whether the partition prefers this broker and has another leader. A replica that a move adds has never led. */
export const isLackedBy = ({ replicas, leader, addingReplicas }: PartitionImage, brokerId: BrokerId): boolean =>
  replicas[0] === brokerId && leader !== brokerId && !addingReplicas.includes(brokerId)

export class ReturningLeaders {
  readonly #owed = new Map<
    BrokerId,
    { readonly brokerEpoch: BrokerEpoch; readonly waitMs: number; readonly dueMs: number }
  >()
  /** The last return of leaderships to each broker, and how long it waits for the next one. */
  readonly #returns = new Map<
    BrokerId,
    { readonly brokerEpoch: BrokerEpoch; readonly atMs: number; readonly nextWaitMs: number }
  >()

  /** This controller has just become active. */
  begin(view: ControllerView, nowMs: number): void {
    const preferred = new Set(Array.from(view.index.notPreferred, (place) => view.partition(place).replicas[0]))
    for (const broker of view.image.brokers.values()) if (preferred.has(broker.brokerId)) this.faulty(broker, nowMs)
  }

  /** The broker has a fault now. Its leaderships return when it has had none for some time. */
  faulty(broker: BrokerRegistration, nowMs: number): void {
    const waitMs = this.#waitMs(broker, nowMs)
    this.#owed.set(broker.brokerId, { brokerEpoch: broker.brokerEpoch, waitMs, dueMs: nowMs + waitMs })
  }

  /** It doubles like a probation, because each return to a node that pauses again and again would stop the writes. */
  #waitMs({ brokerId, brokerEpoch }: BrokerRegistration, nowMs: number): number {
    const last = this.#returns.get(brokerId)
    return last?.brokerEpoch === brokerEpoch && nowMs - last.atMs < relapseWithinMs ? last.nextWaitMs : probationMs
  }

  /** The broker is on probation or demoted. Its leaderships return as soon as that ends. */
  waits({ brokerId, brokerEpoch }: BrokerRegistration): void {
    if (this.#owed.get(brokerId)?.brokerEpoch !== brokerEpoch)
      this.#owed.set(brokerId, { brokerEpoch, waitMs: 0, dueMs: 0 })
  }

  /** Whether this process of the broker has had a fault, and may still lack leaderships. */
  has({ brokerId, brokerEpoch }: BrokerRegistration): boolean {
    return this.#owed.get(brokerId)?.brokerEpoch === brokerEpoch
  }

  /** Returns the elections of the broker in the partitions that prefer it, and in which it is in sync by now. */
  elect(view: ControllerView, broker: BrokerRegistration, nowMs: number): MetadataRecord[] {
    const { brokerId, brokerEpoch } = broker
    if (!this.has(broker) || nowMs < this.#owed.get(brokerId)!.dueMs || view.isDemoted(brokerId)) return []
    const lacking = [...view.index.notPreferred].filter((place) => isLackedBy(view.partition(place), brokerId))
    const { waitMs } = this.#owed.get(brokerId)!
    if (lacking.length === 0) this.#owed.delete(brokerId)
    const inSync = lacking.filter((place) => view.partition(place).isr.includes(brokerId))
    const { records } = balanceLeaders(view, inSync)
    if (records.length > 0 && waitMs > 0)
      this.#returns.set(brokerId, { brokerEpoch, atMs: nowMs, nextWaitMs: Math.min(2 * waitMs, probationMsMax) })
    return records
  }
}
