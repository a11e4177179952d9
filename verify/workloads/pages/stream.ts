/** The reader of an event stream of the whole topic. It connects as the gateway's route does. */
import { Buffer } from "node:buffer"
import type { TopicEnd } from "../../../src/client/follow/topic-end.js"
import type { SeededRandom } from "../../../src/core/sim/random.js"
import { type Cursor, cursorOf, type StreamKind } from "../../../src/services/gateway/records/stream-feeds.js"
import { addMark, isOfEarlierTopic, isPartition } from "../../../src/services/gateway/records/topic-mark.js"
import type { OffsetsOf, Received, TopicHistory } from "../../checkers/followed-records.js"
import { topic } from "./options.js"
import { clientError, type PagesSite } from "./site.js"
import { type Visit, Visitor } from "./visitor.js"

const markOf = (position: string): number | undefined => [...cursorOf(position)].find(([key]) => !isPartition(key))?.[1]

function receivedOf(json: string): Received {
  const { key, valueText, partition, offset } = JSON.parse(json)
  return { id: Number.parseInt(valueText, 10), key, bytes: valueText.length, partition, offset }
}

export class Stream extends Visitor {
  #clusterId: TopicEnd["clusterId"]

  constructor(site: PagesSite, name: string, random: SeededRandom) {
    super(site, name, random, "streams")
  }

  offsetsIn({ topicId }: TopicHistory): OffsetsOf {
    return (position) => {
      const cursor = cursorOf(position)
      if (isOfEarlierTopic(cursor, { topicId, clusterId: this.#clusterId })) return undefined
      const offsets: number[] = []
      for (const [partition, offset] of cursor) if (isPartition(partition)) offsets[partition] = offset
      return Array.from(offsets, (offset) => offset ?? 0)
    }
  }

  protected async read(visit: Visit): Promise<void> {
    const { instance, signal, during } = visit
    const end = await during(instance.ends.of(topic)).catch((error: unknown) => this.failedWith(clientError(error)))
    if (end === undefined || signal.aborted) return
    this.#clusterId = end.clusterId
    if (this.site.phase === "writing" && this.random.chance(0.2)) this.trail = undefined
    const isolation = this.site.options.streamsReadAborted ? "read_uncommitted" : "read_committed"
    const kind: StreamKind = { topic, isWhole: true, isolation, value: "text", asLines: false }
    const reader = instance.feeds.open(kind, { cursor: this.#cursorAt(end), ids: end }, () => {}).getReader()
    signal.addEventListener("abort", () => void reader.cancel())
    while (!signal.aborted) {
      const piece = (await during(reader.read()))?.value
      if (piece === undefined) return
      for (const event of Buffer.from(piece.buffer, piece.byteOffset, piece.length).toString("latin1").split("\n\n"))
        this.#take(event)
      await this.linger(visit)
    }
  }

  #cursorAt(end: TopicEnd): Cursor {
    const last = this.trail && cursorOf(this.trail.steps.at(-1)!.position)
    const share = this.random.pick([0, 0.5, 1, 1])
    const cursor: Cursor = new Map()
    for (const [partition, offset] of end.offsets.entries())
      cursor.set(partition, last === undefined ? Math.floor(offset * share) : 0)
    if (last !== undefined && !isOfEarlierTopic(last, end))
      for (const [partition, offset] of last) if (isPartition(partition)) cursor.set(partition, offset)
    addMark(cursor, end)
    return cursor
  }

  #take(event: string): void {
    if (event.startsWith("event: error")) this.failedWith(event)
    const [head, position, name] = /^id: (.*)\nevent: (\w+)\ndata: /.exec(event) ?? []
    if (position === undefined) return
    const { trail, site } = this
    if (name === "record") trail!.steps.push({ record: receivedOf(event.slice(head!.length)), position })
    else if (trail !== undefined && markOf(trail.steps[0]!.position) === markOf(position))
      trail.steps.push({ position })
    else {
      // A stream that was reading misses nothing of the next topic, unless it has been there before.
      const isNext =
        trail !== undefined && this.trails.every(({ steps }) => markOf(steps[0]!.position) !== markOf(position))
      const beganMs = isNext ? 0 : site.world.nowMs
      this.begin({ key: undefined, readsAborted: site.options.streamsReadAborted, beganMs }, position)
    }
  }
}
