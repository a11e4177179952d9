/** A page that follows one key. After a PositionError it takes a new position, as if it loaded its state again. */
import type { ConsumerRecord } from "../../../src/client/record.js"
import { maxGapDefault } from "../../../src/client/follow/options.js"
import { PositionError } from "../../../src/client/follow/position-error.js"
import { PositionTexts } from "../../../src/client/follow/position-text.js"
import type { SeededRandom } from "../../../src/core/sim/random.js"
import type { OffsetsOf, Received, TopicHistory } from "../../checkers/followed-records.js"
import { topic } from "./options.js"
import { clientError, type PagesSite } from "./site.js"
import { type Visit, Visitor } from "./visitor.js"
import { keyOf } from "./writers.js"

const receivedOf = ({ key, value, partition, offset }: ConsumerRecord): Received => ({
  ...{ id: Number.parseInt(value!.toString("latin1", 0, 10), 10), key: `${key}`, bytes: value!.length },
  ...{ partition, offset: Number(offset) },
})

export class Page extends Visitor {
  readonly #key: string
  readonly #maxGap: number
  readonly #heartbeatMs: number

  constructor(site: PagesSite, name: string, random: SeededRandom) {
    super(site, name, random, "pages")
    this.#key = keyOf(random.chance(0.3) ? 0 : random.int(site.options.keys))
    this.#maxGap = (random.chance(0.5) ? site.options.maxGap : undefined) ?? maxGapDefault
    this.#heartbeatMs = random.magnitude(200, 15_000)
  }

  offsetsIn({ topicId }: TopicHistory): OffsetsOf {
    const texts = new PositionTexts(topic, topicId, this.#key)
    return (position) => {
      try {
        return texts.offsetsOf(position)
      } catch (error) {
        if (error instanceof PositionError && error.reason === "recreated") return undefined
        throw error
      }
    }
  }

  protected async read(visit: Visit): Promise<void> {
    try {
      await this.#follow(visit)
    } catch (error) {
      if (!(error instanceof PositionError)) return this.failedWith(clientError(error))
      this.trail!.failure = { reason: error.reason, atMs: this.site.world.nowMs, maxGap: this.#maxGap }
      this.trail = undefined
      this.site.count(`reloads ${error.reason}`)
    }
  }

  async #follow(visit: Visit): Promise<void> {
    const { instance, signal, during } = visit
    const key = this.#key
    if (this.trail === undefined) {
      const position = await during(instance.client.position({ topic, key }))
      if (position === undefined) return
      this.begin({ key, readsAborted: false, beganMs: this.site.world.nowMs }, position)
    }
    const { steps } = this.trail!
    const follower = instance.client.follow({ topic, key, from: steps.at(-1)!.position, maxGap: this.#maxGap, signal })
    const note = (record?: ConsumerRecord): void => {
      const { position } = follower
      if (position !== undefined && (record !== undefined || position !== steps.at(-1)!.position))
        steps.push({ record: record && receivedOf(record), position })
    }
    for (;;) {
      const record = await during(follower.next(this.#heartbeatMs).then(({ value }) => value)).catch(
        (error: unknown) => {
          note()
          throw error
        },
      )
      // A record that was taken at this moment has not reached the page.
      if (signal.aborted) return
      note(record)
      await this.linger(visit)
      if (signal.aborted) return
      if (this.random.chance(0.3)) note()
    }
  }
}
