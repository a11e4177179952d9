/**
 * Tells a topic that one reader has begun to read from a later topic with the same name.
 *
 * Another topic id in the same cluster is a new topic. In another cluster it can be a copy, in which the offsets
 * stay valid. Invariant: the first id of a topic comes from metadata that is newer than its first use here.
 */
import { zeroUuid } from "../../core/base/ids.js"
import { inBackground } from "../background.js"
import type { Cluster, TopicView } from "../cluster/cluster.js"
import { ClientError } from "../errors.js"
import { type TopicIds, type TopicLife, unknownLife } from "../positions/topic-life.js"

export interface LifeEvents {
  /** The life of a topic is over. `of` returns its successor. */
  replaced(topic: string): void
  /** Whether the topic of another cluster has the records of this life. After an error it is asked again. */
  isCopy(life: TopicLife): Promise<boolean>
  /** A topic continues with another id in another cluster. */
  moved(topic: string): void
}

export class TopicLives {
  readonly #lives = new Map<string, TopicLife>()

  constructor(
    private readonly cluster: Cluster,
    private readonly events: LifeEvents,
  ) {
    cluster.watchers.add(this.#look)
  }

  /** The present life of a topic. */
  of(topic: string): TopicLife {
    const known = this.#lives.get(topic)
    if (known !== undefined) return known
    const life = unknownLife()
    this.#lives.set(topic, life)
    // The client may remember a topic that was deleted before this reader began.
    if (this.cluster.topic(topic) !== undefined) this.cluster.refreshAtOnce()
    return life
  }

  /** The reader continues at offsets that another reader has reached in this life. Call it before it reads. */
  continues(topic: string, { topicId, clusterId }: TopicIds): void {
    Object.assign(this.of(topic), { topicId, clusterId })
  }

  readonly #look = (views: ReadonlyMap<string, TopicView>): void => {
    for (const [topic, life] of this.#lives) {
      const view = views.get(topic)
      if (view === undefined || view.partitions.length === 0) continue
      const { topicId, clusterId } = view
      const hasId = life.topicId !== undefined && life.topicId !== zeroUuid
      const isOther = hasId && topicId !== life.topicId && topicId !== zeroUuid
      if (life.isInDoubt) continue
      if (!hasId || (!isOther && life.clusterId !== clusterId)) Object.assign(life, { topicId, clusterId })
      else if (isOther && life.clusterId === clusterId) this.#replace(topic, life, view)
      else if (isOther) inBackground(this.cluster.env, "comparing a topic", this.#compare(topic, life, view))
    }
  }

  #replace(topic: string, life: TopicLife, { topicId, clusterId }: Partial<TopicIds>): void {
    life.isOver = true
    this.#lives.set(topic, { topicId, clusterId, isSuccessor: true, isOver: false })
    this.events.replaced(topic)
  }

  async #compare(topic: string, life: TopicLife, { topicId, clusterId }: TopicView): Promise<void> {
    life.isInDoubt = true
    const isCopy = await this.events.isCopy(life).catch((error: unknown) => {
      if (!(error instanceof ClientError)) throw error
    })
    life.isInDoubt = false
    if (!this.cluster.watchers.has(this.#look)) return
    // The next metadata decides again, also if the topic has changed once more meanwhile.
    if (isCopy === undefined || this.cluster.topic(topic)?.topicId !== topicId) return this.cluster.refresh()
    if (!isCopy) return this.#replace(topic, life, { topicId, clusterId })
    Object.assign(life, { topicId, clusterId })
    this.events.moved(topic)
  }

  end(): void {
    this.cluster.watchers.delete(this.#look)
  }
}
