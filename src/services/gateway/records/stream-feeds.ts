/**
 * Reads and encodes the records of one caller's event streams, once for all streams that are at the same position.
 *
 * A feed is a consumer with its latest chunks of text. It reads when its fastest stream asks. A stream that has taken
 * all chunks moves to a feed that is reading at its position. A stream whose next chunk was dropped does the same, or
 * gets a new feed. Invariant: each chunk of a stream starts at the position at which its last one has ended.
 */
import { Buffer } from "node:buffer"
import type { TopicLife } from "../../../client/consumer/topic-lives.js"
import { problemOf } from "../../../client/http-problems.js"
import { BodyWriter } from "../../../core/http/body-bytes.js"
import { defect } from "../../../core/http/problem.js"
import { streamOf } from "../../../core/http/streams.js"
import type { OutputForms } from "./payload.js"
import { writeRecord } from "./record-text.js"
import { isPartition, renewMark, type TopicIds } from "./topic-mark.js"
import type { Reader, ReaderOptions, Services } from "../services.js"

/** Time between comments that keep an event stream open. Proxies end a response after 30 to 60 silent seconds. */
export const heartbeatIntervalMs = 15_000
const chunkRecordsMax = 500
/** A feed keeps this much for each further stream, which is less than a consumer of that stream would read ahead. */
const keptBytesPerStream = 128 << 10
const keptBytesMax = 4 << 20
const chunkOverheadBytes = 400
/** A stream that is behind takes several chunks at a time, up to this size. */
const takenBytesMax = 64 << 10

/** The next offset of each partition, and a `topic-mark`. Each event contains it: the client may continue there. */
export type Cursor = Map<number, number>

function cursorText(cursor: Cursor): string {
  let text = ""
  for (const [partition, offset] of cursor) text += `${text === "" ? "" : ","}${partition}:${offset}`
  return text
}

export const cursorOf = (text: string): Cursor =>
  new Map(text.split(",").map((place) => place.split(":").map(Number) as [number, number]))

/** Everything except the position that decides the bytes of a stream. */
export interface StreamKind extends ReaderOptions, OutputForms {
  readonly topic: string
  readonly asLines: boolean
}

interface Chunk {
  readonly bytes: Buffer
  /** The position after it. Undefined: it has an error, which ends the stream. */
  readonly position: string | undefined
  /** The topic that the position belongs to. */
  readonly life: TopicLife
}

/** Its name is not `open`, because EventSource has an event of that name. */
const positionEvent = (position: string): string => `id: ${position}\nevent: position\ndata: {}\n\n`

const sizeOf = ({ bytes, position = "" }: Chunk): number => bytes.length + position.length + chunkOverheadBytes

type Sources = Pick<Services, "reader" | "schemaRecords">

class Feed {
  streams = 0
  /** The number of the oldest chunk that is kept. */
  first = 0
  /** Resolves when the next chunk is added. Undefined: no stream has asked for it. */
  reading: Promise<void> | undefined
  /** The topic that the cursor belongs to. */
  life: TopicLife
  readonly #chunks: Chunk[] = []
  #keptBytes = 0
  readonly #reader: Reader
  readonly #closing = new AbortController()

  constructor(
    private readonly sources: Sources,
    private readonly kind: StreamKind,
    private readonly cursor: Cursor,
    life: TopicIds | undefined,
  ) {
    const partitions = [...cursor.keys()].filter(isPartition)
    this.#reader = sources.reader(kind.topic, partitions, kind)
    const { consumer } = this.#reader
    if (life !== undefined) consumer.lives.continues(kind.topic, life)
    this.life = consumer.lives.of(kind.topic)
    for (const partition of partitions) consumer.seek(kind.topic, partition, BigInt(cursor.get(partition)!))
  }

  /** The number of the next chunk. */
  get end(): number {
    return this.first + this.#chunks.length
  }

  /** At least one chunk, starting with that of this number. */
  chunksFrom(number: number): Chunk[] {
    const start = number - this.first
    let end = start + 1
    for (let bytes = this.#chunks[start]!.bytes.length; end < this.#chunks.length; end++) {
      bytes += this.#chunks[end]!.bytes.length
      if (bytes > takenBytesMax) break
    }
    return this.#chunks.slice(start, end)
  }

