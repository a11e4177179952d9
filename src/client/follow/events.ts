/** Converts the records of a follower to the text of an event stream. */
import { Buffer } from "node:buffer"
import type { StreamShare } from "../../core/http/stream-memory.js"
import { streamOf } from "../../core/http/streams.js"
import type { ConsumerRecord } from "../record.js"
import { ConfigError } from "../errors.js"
import type { Follower } from "./follower.js"
import type { Offsets } from "./offsets.js"
import { Piece } from "./pieces.js"
import type { PositionReason } from "./position-error.js"
import { sizeOf } from "./subscription.js"

/** Time after which a quiet event stream gets a sign of life. Proxies end a response after 30 to 60 silent seconds. */
export const heartbeatMsDefault = 15_000
/** A browser sends the id back in a header, and nginx accepts 8 KiB for one line of the request. */
export const eventIdLengthMax = 8_000
/** A stream that is behind writes its waiting events together, until they have this size. */
export const pieceBytesMax = 64 << 10
/** An event of this size is a piece by itself, so that its streams share its memory. */
const copiedBytesMax = 16 << 10
/** Events wait no longer for those behind them, whose encoding can be slow. */
const gatheringMsMax = 100

/** Its name is not `open`, because EventSource has an event of that name. */
export const positionEvent = (position: string): string => `id: ${position}\nevent: position\ndata: {}\n\n`

/** It has no id, so a page that ignores it gets it again after each reconnection. */
export const reloadEvent = (reason: PositionReason): string => `event: reload\ndata: {"reason":"${reason}"}\n\n`

/** The texts of one kind of stream. */
export interface EventForms {
  readonly heartbeatMs: number
  /** Begins the stream, and is its heartbeat. */
  position(position: string): string
  /** Each record follows a line with its position. */
  readonly hasIds: boolean
  /** Streams with the same kind get the same bytes for a record. Undefined: this stream needs its own. */
  readonly kind: unknown
  /** The event without its id. It must not change the record, which other followers have too. */
  record(shared: ConsumerRecord): Promise<Buffer>
  /** Ends the stream. */
  failure(error: unknown): string
}

/** The position of a follower that has started. Errors: ConfigError. */
export function eventIdOf(follower: Follower<unknown>): string {
  const position = follower.position!
  if (position.length <= eventIdLengthMax) return position
  const limit = `a browser cannot send back more than ${eventIdLengthMax}`
  const problem = `a position has ${position.length} characters, and ${limit}`
  throw new ConfigError(`topic ${follower.topic}: ${problem}. Follow a topic with fewer partitions`)
}

/** The follower is closed when the stream has ended or the client has disconnected. Then `gone` is called. */
export function eventStreamOf(
  follower: Follower<unknown>,
  forms: EventForms,
  gone: () => void = () => {},
  share?: StreamShare,
): ReadableStream<Uint8Array> {
  follower.share = share
  return streamOf(
    eventsOf(follower, forms),
    () => {
      follower.end()
      gone()
    },
    share,
  )
}

/** Ends with the follower, or after an error. */
export async function* eventsOf(follower: Follower<unknown>, forms: EventForms): AsyncGenerator<Buffer> {
  const { clock } = follower.followers.env
  const piece = new Piece(follower.followers.pieces)
  const encode = (shared: ConsumerRecord): Promise<Encoded> =>
    follower.share?.reserve(piece.bytes + sizeOf([shared]))?.then(() => encodedOnce(shared, forms)) ??
    encodedOnce(shared, forms)
  let dueMs = 0
  try {
    await follower.start()
    for (let event: Encoded | undefined; !follower.isClosed || event !== undefined;) {
      if (piece.bytes === 0) dueMs = clock.monotonicMs() + gatheringMsMax
      if (event === undefined) piece.add(Buffer.from(forms.position(eventIdOf(follower))))
      else {
        if (forms.hasIds) piece.add(idLineOf(event, follower))
        if (isLarge(event) && piece.bytes > 0) {
          follower.share?.queued(event.bytes.length)
          yield piece.take()
          follower.share?.queued(0)
        }
        piece.add(event.bytes)
      }
      const isLast = event === undefined || isLarge(event) || !follower.hasRecord
      event = undefined
      if (isLast || piece.bytes >= pieceBytesMax || clock.monotonicMs() >= dueMs) yield piece.take()
      event = (await follower.next(forms.heartbeatMs, encode)).value
    }
  } catch (error) {
    // The last piece can wait long for a page that does not read.
    await follower.close()
    piece.add(Buffer.from(forms.failure(error)))
  }
  if (piece.bytes > 0) yield piece.take()
}

/** The event of a record. */
interface Encoded {
  readonly bytes: Buffer
  /** That of the last stream. Most others are at the same position. */
  id?: { readonly offsets: Offsets; readonly line: Buffer }
}

const isLarge = ({ bytes }: Encoded): boolean => bytes.length >= copiedBytesMax

/** Errors: ConfigError. */
function idLineOf(event: Encoded, follower: Follower<unknown>): Buffer {
  const { offsets } = follower
  const known = event.id?.offsets
  if (known?.length !== offsets.length || offsets.some((offset, partition) => offset !== known[partition]))
    event.id = { offsets, line: Buffer.from(`id: ${eventIdOf(follower)}\n`) }
  return event.id!.line
}

/** By the record that the followers of a key share, and by `EventForms.kind`. */
const encoded = new WeakMap<ConsumerRecord, Map<unknown, Promise<Encoded>>>()

function encodedOnce(shared: ConsumerRecord, forms: EventForms): Promise<Encoded> {
  const encode = async (): Promise<Encoded> => ({ bytes: await forms.record(shared) })
  if (forms.kind === undefined) return encode()
  return encoded.getOrInsertComputed(shared, () => new Map()).getOrInsertComputed(forms.kind, encode)
}
