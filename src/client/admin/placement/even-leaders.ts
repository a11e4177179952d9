/** Evens the preferred leaders: first in each topic, then in total. A new order of replicas copies nothing. */
import { evenByChains } from "./chains.js"
import type { Broker, Partition, Topic } from "./layout.js"

type Led = Map<Broker, Set<Partition>>

const countIn = (led: Led, broker: Broker): number => led.get(broker)?.size ?? 0

/** Changes only partitions for which `mayChange` is true. Stopped brokers keep their positions. */
export function evenLeaders(
  brokers: readonly Broker[],
  topics: readonly Topic[],
  mayChange: (partition: Partition) => boolean,
): void {
  const running = brokers.filter(({ isRunning }) => isRunning)
  const inTotal: Led = new Map()
  const inTopic = new Map(topics.map((topic): [Topic, Led] => [topic, new Map()]))
  const enter = (partition: Partition, leader: Broker) => {
    for (const led of [inTotal, inTopic.get(partition.topic)!])
      led.set(leader, (led.get(leader) ?? new Set()).add(partition))
  }
  for (const topic of topics) for (const partition of topic) enter(partition, partition.replicas[0]!)

  const even = (led: Led, isAllowed: (partition: Partition, from: Broker, to: Broker) => boolean) =>
    evenByChains(running, {
      countOf: (broker) => countIn(led, broker),
      *offersOf(from) {
        for (const partition of led.get(from) ?? [])
          if (mayChange(partition))
            for (const to of partition.replicas)
              if (to.isRunning && isAllowed(partition, from, to)) yield [partition, to]
      },
      handOver(partition, from, to) {
        for (const each of [inTotal, inTopic.get(partition.topic)!]) each.get(from)!.delete(partition)
        enter(partition, to)
        partition.replicas = [to, ...partition.replicas.filter((each) => each !== to)]
      },
    })
  const keepsTopicEven = ({ topic }: Partition, from: Broker, to: Broker) =>
    countIn(inTopic.get(topic)!, from) > countIn(inTopic.get(topic)!, to)
  do for (const [topic, led] of inTopic) if (topic.length > 1) even(led, () => true)
  while (even(inTotal, keepsTopicEven))
}