  /** Starts to read the next chunk. `added` is called in the step that changes `end`. */
  read(added: () => void): void {
    this.reading = this.#nextChunk().then((chunk) => {
      const bytesMax = Math.min(keptBytesMax, Math.max(0, this.streams - 1) * keptBytesPerStream)
      for (; this.#keptBytes > bytesMax; this.first++) this.#keptBytes -= sizeOf(this.#chunks.shift()!)
      this.#chunks.push(chunk)
      this.#keptBytes += sizeOf(chunk)
      this.reading = undefined
      added()
    })
  }

  async #nextChunk(): Promise<Chunk> {
    const { cursor, kind } = this
    try {
      const { signal } = this.#closing
      const records = await this.#reader.consumer.poll({ max: chunkRecordsMax, timeoutMs: heartbeatIntervalMs, signal })
      const isNewTopic = this.life.isOver
      if (isNewTopic) this.#beginAgain()
      renewMark(cursor, this.life)
      const texts = await this.sources.schemaRecords.outputTexts(records, kind)
      const bytes = BodyWriter.bytesOf((body) => {
        if (isNewTopic && !kind.asLines) body.ascii(positionEvent(cursorText(cursor)))
        for (const text of texts) {
          cursor.set(text.record.partition, Number(text.record.offset) + 1)
          if (!kind.asLines) body.ascii("id: ").ascii(cursorText(cursor)).ascii("\nevent: record\ndata: ")
          writeRecord(body, text)
          body.ascii(kind.asLines ? "\n" : "\n\n")
        }
        if (texts.length === 0) body.ascii(kind.asLines ? "\n" : ": alive\n\n")
      })
      return { bytes, position: cursorText(cursor), life: this.life }
    } catch (error) {
      const json = JSON.stringify((problemOf(error) ?? defect()).body)
      const text = kind.asLines ? `{"error":${json}}\n` : `event: error\ndata: ${json}\n\n`
      return { bytes: Buffer.from(text), position: undefined, life: this.life }
    }
  }

  /** Moves the cursor to the start of a topic that was created again, where the consumer has continued. */
  #beginAgain(): void {
    const { cursor, kind } = this
    const { consumer } = this.#reader
    this.life = consumer.lives.of(kind.topic)
    for (const partition of [...cursor.keys()].filter(isPartition))
      if (consumer.reads(kind.topic, partition)) cursor.set(partition, 0)
      else cursor.delete(partition)
  }

  /** The feed closes when its last stream leaves. */
  leave(): void {
    if (--this.streams > 0) return
    this.#closing.abort()
    void this.#reader.close()
  }
}

interface Stream {
  readonly kind: StreamKind
  readonly kindText: string
  position: string
  /** The topic that the position belongs to. Undefined: it is known after the first chunk. */
  life: TopicIds | undefined
  feed: Feed | undefined
  /** The number of its next chunk in the feed. */
  next: number
  isGone: boolean
}

/** Each caller has its own, so streams share only what was read with their own rights. */
export class StreamFeeds {
  /** The feeds that are reading, by their kind and position. */
  readonly #reading = new Map<string, Feed>()

  constructor(private readonly sources: Sources) {}

  /** Returns the body of a response. `gone` is called once, when it has ended or the client has disconnected. */
  open(kind: StreamKind, cursor: Cursor, gone: () => void, life?: TopicIds): ReadableStream<Uint8Array> {
    const position = cursorText(cursor)
    const stream: Stream = {
      kind,
      kindText: JSON.stringify(kind),
      position,
      life,
      feed: undefined,
      next: 0,
      isGone: false,
    }
    return streamOf(this.#follow(stream), () => {
      stream.isGone = true
      stream.feed?.leave()
      gone()
    })
  }

  async *#follow(stream: Stream): AsyncGenerator<Buffer> {
    // The first event confirms the connection.
    if (!stream.kind.asLines) yield Buffer.from(positionEvent(stream.position))
    while (!stream.isGone) {
      const { feed, next } = stream
      if (feed === undefined || next < feed.first || next === feed.end) {
        await this.#readingFeedFor(stream).reading
        continue
      }
      const chunks = feed.chunksFrom(next)
      const { bytes, position, life } = chunks.at(-1)!
      yield chunks.length === 1 ? bytes : Buffer.concat(chunks.map((each) => each.bytes))
      if (position === undefined) return
      stream.position = position
      stream.life = life
      stream.next += chunks.length
    }
  }

  /** Puts the stream into a feed that is reading at its position. Of two such feeds, it takes the larger one. */
  #readingFeedFor(stream: Stream): Feed {
    const key = stream.kindText + stream.position
    const own = stream.next === stream.feed?.end ? stream.feed : undefined
    const other = this.#reading.get(key)
    const isSameTopic = stream.life === undefined || stream.life.topicId === other?.life.topicId
    const feed =
      other !== undefined && isSameTopic && other.streams >= (own?.streams ?? 1)
        ? other
        : (own ?? new Feed(this.sources, stream.kind, cursorOf(stream.position), stream.life))
    feed.streams++
    stream.feed?.leave()
    stream.feed = feed
    stream.next = feed.end
    if (feed.reading === undefined) {
      this.#reading.set(key, feed)
      feed.read(() => {
        if (this.#reading.get(key) === feed) this.#reading.delete(key)
      })
    }
    return feed
  }
}
