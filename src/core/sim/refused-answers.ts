/**
 * Simulates brokers that return an error for a batch that they have stored.
 *
 * A leader may lose its partition after it has appended a batch, but before enough replicas have it. It then returns an
 * error, although the next leader has the batch. This file replaces the offset in the broker's own response by an
 * error, on the connections of one client. Everything else passes unchanged.
 */
import { Reader } from "../base/reader.js"
import type { Connection, Env, Payload, Receiver } from "../env/env.js"
import { isFileRegion } from "../env/env.js"
import { Errors } from "../protocol/errors.js"
import { produce } from "../protocol/messages/produce.js"
import { decodeResponseHeader, encodeResponse } from "../protocol/request-header.js"

/** Errors that brokers may return for a batch that they have appended. */
export const errorsAfterAppend: readonly number[] = [
  Errors.NOT_LEADER_OR_FOLLOWER,
  Errors.REQUEST_TIMED_OUT,
  Errors.NOT_ENOUGH_REPLICAS_AFTER_APPEND,
  Errors.UNKNOWN_TOPIC_OR_PARTITION,
  Errors.KAFKA_STORAGE_ERROR,
]

/**
 * Returns the error for a batch that the broker has stored; NONE keeps the broker's own response. `topic` is the name,
 * or the id if the request contains the id.
 */
export type RefusesStored = (topic: string, partition: number) => number

const sizeBytes = 4

/** Returns the same environment, in which brokers refuse batches that they have stored. */
export function refusingStored(env: Env, refuses: RefusesStored): Env {
  const connect: typeof env.network.connect = async (address) => tapped(await env.network.connect(address), refuses)
  return { ...env, network: Object.assign(Object.create(env.network) as typeof env.network, { connect }) }
}

function tapped(connection: Connection, refuses: RefusesStored): Connection {
  const versions = new Map<number, number>()
  const { send, receive } = connection
  return Object.assign(connection, {
    send: (payloads: readonly Payload[], sent?: () => void): void => {
      const [first] = payloads
      if (first !== undefined && !isFileRegion(first)) {
        const header = Buffer.from(first.buffer, first.byteOffset, first.length)
        if (header.readInt16BE(sizeBytes) === produce.key)
          versions.set(header.readInt32BE(sizeBytes + 4), header.readInt16BE(sizeBytes + 2))
      }
      send.call(connection, payloads, sent)
    },
    receive: (receiver: Receiver): void =>
      receive.call(
        connection,
        new AnswerTap(receiver, (frame) => {
          const correlationId = frame.readInt32BE(sizeBytes)
          const version = versions.get(correlationId)
          versions.delete(correlationId)
          return version === undefined ? frame : refused(frame, correlationId, version, refuses)
        }),
      ),
  })
}

function refused(frame: Buffer, correlationId: number, version: number, refuses: RefusesStored): Buffer {
  const reader = new Reader(frame.subarray(sizeBytes))
  decodeResponseHeader(reader, produce, version)
  const answer = produce.response.decode(reader, version)
  let isChanged = false
  const responses = answer.responses.map((topic) => ({
    ...topic,
    partitionResponses: topic.partitionResponses.map((partition) => {
      if (partition.errorCode !== Errors.NONE) return partition
      const errorCode = refuses(topic.name || topic.topicId, partition.index)
      if (errorCode === Errors.NONE) return partition
      isChanged = true
      return { ...partition, errorCode, baseOffset: -1, logAppendTimeMs: -1, logStartOffset: -1 }
    }),
  }))
  if (!isChanged) return frame
  const payloads = encodeResponse(produce, version, correlationId, { ...answer, responses } as never)
  return Buffer.concat(payloads as readonly Uint8Array[])
}

/** Passes on complete responses. */
class AnswerTap implements Receiver {
  readonly #buffer = Buffer.alloc(65_536)
  #bytes = Buffer.alloc(0)

  constructor(
    private readonly receiver: Receiver,
    private readonly changed: (frame: Buffer) => Buffer,
  ) {}

  buffer(): Uint8Array {
    return this.#buffer
  }

  received(count: number): void {
    this.#bytes = Buffer.concat([this.#bytes, this.#buffer.subarray(0, count)])
    while (this.#bytes.length >= sizeBytes) {
      const end = sizeBytes + this.#bytes.readInt32BE(0)
      if (this.#bytes.length < end) return
      const frame = this.changed(this.#bytes.subarray(0, end))
      this.#bytes = this.#bytes.subarray(end)
      for (let at = 0; at < frame.length;) {
        const target = this.receiver.buffer()
        const step = Math.min(target.length, frame.length - at)
        target.set(frame.subarray(at, at + step))
        at += step
        this.receiver.received(step)
      }
    }
  }

  ended(): void {
    this.receiver.ended()
  }

  closed(error?: Parameters<Receiver["closed"]>[0]): void {
    this.receiver.closed(error)
  }
}
