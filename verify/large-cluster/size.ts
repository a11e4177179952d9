/** The planned size of a cluster, and smaller clusters with the same load on each broker. */
export interface Size {
  readonly brokers: number
  readonly topics: number
  readonly clients: number
  readonly movedPartitions: number
  readonly newTopicPartitions: number
  /** The rolling restart ends after this number of brokers. */
  readonly restartedBrokers: number
}

export const plannedSize: Size = {
  brokers: 60,
  topics: 1000,
  clients: 5000,
  movedPartitions: 500,
  newTopicPartitions: 1000,
  restartedBrokers: 60,
}

/** Each rack has one controller. */
export const racks = 5
export const partitionsPerTopic = 10
export const topicsPerRequest = 50
export const replicationFactor = 3
export const minInsyncReplicas = 2
/** A move needs another broker in the same rack. */
export const brokersMin = 2 * racks
/** The simulated network has addresses for one subnet. */
export const brokersMax = 240

export function sizeOf(brokers: number, restartsMax = brokers): Size {
  const scaled = (count: number): number => Math.round((count * brokers) / plannedSize.brokers)
  return {
    brokers,
    topics: scaled(plannedSize.topics),
    clients: scaled(plannedSize.clients),
    movedPartitions: scaled(plannedSize.movedPartitions),
    newTopicPartitions: scaled(plannedSize.newTopicPartitions),
    restartedBrokers: Math.min(brokers, restartsMax),
  }
}
