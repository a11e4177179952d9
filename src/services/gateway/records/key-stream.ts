/** The event stream of one key: a follower of the caller's client, with the events of the gateway's other streams. */
import { Buffer } from "node:buffer"
import {
  type EventForms,
  eventIdOf,
  eventStreamOf,
  heartbeatMsDefault,
  positionEvent,
  reloadEvent,
} from "../../../client/follow/events.js"
import type { Follower } from "../../../client/follow/follower.js"
import { PositionError } from "../../../client/follow/position-error.js"
import { BodyWriter } from "../../../core/http/body-bytes.js"
import { badField } from "../../../core/http/problem.js"
import type { StreamShare } from "../../../core/http/stream-memory.js"
import type { Services } from "../services.js"
import type { OutputForms } from "./payload.js"
import { writeRecord } from "./record-text.js"
import { errorText } from "./stream-feeds.js"

export interface LastEvent {
  /** Empty: there was none. */
  readonly id: string
  /** The part of the request that has the id. */
  readonly field: string
}

export const invalidId = ({ field }: LastEvent): Error =>
  badField(field, "it is not the id of an event of this stream", "send the id of an event unchanged, or omit it")

interface KeyQuery {
  readonly key?: string | undefined
  readonly key_base64?: string | undefined
  readonly from: string
  readonly isolation: string
  readonly partition?: number | undefined
}

/** Returns the key that a request follows. Undefined: all keys. Errors: Problem. */
export function followedKeyOf(query: KeyQuery): Buffer | undefined {
  const text = query.key
  if (text === undefined && query.key_base64 === undefined) return undefined
  if (text !== undefined && query.key_base64 !== undefined)
    throw badField("key_base64", "key and key_base64 both name a key", "write one of them")
  if (query.partition !== undefined) throw badField("partition", "a key is followed in all partitions", "omit it")
  if (query.from !== "latest")
    throw badField("from", "the stream of a key starts at the end, or at the id of an event", "omit it")
  if (query.isolation === "read_uncommitted")
    throw badField("isolation", "the stream of a key has only committed records", "omit it")
  return text === undefined ? Buffer.from(query.key_base64!, "base64") : Buffer.from(text)
}

export interface KeyStream extends OutputForms {
  readonly topic: string
  readonly followed: Buffer
  readonly lastEvent: LastEvent
  readonly asLines: boolean
}

/** Returns the body of a response. Errors: Problem, and those of a follower. */
export async function openKeyStream(
  services: Services,
  stream: KeyStream,
  newShare: () => StreamShare,
): Promise<ReadableStream<Uint8Array>> {
  const { client, occupancy } = services
  occupancy.takeStream()
  const release = services.hold()
  const gone = (): void => {
    occupancy.endStream()
    release()
  }
  const follower = client.follow({ topic: stream.topic, key: stream.followed, from: stream.lastEvent.id })
  try {
    await checkStart(follower, stream.lastEvent)
  } catch (error) {
    gone()
    await follower.close()
    throw error
  }
  return eventStreamOf(follower, formsOf(services, stream), gone, newShare())
}

/** Throws the errors that get a status. A lost position becomes an event, because a page cannot read a status. */
async function checkStart(follower: Follower, lastEvent: LastEvent): Promise<void> {
  try {
    await follower.start()
    if (!follower.isClosed) eventIdOf(follower)
  } catch (error) {
    if (!(error instanceof PositionError)) throw error
    if (error.reason === "invalid") throw invalidId(lastEvent)
  }
}

function formsOf({ schemaRecords }: Services, stream: KeyStream): EventForms {
  const { asLines, key, value, logical_types } = stream
  return {
    heartbeatMs: heartbeatMsDefault,
    position: (position) => (asLines ? "\n" : positionEvent(position)),
    hasIds: !asLines,
    kind: JSON.stringify([asLines, key, value, logical_types]),
    async record(record) {
      const [text] = await schemaRecords.outputTexts([record], stream)
      return BodyWriter.bytesOf((body) => {
        if (!asLines) body.ascii("event: record\ndata: ")
        writeRecord(body, text!)
        body.ascii(asLines ? "\n" : "\n\n")
      })
    },
    failure: (error) =>
      error instanceof PositionError && !asLines ? reloadEvent(error.reason) : errorText(error, asLines),
  }
}
