/** Notices the changes of brokers, the controller and topics in a sequence of samples. */
import { isOttlaTopic } from "../internal-topics.js"
import type { Change } from "../shared/load.js"
import type { Sample, TopicList } from "./sample.js"

export class Changes {
  /** The last known incarnation of each running broker. */
  #brokers: ReadonlyMap<number, string | undefined> | undefined
  #topics: TopicList | undefined
  #controllerId = -1

  /** The first sample has no changes. */
  next({ brokers, topics, controllerId }: Sample): Change[] {
    const changes: Change[] = []
    const known = this.#brokers
    for (const broker of known?.keys() ?? []) if (!brokers.has(broker)) changes.push({ kind: "broker-gone", broker })
    for (const [broker, sample] of brokers) {
      const before = known?.get(broker)
      if (known?.has(broker) === false) changes.push({ kind: "broker-joined", broker })
      else if (before && sample && before !== sample.incarnationId) changes.push({ kind: "broker-restarted", broker })
    }
    this.#brokers = new Map([...brokers].map(([id, sample]) => [id, sample?.incarnationId ?? known?.get(id)]))
    if (controllerId >= 0) {
      if (this.#controllerId >= 0 && this.#controllerId !== controllerId)
        changes.push({ kind: "controller", broker: controllerId })
      this.#controllerId = controllerId
    }
    if (topics !== undefined && this.#topics !== undefined) {
      for (const topic of onlyIn(this.#topics, topics)) changes.push({ kind: "topic-deleted", topic })
      for (const topic of onlyIn(topics, this.#topics)) changes.push({ kind: "topic-created", topic })
    }
    this.#topics = topics ?? this.#topics
    return changes
  }
}

const onlyIn = (these: TopicList, others: TopicList): string[] =>
  [...these].flatMap(([name, { topicId, isInternal }]) =>
    isInternal || isOttlaTopic(name) || others.get(name)?.topicId === topicId ? [] : [name],
  )
