/** What the followers of one client share: a reader for each topic, and the searches for the ends of topics. */
import type { Env } from "../../core/env/env.js"
import type { StreamShare } from "../../core/http/stream-memory.js"
import { unlessAborted } from "../abort.js"
import type { Consumer } from "../consumer/consumer.js"
import type { ClientCore } from "../core.js"
import { encodedKey, type FollowedKey, type PositionConfig } from "./options.js"
import type { Offsets } from "./offsets.js"
import { RecentPieces } from "./pieces.js"
import { PositionTexts } from "./position-text.js"
import { type ReaderRole, SharedReader, type SharingRules } from "./shared-reader.js"
import type { Subscription } from "./subscription.js"
import { type TopicEnd, TopicEnds } from "./topic-end.js"

/** The size of the records that may wait for a follower. Further ones are read again when it has taken these. */
export const followerBytesMax = 256 << 10

const rules: SharingRules = {
  isStrict: true,
  leadMax: 100_000,
  keptBytesMax: Number.POSITIVE_INFINITY,
  gapIdleMs: 5_000,
}
const bytesMax = (): number => followerBytesMax

/** A key and the present end of its topic. */
export interface Located {
  readonly topic: string
  /** Its bytes as latin1. */
  readonly key: string
  readonly end: TopicEnd
  readonly texts: PositionTexts
}

export class Followers {
  readonly open: Set<{ end(): void }> = new Set()
  isClosed = false
  readonly ends: TopicEnds
  readonly pieces = new RecentPieces()
  /** By the name and the id of their topic. */
  readonly #readers = new Map<string, SharedReader>()

  constructor(
    readonly env: Env,
    client: ClientCore,
    private readonly consumerOf: (topic: string, partitions: readonly number[], role: ReaderRole) => Consumer,
  ) {
    this.ends = new TopicEnds(env, client)
  }

  /** Errors: CodecError, and those of a consumer. */
  async locate(followed: FollowedKey): Promise<Located> {
    const topic = followed.name
    const key = await encodedKey(followed)
    const end = await this.ends.of(topic)
    return { topic, key, end, texts: new PositionTexts(topic, end.topicId, key) }
  }

  position(followed: FollowedKey, options: Pick<PositionConfig, "signal">): Promise<string> {
    return unlessAborted(options, async () => {
      const { texts, end } = await this.locate(followed)
      return texts.textOf(end.offsets)
    })
  }

  subscribe({ topic, key, end }: Located, from: Offsets, gapMax: number, share?: StreamShare): Subscription {
    const name = `${topic}/${end.topicId}`
    const reader =
      this.#readers.get(name) ??
      new SharedReader({
        ...rules,
        topic,
        ids: end,
        partitions: [...end.offsets.keys()],
        start: end.offsets,
        open: (partitions, role) => {
          const consumer = this.consumerOf(topic, partitions, role)
          return { consumer, close: () => consumer.close() }
        },
        closed: () => this.#readers.delete(name),
      })
    this.#readers.set(name, reader)
    return reader.subscribe({ key, from, gapMax, bytesMax, share })
  }

  /** Ends the present followers and all later ones, so that their pages go to another instance. */
  close(): void {
    this.isClosed = true
    for (const follower of this.open) follower.end()
  }
}
