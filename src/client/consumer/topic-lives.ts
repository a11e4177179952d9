/**
 * Tells a topic that one reader has begun to read from a later topic with the same name.
 *
 * Another topic id in the same cluster is a new topic. In another cluster it is a copy, such as that of a mirror, and
 * the offsets stay valid. Invariant: the first id of a topic comes from metadata that is newer than its first use here.
 */
import { zeroUuid } from "../../core/base/ids.js"
import type { Cluster, TopicView } from "../cluster/cluster.js"
import { type TopicIds, type TopicLife, unknownLife } from "../positions/topic-life.js"

export class TopicLives {
  readonly #lives = new Map<string, TopicLife>()

  constructor(
    private readonly cluster: Cluster,
    /** Called when the life of a topic is over. `of` returns its successor. */
    private readonly replaced: (topic: string) => void,
    /** Called when a topic continues with another id in another cluster. */
    private readonly moved: (topic: string) => void,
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
      if (!hasId || life.clusterId !== clusterId) {
        Object.assign(life, { topicId, clusterId })
        if (isOther) this.moved(topic)
      } else if (isOther) {
        life.isOver = true
        this.#lives.set(topic, { topicId, clusterId, isSuccessor: true, isOver: false })
        this.replaced(topic)
      }
    }
  }

  end(): void {
    this.cluster.watchers.delete(this.#look)
  }
}
