/**
 * Encodes the records of one caller's event streams of whole topics or partitions. Streams of the same kind share a
 * reader of the client, and those at the same position also the bytes.
 */
import { Buffer } from "node:buffer"
import type { TopicIds } from "../../../client/positions/topic-life.js"
import { heartbeatMsDefault, pieceBytesMax, positionEvent, reloadEvent } from "../../../client/follow/events.js"
import type { PositionReason } from "../../../client/follow/position-error.js"
import type { Jump } from "../../../client/positions/position.js"
import { Jumped, SharedReader, type SharingRules, TopicReplaced } from "../../../client/follow/shared-reader.js"
import { type Run, type Subscription, sizeOf } from "../../../client/follow/subscription.js"
import { problemOf } from "../../../client/http-problems.js"
import { BodyWriter } from "../../../core/http/body-bytes.js"
import { defect } from "../../../core/http/problem.js"
import type { StreamShare } from "../../../core/http/stream-memory.js"
import { streamOf } from "../../../core/http/streams.js"
import type { OutputForms } from "./payload.js"
import { type RecordText, writeRecord } from "./record-text.js"
import { isPartition, renewMark } from "./topic-mark.js"
import type { ReaderOptions, Services } from "../services.js"

/** Streams that stop reading at different times share no records, so each of them keeps few. */
const keptBytesMax = 512 << 10
const rules: SharingRules = { isStrict: false, leadMax: 1_000, keptBytesMax, gapIdleMs: 0 }
/** Streams share their waiting records, so each further stream raises the limit for all. */
const waitingBytesPerStream = 128 << 10
const waitingBytesMax = 4 << 20
/** A stream that is behind gets more than is read ahead, because the next stream may need other records. */
const gapBytesMin = 1 << 20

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

/** The last piece of a stream that has failed. */
export function errorText(error: unknown, asLines: boolean): string {
  const json = JSON.stringify((problemOf(error) ?? defect()).body)
  return asLines ? `{"error":${json}}\n` : `event: error\ndata: ${json}\n\n`
}

/** Where a stream begins. */
export interface StreamStart {
  readonly cursor: Cursor
  /** The topic that the cursor belongs to. Undefined: the one that has the name. */
  readonly ids?: TopicIds | undefined
  /** Why the stream does not continue where its reader has stopped. */
  readonly reload?: PositionReason | undefined
}

/** Confirms the connection. A page that gets only the first of the two events gets it again after a reconnection. */
function openingOf({ kind, position, reload }: Stream): string {
  if (kind.asLines) return reload === undefined ? "" : `${JSON.stringify({ reload: { reason: reload } })}\n`
  return (reload === undefined ? "" : reloadEvent(reload)) + positionEvent(position)
}

interface Feed {
  readonly reader: SharedReader
  streams: number
}

interface Reading extends Disposable {
  readonly feed: Feed
  readonly subscription: Subscription
}

/** The bytes of a run for the streams at one position. */
interface Chunk {
  readonly from: string
  readonly to: string
  readonly bytes: Buffer
}

interface Encoded {
  readonly texts: Promise<RecordText[]>
  /** That of the last stream. */
  chunk?: Chunk
}

interface Stream {
  readonly kind: StreamKind
  position: string
  /** The topic that the position belongs to. Undefined: the one that has the name. */
  ids: TopicIds | undefined
  /** See `StreamStart`. */
  reload: PositionReason | undefined
  /** Its id and the position in it, if the topic has replaced another one of this stream. */
  replaced?: { readonly topicId: TopicIds["topicId"]; readonly position: string }
  readonly share: StreamShare | undefined
  subscription?: Subscription
  isGone: boolean
}

/** Each caller has its own, so streams share only what was read with their own rights. */
export class StreamFeeds {
  /** By their kind, their partitions and the id of their topic. A new stream so reads an added partition at once. */
  readonly #feeds = new Map<string, Feed>()
  readonly #encoded = new WeakMap<Run, Encoded>()

  constructor(private readonly sources: Pick<Services, "reader" | "schemaRecords">) {}

  /** Returns the body of a response. `gone` is called once, when it has ended or the client has disconnected. */
  open(
    kind: StreamKind,
    { cursor, ids, reload }: StreamStart,
    gone: () => void,
    share?: StreamShare,
  ): ReadableStream<Uint8Array> {
    const stream: Stream = { kind, position: cursorText(cursor), ids, reload, share, isGone: false }
    return streamOf(
      this.#follow(stream),
      () => {
        stream.isGone = true
        stream.subscription?.close()
        gone()
      },
      share,
    )
  }

