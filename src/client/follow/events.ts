/** Converts the records of a follower to the text of an event stream. */
import { Buffer } from "node:buffer"
import { streamOf } from "../../core/http/streams.js"
import { ConfigError } from "../errors.js"
import type { Follower } from "./follower.js"
import type { PositionReason } from "./position-error.js"

/** Time after which a quiet event stream gets a sign of life. Proxies end a response after 30 to 60 silent seconds. */
export const heartbeatMsDefault = 15_000
/** A browser sends the id back in a header, and nginx accepts 8 KiB for one line of the request. */
export const eventIdLengthMax = 8_000

/** Its name is not `open`, because EventSource has an event of that name. */
export const positionEvent = (position: string): string => `id: ${position}\nevent: position\ndata: {}\n\n`

/** It has no id, so a page that ignores it gets it again after each reconnection. */
export const reloadEvent = (reason: PositionReason): string => `event: reload\ndata: {"reason":"${reason}"}\n\n`

/** The texts of one kind of stream. */
export interface EventForms<R> {
  readonly heartbeatMs: number
  /** Begins the stream, and is its heartbeat. */
  position(position: string): string
  record(record: R, position: string): Promise<string | Buffer>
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
export function eventStreamOf<R>(
  follower: Follower<R>,
  forms: EventForms<R>,
  gone: () => void = () => {},
): ReadableStream<Uint8Array> {
  return streamOf(eventsOf(follower, forms), () => {
    follower.end()
    gone()
  })
}

/** Ends with the follower, or after an error. */
export async function* eventsOf<R>(follower: Follower<R>, forms: EventForms<R>): AsyncGenerator<Buffer> {
  try {
    await follower.start()
    for (let record: R | undefined; !follower.isClosed || record !== undefined; ) {
      const id = eventIdOf(follower)
      const text = record === undefined ? forms.position(id) : await forms.record(record, id)
      yield typeof text === "string" ? Buffer.from(text) : text
      record = (await follower.next(forms.heartbeatMs)).value
    }
  } catch (error) {
    // The last piece can wait long for a page that does not read.
    await follower.close()
    yield Buffer.from(forms.failure(error))
  }
}
