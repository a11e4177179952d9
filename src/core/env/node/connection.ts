/**
 * Implements `Connection` (`env.ts`) with a TCP socket of the operating system.
 *
 * Sends payloads in order. Consecutive payloads in memory are combined into one write. Regions of files are sent with
 * `sendfile(2)` if it is available, otherwise they are read and written in pieces. Received bytes are written directly
 * into the receiver's memory. Invariant: at most one write or region is in progress. So that other connections can send
 * in between, it copies about `bytesPerCallMax` bytes in a turn of the event loop, and a write that has reached this
 * size takes no further payload.
 */
import { writeSync, writevSync } from "node:fs"
import * as net from "node:net"
import { getSystemErrorName } from "node:util"
import { type Deferred, defer } from "../../base/deferred.js"
import {
  type Connection,
  isFileRegion,
  NetworkError,
  type FileRegion,
  type Payload,
  type Receiver,
  type SentState,
} from "../env.js"
import { NodeFile } from "./file.js"
import { GuardedReceiver } from "./guarded-receiver.js"
import { descriptorOf, handleOf, takeHandle } from "./internals.js"
import { errorNumbers, type Native } from "./native.js"
import { ensureCached } from "./page-cache.js"
import { type RegionBuffers, regionBufferBytes } from "./region-buffers.js"
import { type SendQueue, sendQueueOf } from "./send-queue.js"
import { StreamReader } from "./stream-reader.js"

/** Largest amount of memory that is passed to the socket at once, and the largest size of one `sendfile`. */
const bytesPerCallMax = 1 << 20
/** `sendfile` does not copy, so only this share of its bytes counts for a turn. */
const sendfileCostShare = 1 / 4
/** A system call takes at least as long as sending this number of bytes. */
const callCostBytes = 32 * 1024
/** Size of a normal write when the socket is full. Its completion shows that there is space again. */
const fullSocketPieceBytes = 16 * 1024
/** How long the peer has to close its side after `end`. */
const lingerMs = 1000

interface Queued {
  readonly payload: Payload
  /** Bytes of the region that were already sent. */
  done: number
  /** Bytes of the region that are known to be in the page cache. */
  cached: number
  /** The next payload is from the same `send`, and is a region with bytes. */
  readonly isPrefix: boolean
  readonly sent: (() => void) | undefined
}

export const networkError = (error: NodeJS.ErrnoException): NetworkError =>
  new NetworkError(error.code ?? "EIO", error.message)

type Addresses = Pick<net.Socket, "remoteAddress" | "remotePort" | "localPort">

export class NodeConnection implements Connection, Deferred {
  readonly remoteAddress: string
  readonly remotePort: number
  readonly localPort: number
  hasOldAddress = false
  #socket: net.Socket
  /** For calls that bypass the socket's stream, until the socket is destroyed. Undefined: they are not possible. */
  readonly #fd: number | undefined
  #receiver: GuardedReceiver | undefined
  /** Undefined: the handle reads directly into the memory of the receiver. */
  #reader: StreamReader | undefined
  #queue: Queued[] = []
  #queuedBytes = 0
  #busy = false
  /** Bytes sent since this connection last let other connections send. */
  #turnBytes = 0
  #pumpIsComing = false
  #ending = false
  #endSent = false
  #closed = false
  #paused = false
  #error: NetworkError | undefined
  #native: Native | undefined
  readonly #regions: RegionBuffers

  /** `socket` is connected and was paused before it read anything. */
  constructor(socket: net.Socket, native: Native | undefined, regions: RegionBuffers, addresses: Addresses = socket) {
    this.#socket = socket
    this.#fd = "encrypted" in socket ? undefined : descriptorOf(socket)
    this.#native = native
    this.#regions = regions
    this.remoteAddress = plainAddress(addresses.remoteAddress ?? "")
    this.remotePort = addresses.remotePort ?? 0
    this.localPort = addresses.localPort ?? 0
    this.#watch(socket)
    // Within a host there is no congestion. If the system uses BBR, its timers add half to the CPU time of sending.
    const fd = this.#fd
    if (fd !== undefined && socket.remoteAddress === socket.localAddress) native?.useReno(fd)
  }