  async *#follow(stream: Stream): AsyncGenerator<Buffer> {
    const { asLines } = stream.kind
    for (;;) {
      const opening = openingOf(stream)
      if (opening !== "") yield Buffer.from(opening)
      if (stream.isGone) return
      try {
        using reading = this.#subscribe(stream)
        // A `yield*` would keep its last piece in memory until the next one.
        while (!stream.isGone) yield await this.#next(stream, reading)
        return
      } catch (error) {
        if (error instanceof TopicReplaced) beginAgain(stream, error.successor)
        else if (error instanceof Jumped) follow(stream, error.jump)
        else return yield Buffer.from(errorText(error, asLines))
      }
    }
  }

  #subscribe(stream: Stream): Reading {
    const feed = this.#feedFor(stream)
    const subscription: Subscription = feed.reader.subscribe({
      key: undefined,
      share: stream.share,
      from: offsetsOf(cursorOf(stream.position)),
      gapMax: Number.POSITIVE_INFINITY,
      bytesMax: () =>
        Math.max(
          subscription.state === "gap" ? gapBytesMin : 0,
          Math.min(waitingBytesMax, feed.streams * waitingBytesPerStream),
        ),
    })
    stream.subscription = subscription
    feed.streams++
    return {
      feed,
      subscription,
      [Symbol.dispose]() {
        stream.ids = feed.reader.life
        feed.streams--
        subscription.close()
      },
    }
  }

  /** Returns records or a heartbeat. Errors: those of the subscription, after the records before them. */
  async #next(stream: Stream, { feed, subscription }: Reading): Promise<Buffer> {
    if (subscription.first === undefined && subscription.state !== "over")
      await new Promise<void>((resolve) => subscription.whenReady(heartbeatMsDefault, resolve))
    if (subscription.first !== undefined) return this.#take(stream, subscription, feed.reader.life)
    if (subscription.failure !== undefined) throw subscription.failure.error
    return Buffer.from(stream.kind.asLines ? "\n" : ": alive\n\n")
  }

  #feedFor({ kind, position, ids }: Stream): Feed {
    const cursor = cursorOf(position)
    const partitions = [...cursor.keys()].filter(isPartition)
    const name = JSON.stringify([kind, partitions, ids?.topicId])
    const { topic, isolation } = kind
    const feed = this.#feeds.get(name) ?? {
      streams: 0,
      reader: new SharedReader({
        ...rules,
        topic,
        ids,
        partitions,
        start: offsetsOf(cursor),
        open: (read, role) =>
          this.sources.reader(topic, read, { isolation, isWhole: kind.isWhole && role === "live", role }),
        closed: () => this.#feeds.delete(name),
      }),
    }
    this.#feeds.set(name, feed)
    return feed
  }

  /** Returns the bytes of at least one waiting run, unless the stream is gone. */
  async #take(stream: Stream, subscription: Subscription, ids: TopicIds): Promise<Buffer> {
    const parts: Buffer[] = []
    for (let size = 0, run = subscription.first; run !== undefined && size < pieceBytesMax; run = subscription.first) {
      const encoded = this.#encoded.get(run) ?? { texts: this.#textsOf(run, stream.kind) }
      this.#encoded.set(run, encoded)
      const texts = await encoded.texts
      const isShared = parts.length === 0 && encoded.chunk?.from === stream.position
      const room = stream.share?.reserve(size + sizeOf(run), isShared)
      if (room !== undefined) await room
      if (stream.isGone) break
      if (encoded.chunk?.from !== stream.position) encoded.chunk = chunkOf(stream, texts, ids)
      parts.push(encoded.chunk.bytes)
      size += encoded.chunk.bytes.length
      stream.position = encoded.chunk.to
      subscription.shift()
    }
    return parts.length === 1 ? parts[0]! : Buffer.concat(parts)
  }

  async #textsOf(run: Run, kind: StreamKind): Promise<RecordText[]> {
    return this.sources.schemaRecords.outputTexts(run, kind)
  }
}

function offsetsOf(cursor: Cursor): number[] {
  const offsets: number[] = []
  for (const [partition, offset] of cursor) if (isPartition(partition)) offsets[partition] = offset
  return offsets
}

function chunkOf({ kind, position }: Stream, texts: readonly RecordText[], ids: TopicIds): Chunk {
  const cursor = cursorOf(position)
  renewMark(cursor, ids)
  const bytes = BodyWriter.bytesOf((body) => {
    for (const text of texts) {
      cursor.set(text.record.partition, Number(text.record.offset) + 1)
      if (!kind.asLines) body.ascii("id: ").ascii(cursorText(cursor)).ascii("\nevent: record\ndata: ")
      writeRecord(body, text)
      body.ascii(kind.asLines ? "\n" : "\n\n")
    }
  })
  return { from: position, to: cursorText(cursor), bytes }
}

/** Moves the stream past deleted records, or back to the end of a log that has lost some. */
function follow(stream: Stream, { partition, to, why }: Jump): void {
  const cursor = cursorOf(stream.position)
  const offset = cursor.get(partition) ?? 0
  const isAffected = why === "lost" ? to < offset : to > offset
  if (isAffected) stream.position = cursorText(cursor.set(partition, to))
  stream.reload = isAffected ? why : undefined
}

/**
 * Moves the stream to the start of a topic that was created again. A broker that is behind can describe the deleted
 * topic once more. Going back and forth then repeats no record.
 */
function beginAgain(stream: Stream, successor: TopicReplaced["successor"]): void {
  const { kind, position, ids, replaced } = stream
  const cursor = cursorOf(position)
  for (const partition of [...cursor.keys()].filter(isPartition))
    if (kind.isWhole && partition >= successor.partitions) cursor.delete(partition)
    else cursor.set(partition, 0)
  renewMark(cursor, successor)
  stream.position =
    replaced !== undefined && replaced.topicId === successor.topicId ? replaced.position : cursorText(cursor)
  stream.replaced = { topicId: ids?.topicId, position }
  stream.ids = successor
  stream.reload = "recreated"
}
