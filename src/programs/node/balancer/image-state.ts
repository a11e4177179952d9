/** Converts a broker's metadata to the state that the planner reads. This needs no request. */
import { machineOf } from "../../../broker/metadata/machines.js"
import type { BrokerRegistration, MetadataImage } from "../../../broker/metadata/image.js"
import type { ClusterState, PartitionState } from "../../../client/admin/cluster-state.js"

export const isRunning = ({ fenced, inControlledShutdown }: BrokerRegistration): boolean =>
  !fenced && !inControlledShutdown

/** The running broker with the lowest id. */
export const brokerInCharge = ({ brokers }: MetadataImage): number =>
  Math.min(...[...brokers.values()].filter(isRunning).map(({ brokerId }) => brokerId))

/** A broker that is stopping counts as fenced. The planner reads neither addresses, minimums nor the quorum. */
export function stateOf(image: MetadataImage): ClusterState {
  const brokers = [...image.brokers.values()].map((each) => ({
    id: each.brokerId,
    host: "",
    port: 0,
    rack: each.rack,
    machine: machineOf(each),
    fenced: !isRunning(each),
  }))
  const topics = [...image.topics.values()].sort((a, b) => (a.name < b.name ? -1 : 1))
  const partitions = topics.flatMap(({ name, partitions }) =>
    partitions.map(
      ({ leader, replicas, isr, elr, addingReplicas, removingReplicas }, partition): PartitionState => ({
        topic: name,
        partition,
        leader,
        replicas,
        isr,
        complete: elr.length === 0 ? isr : [...isr, ...elr],
        minIsr: 1,
        wantedMinIsr: 1,
        adding: addingReplicas,
        removing: removingReplicas,
      }),
    ),
  )
  return { clusterId: null, brokers, partitions, quorum: "it was not read" }
}
