/**
 * Shows the frames on the simulated network to an observer, which may delay them.
 *
 * Splits both streams of a connection into frames and matches responses with requests. The observer decodes the
 * messages. A delayed frame also delays the later bytes in the same direction, but no other connections.
 */
import type { Api } from "../protocol/message.js"
import { apiByKey } from "../protocol/messages/index.js"

export interface WireFrame {
  /** Names of machines. */
  readonly from: string
  readonly to: string
  /** Number of the connection within the run. */
  readonly connection: number
  readonly api: Api
  readonly version: number
  /** The frame without its size field: it begins with the header. */
  readonly bytes: Buffer
  /** The request, if this frame is a response. */
  readonly request: WireFrame | undefined
  readonly correlationId: number
}

export interface FrameWatcher {
  /** Called before a complete frame is sent. Returns its delay in nanoseconds. */
  passes(frame: WireFrame): number
}

/** Observes one direction of one connection. */
export interface StreamTap {
  /** Called with the next bytes, in order. Returns the delay of the last of them. */
  passed(bytes: Buffer): number
}

const sizeBytes = 4
const apiKeyAt = 0
const versionAt = 2
const correlationIdAt = 4

/** Returns the taps of the end that connected and of the end that accepted. */
export function tapConnection(
  watcher: FrameWatcher,
  connection: number,
  client: string,
  server: string,
): [StreamTap, StreamTap] {
  const open: WireFrame[] = []
  const requests = new Frames((bytes) => {
    const api = apiByKey(bytes.readInt16BE(apiKeyAt))
    if (api === undefined) return 0
    const frame: WireFrame = {
      from: client,
      to: server,
      connection,
      api,
      version: bytes.readInt16BE(versionAt),
      bytes,
      request: undefined,
      correlationId: bytes.readInt32BE(correlationIdAt),
    }
    open.push(frame)
    return watcher.passes(frame)
  })
  const answers = new Frames((bytes) => {
    const correlationId = bytes.readInt32BE(0)
    // Requests before this one have no response: they are produce requests with acks=0.
    const at = open.findIndex((each) => each.correlationId === correlationId)
    if (at < 0) return 0
    const request = open[at]!
    open.splice(0, at + 1)
    const { api, version } = request
    return watcher.passes({ from: server, to: client, connection, api, version, bytes, request, correlationId })
  })
  return [requests, answers]
}

class Frames implements StreamTap {
  #parts: Buffer[] = []
  #have = 0

  constructor(readonly onFrame: (bytes: Buffer) => number) {}

  passed(bytes: Buffer): number {
    this.#parts.push(bytes)
    this.#have += bytes.length
    let heldUpNs = 0
    while (this.#have >= sizeBytes) {
      if (this.#parts[0]!.length < sizeBytes) this.#parts = [Buffer.concat(this.#parts)]
      const length = sizeBytes + this.#parts[0]!.readInt32BE(0)
      if (this.#have < length) break
      const all = this.#parts.length === 1 ? this.#parts[0]! : Buffer.concat(this.#parts)
      this.#parts = all.length === length ? [] : [all.subarray(length)]
      this.#have -= length
      heldUpNs = Math.max(heldUpNs, this.onFrame(all.subarray(sizeBytes, length)))
    }
    return heldUpNs
  }
}