  get queuedBytes(): number {
    return this.#queuedBytes
  }

  undeliveredBytes(): number {
    // `queuedBytes` has a write until its end. Only the handle shows how far it is.
    return this.#queuedBytes + (handleOf(this.#socket)?.writeQueueSize ?? 0) + (this.#sendQueue()?.bytes ?? 0)
  }

  sentState(): SentState | undefined {
    const queue = this.#sendQueue()
    return queue && (queue.isRepeated ? "repeated" : queue.bytes > 0 ? "pending" : "acknowledged")
  }

  #sendQueue(): SendQueue | undefined {
    const fd = this.#fd
    return fd === undefined || this.#socket.destroyed
      ? undefined
      : sendQueueOf(fd, this.#socket.remoteFamily === "IPv6")
  }

  /** For TLS, which takes over the socket before `receive`. */
  get parts(): { readonly socket: net.Socket; readonly regions: RegionBuffers } {
    return { socket: this.#socket, regions: this.#regions }
  }

  #watch(socket: net.Socket): void {
    socket.on("error", (error: NodeJS.ErrnoException) => {
      this.#error ??= networkError(error)
    })
    socket.on("close", () => {
      if (this.#socket === socket) this.#onClosed()
    })
  }

  receive(given: Receiver): void {
    const receiver = new GuardedReceiver(given)
    this.#receiver = receiver
    if (this.#closed) {
      process.nextTick(() => receiver.closed(this.#error))
      return
    }
    if (this.#reader === undefined) this.#startReading(receiver)
    this.#reader?.start(receiver)
    this.#pump()
  }

  protected readByStream(): StreamReader {
    this.#reader = new StreamReader(this.#socket, () => this.end())
    if (this.#paused) this.#reader.pause()
    return this.#reader
  }

  #startReading(receiver: Receiver): void {
    // Only a socket that is created with `onread` reads into our memory. So a new socket takes over the handle.
    const handle = takeHandle(this.#socket)
    if (handle === undefined) {
      const reader = this.readByStream()
      this.#socket.on("data", (bytes: Buffer) => reader.arrived(bytes))
      return
    }
    const options = {
      handle,
      allowHalfOpen: true,
      pauseOnCreate: true,
      onread: {
        buffer: () => receiver.buffer(),
        callback: (count: number) => {
          receiver.received(count)
          return !this.#paused
        },
      },
    }
    const socket = new net.Socket(options as unknown as net.SocketConstructorOpts)
    this.#socket = socket
    this.#watch(socket)
    socket.on("end", () => {
      receiver.ended()
      this.end()
    })
    this.#setReading(!this.#paused)
  }

  pause(): void {
    this.#paused = true
    if (this.#reader === undefined) this.#setReading(false)
    else this.#reader.pause()
  }

  resume(): void {
    this.#paused = false
    if (this.#reader === undefined) this.#setReading(true)
    else this.#reader.resume()
  }

  /**
   * The handle is paused directly, because `pause` and `resume` of the stream take effect later and allow another read.
   */
  #setReading(reading: boolean): void {
    const handle = handleOf(this.#socket)
    if (this.#receiver === undefined || handle === undefined || handle.reading === reading) return
    handle.reading = reading
    if (reading) handle.readStart()
    else handle.readStop()
  }

  send(payloads: readonly Payload[], sent?: () => void): void {
    const last = payloads.length - 1
    if (last < 0 || this.#closed || this.#ending) {
      if (sent !== undefined) process.nextTick(() => this.#call(sent))
      return
    }
    for (let index = 0; index <= last; index++) {
      const payload = payloads[index]!
      const next = index < last ? payloads[index + 1] : undefined
      const isPrefix = next !== undefined && isFileRegion(next) && next.length > 0
      this.#queue.push({ payload, done: 0, cached: 0, isPrefix, sent: index === last ? sent : undefined })
      this.#queuedBytes += payload.length
    }
    if (this.#pumpIsComing || this.#busy) return
    this.#pumpIsComing = true
    // Responses that are ready in the same turn, such as those after a sync, are passed to the kernel in one call.
    defer(this)
  }

  runDeferred(): void {
    this.#pumpIsComing = false
    this.#pump()
  }

  end(): void {
    if (this.#ending || this.#closed) return
    this.#ending = true
    this.#pump()
  }

  destroy(): void {
    this.#socket.destroy()
  }

  abort(): void {
    if (this.#fd === undefined || this.#socket.destroyed) this.destroy()
    else this.#socket.resetAndDestroy()
  }

  #onClosed(): void {
    if (this.#closed) return
    this.#closed = true
    const abandoned = this.#queue
    this.#queue = []
    this.#queuedBytes = 0
    for (const queued of abandoned) this.#call(queued.sent)
    this.#receiver?.closed(this.#error)
  }

  protected fail(code: string, message: string): void {
    this.#error ??= new NetworkError(code, message)
    this.#socket.destroy()
  }

  #pump(): void {
    // Before `receive`, the socket is going to be replaced, so sending waits.
    if (this.#busy || this.#closed || this.#socket.destroyed) return
    if (this.#receiver === undefined && !this.#ending) return
    const head = this.#queue[0]
    try {
      if (head === undefined) {
        this.#turnBytes = 0
        if (!this.#ending || this.#endSent) return
        this.#endSent = true
        this.sendEnd()
      } else if (isFileRegion(head.payload)) this.#sendRegion(head, head.payload)
      else this.#sendBytes()
    } catch (error) {
      this.#failed(error)
    }
  }

  #call(sent: (() => void) | undefined): void {
    try {
      sent?.()
    } catch (error) {
      this.#failed(error)
    }
  }

  #failed(error: unknown): void {
    if (this.#receiver === undefined) throw error
    this.#receiver.failed(error)
  }

  protected sendEnd(): void {
    const socket = this.#socket
    // If the peer has already closed its side, the socket closes by itself.
    if (socket.readableEnded) socket.end()
    else socket.end(() => setTimeout(() => socket.destroy(), lingerMs).unref())
  }

  /** All memory up to the next region is passed to the kernel in one write. */
  #sendBytes(): void {
    this.#busy = true
    const queue = this.#queue
    let count = 0
    let bytes = 0
    while (count < queue.length && bytes < bytesPerCallMax && !isFileRegion(queue[count]!.payload))
      bytes += queue[count++]!.payload.length
    const buffers = new Array<Uint8Array>(count)
    for (let index = 0; index < count; index++) buffers[index] = queue[index]!.payload as Uint8Array
    const taken = queue[0]!.isPrefix ? this.#writePrefix(buffers[0]!) : this.#writeAtOnce(buffers)
    if (taken === bytes) this.#bytesSent(count, bytes)
    else this.write(withoutFirst(taken, buffers), () => this.#bytesSent(count, bytes))
  }

  #bytesSent(count: number, bytes: number): void {
    // The connection was closed in the meantime, and the queue was discarded.
    if (this.#closed) return
    this.#queuedBytes -= bytes
    const sent = this.#queue
    this.#queue = count === sent.length ? [] : sent.splice(count)
    for (let index = 0; index < count; index++) this.#call(sent[index]!.sent)
    this.#takeTurns(bytes)
  }

  /** Returns how many bytes the kernel has taken. The stream needs twice the time for a small message. */
  #writeAtOnce(buffers: Uint8Array[]): number {
    const fd = this.#fd
    if (fd === undefined) return 0
    try {
      return buffers.length === 1 ? writeSync(fd, buffers[0]!) : writevSync(fd, buffers)
    } catch (error) {
      const { code = "EIO", message } = error as NodeJS.ErrnoException
      if (code !== "EAGAIN") this.#error ??= new NetworkError(code, message)
      return 0
    }
  }

  /** Like `#writeAtOnce`, but saves a packet for each region. */
  #writePrefix(bytes: Uint8Array): number {
    const fd = this.#fd
    if (fd === undefined || this.#native === undefined) return this.#writeAtOnce([bytes])
    const result = this.#native.sendPrefix(fd, bytes)
    if (result >= 0) return result
    const code = getSystemErrorName(result)
    if (code !== "EAGAIN") this.#error ??= new NetworkError(code, `send ${code}`)
    return 0
  }

  /** `buffers` is not empty. `written` is also called after an error. */
  protected write(buffers: readonly Uint8Array[], written: () => void): void {
    const socket = this.#socket
    const count = buffers.length
    if (count > 1) socket.cork()
    for (let i = 0; i < count; i++) socket.write(buffers[i]!, i === count - 1 ? written : undefined)
    if (count > 1) socket.uncork()
  }

  #sendRegion(head: Queued, region: FileRegion): void {
    const left = region.length - head.done
    if (left <= 0) {
      this.#finishRegion()
      return
    }
    this.#busy = true
    const native = this.#native
    const fd = this.#fd
    const file = region.file.underlying ?? region.file
    if (native !== undefined && fd !== undefined && file instanceof NodeFile && file.hold()) {
      const position = region.position + head.done
      const count = Math.min(left, bytesPerCallMax)
      if (head.cached <= head.done) {
        head.cached = head.done + count
        if (!ensureCached(native, file, position, count, () => this.#continue())) {
          file.release()
          return
        }
      }
      const wanted = head.cached - head.done
      const sent = native.sendfile(fd, file.fd, position, wanted)
      file.release()
      if (sent > 0) {
        this.#progress(head, sent)
        this.#takeTurns(sent * sendfileCostShare)
        return
      }
      if (sent === -errorNumbers.EAGAIN) {
        this.#readAndWrite(head, region, Math.min(left, fullSocketPieceBytes))
        return
      }
      // `sendfile` does not support this kind of file or socket. Any other problem also shows with normal reads and
      // writes.
      if (sent !== -errorNumbers.EINTR) this.#native = undefined
    }
    this.#readAndWrite(head, region, Math.min(left, regionBufferBytes))
  }

  #takeTurns(sent: number): void {
    this.#turnBytes += Math.max(sent, callCostBytes)
    if (this.#turnBytes < bytesPerCallMax || this.#queue.length === 0) {
      this.#continue()
      return
    }
    this.#turnBytes = 0
    setImmediate(() => this.#continue())
  }

  #progress(head: Queued, count: number): void {
    if (this.#closed) return
    head.done += count
    this.#queuedBytes -= count
  }

  #continue(): void {
    this.#busy = false
    this.#pump()
  }

  #finishRegion(): void {
    this.#call(this.#queue.shift()?.sent)
    this.#pump()
  }

  #readAndWrite(head: Queued, region: FileRegion, count: number): void {
    const bytes = this.#regions.take(count)
    const giveBack = (): void => this.#regions.give(bytes)
    region.file.read(bytes, 0, Math.min(count, bytes.length), region.position + head.done).then(
      (read) => {
        if (this.#closed || this.#socket.destroyed) {
          giveBack()
          return
        }
        if (read === 0) {
          giveBack()
          this.fail("EIO", `${region.file.path} is shorter than the part that must be sent`)
          return
        }
        this.write([bytes.subarray(0, read)], () => {
          giveBack()
          this.#progress(head, read)
          this.#continue()
        })
      },
      (error: unknown) => {
        giveBack()
        this.fail("EIO", `cannot read the data to send: ${String(error)}`)
      },
    )
  }
}

/** The buffers without their first `count` bytes, which are fewer than they have. */
function withoutFirst(count: number, buffers: readonly Uint8Array[]): Uint8Array[] {
  let index = 0
  while (count >= buffers[index]!.length) count -= buffers[index++]!.length
  return [buffers[index]!.subarray(count), ...buffers.slice(index + 1)]
}

/** IPv4 addresses are returned in their usual format, also for sockets that accept both versions. */
function plainAddress(address: string): string {
  return address.startsWith("::ffff:") && address.includes(".") ? address.slice(7) : address
}
