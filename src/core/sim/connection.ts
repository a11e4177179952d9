/**
 * One end of a simulated connection.
 *
 * Transports the bytes between two ends: the sender's queue, packets in flight, and bytes that arrived and were not
 * read. `network.ts` decides which links work and how long packets take. Invariant: the bytes that were sent and not
 * yet read by the peer never exceed the window.
 */
import { invariant } from "../base/assert.js"
import { crc32c } from "../base/crc32c.js"
import { type Connection, isFileRegion, NetworkError, type Payload, type Receiver, type SentState } from "../env/env.js"
import type { Incarnation, Machine } from "./machine.js"
import type { SimulatedNetwork } from "./network.js"
import type { StreamTap } from "./wire-tap.js"

interface Queued {
  readonly payload: Payload | undefined
  readonly hash: number
  done: number
  readonly sent: (() => void) | undefined
}

type Packet = { readonly bytes: Buffer } | { readonly end: true }

const regionPieceBytes = 65_536
/** After `end`, the peer has this time to close its side too. */
const lingerNs = 1_000_000_000
/** Linux sends a probe after 200 ms without an acknowledgement, and counts a retransmission after 200 ms more. */
const repeatedAfterNs = 400_000_000

/** The name of the event in which a packet arrives. The program of the machine may read it in this event. */
export const arrivalLabel = (machine: Machine): string => `packet to ${machine.name}`

/** After 104 days, a number no longer counts single nanoseconds. */
const justAfter = (ns: number): number => ns + Math.max(1, Math.ceil(ns * Number.EPSILON))

export class SimulatedConnection implements Connection {
  #peer: SimulatedConnection | undefined
  #receiver: Receiver | undefined
  #open = true
  #closeError: NetworkError | undefined
  /** True if this end's machine lost power: packets that had not arrived are not sent again. */
  #vanished = false

  /** A firewall drops all packets that this end sends, for good. */
  isForgotten = false
  #isAborted = false

  #queue: Queued[] = []
  #queuedBytes = 0
  #unread = 0
  #pumping = false
  #readingRegion = false
  #ending = false
  #endSent = false
  /** True if a packet was lost for good. The reset is in flight. */
  #losing = false
  /** Packets that could not arrive yet. All later packets wait too. */
  #held: Packet[] = []
  #heldSinceNs = 0
  #retrying = false
  #lastArrivalNs = 0
  /** Until this time a packet is delayed. Nothing overtakes it, not even the end of the connection. */
  #heldUpUntilNs = 0
  /** Observes the bytes that this end sends. */
  tap: StreamTap | undefined

  readonly #arrivalLabel: string
  #arrived: Packet[] = []
  #arrivedBytes = 0
  #paused = false
  #reading = false
  #endRead = false

  constructor(
    readonly network: SimulatedNetwork,
    readonly machine: Machine,
    readonly incarnation: Incarnation,
    readonly localPort: number,
  ) {
    this.#arrivalLabel = arrivalLabel(machine)
  }

  join(peer: SimulatedConnection): void {
    this.#peer = peer
    peer.#peer = this
  }

  get peer(): SimulatedConnection {
    return this.#peer!
  }

  get remoteAddress(): string {
    return this.peer.machine === this.machine ? "127.0.0.1" : this.peer.machine.address
  }

  get remotePort(): number {
    return this.peer.localPort
  }

  get queuedBytes(): number {
    return this.#queuedBytes
  }

  undeliveredBytes(): number {
    return this.#queuedBytes + this.#unread
  }

  sentState(): SentState {
    if (this.#held.length === 0) return this.#lastArrivalNs > this.network.scheduler.nowNs ? "pending" : "acknowledged"
    return this.network.scheduler.nowNs - this.#heldSinceNs < repeatedAfterNs ? "pending" : "repeated"
  }

  get #isPassable(): boolean {
    const { machine } = this.peer
    return machine.powered && !this.isForgotten && this.network.passable(this.machine, machine)
  }

  get isOpen(): boolean {
    return this.#open
  }

  /** Bytes that this end sent and the peer has not read, in flight or arrived. */
  get unreadBytes(): number {
    return this.#unread
  }

  // Methods for the program.

  receive(receiver: Receiver): void {
    invariant(this.#receiver === undefined, "receive is called once")
    this.#receiver = receiver
    if (!this.#open) this.#reportClosed()
    else this.#scheduleRead()
  }

  pause(): void {
    this.#paused = true
  }

  resume(): void {
    this.#paused = false
    this.#scheduleRead()
  }

  send(payloads: readonly Payload[], sent?: () => void): void {
    if (!this.incarnation.alive) return
    if (!this.#open || this.#ending) {
      if (sent !== undefined) this.#later("sent", sent)
      return
    }
    const last = payloads.length - 1
    if (last < 0) this.#queue.push({ payload: undefined, hash: 0, done: 0, sent })
    for (const [index, payload] of payloads.entries()) {
      const hash = isFileRegion(payload) ? 0 : crc32c(payload)
      this.#queue.push({ payload, hash, done: 0, sent: index === last ? sent : undefined })
      this.#queuedBytes += payload.length
    }
    this.#schedulePump(0)
  }

  end(): void {
    if (!this.incarnation.alive || !this.#open || this.#ending) return
    this.#ending = true
    this.#schedulePump(0)
  }

  destroy(): void {
    if (!this.incarnation.alive || !this.#open) return
    this.#sayGoodbye()
    this.#close(undefined)
  }

  abort(): void {
    if (!this.incarnation.alive || !this.#open) return
    this.#isAborted = true
    this.destroy()
  }

  /** Breaks the connection for both ends. */
  reset(): void {
    const { peer } = this
    this.#close("ECONNRESET")
    peer.#close("ECONNRESET")
  }

  ownerDied(how: "kill" | "power"): void {
    if (!this.#open) return
    if (how === "kill") this.#sayGoodbye()
    else this.#vanished = true
    this.#open = false
    this.network.forget(this)
  }

  #later(what: string, run: () => void, delayNs = 0): void {
    this.network.scheduler.after(delayNs, this.incarnation, what, run)
  }

  #schedulePump(delayNs: number): void {
    if (this.#pumping) return
    this.#pumping = true
    this.#later("pump", () => this.#pump(), delayNs)
  }

  #pump(): void {
    this.#pumping = false
    const { windowBytes, chunkBytesMax } = this.network.options
    while (this.#open && !this.#readingRegion) {
      this.#finishHeads()
      const head = this.#queue[0]
      if (!this.#open || head?.payload === undefined) break
      const room = Math.min(windowBytes - this.#unread, 1 + this.network.random.int(chunkBytesMax), regionPieceBytes)
      if (room <= 0) return
      if (isFileRegion(head.payload)) {
        const { position, length } = head.payload
        this.#readRegion(head, position + head.done, Math.min(length - head.done, room))
        return
      }
      this.#handOver(this.#nextBytes(room))
    }
    if (this.#open && this.#ending && !this.#endSent && this.#queue.length === 0) {
      this.#endSent = true
      this.#transmit({ end: true })
      this.#closeIfBothEnded()
      if (this.#open) {
        this.#later(
          "linger",
          () => {
            if (this.#open) this.destroy()
          },
          lingerNs,
        )
      }
    }
  }

  /** Copies at most `most` bytes from the queue. One packet may contain several payloads, as with a real kernel. */
  #nextBytes(most: number): Buffer {
    let count = 0
    for (const { payload, done } of this.#queue) {
      if (payload === undefined) continue
      if (isFileRegion(payload) || count >= most) break
      count += payload.length - done
    }
    const bytes = Buffer.allocUnsafe(Math.min(count, most))
    let at = 0
    for (const queued of this.#queue) {
      if (at === bytes.length) break
      const { payload, done } = queued
      if (payload === undefined || isFileRegion(payload)) continue
      const part = Math.min(payload.length - done, bytes.length - at)
      bytes.set(part === payload.length ? payload : payload.subarray(done, done + part), at)
      queued.done += part
      at += part
    }
    return bytes
  }

  #handOver(bytes: Buffer): void {
    this.#queuedBytes -= bytes.length
    this.#unread += bytes.length
    this.#transmit({ bytes }, this.tap?.passed(bytes) ?? 0)
  }

  #finishHeads(): void {
    for (let head = this.#queue[0]; head !== undefined; head = this.#queue[0]) {
      if (!this.#open || head.done < (head.payload?.length ?? 0)) return
      this.#queue.shift()
      if (head.payload !== undefined && !isFileRegion(head.payload))
        invariant(crc32c(head.payload) === head.hash, "a buffer that was given to send changed before it was sent")
      head.sent?.()
    }
  }

  #readRegion(head: Queued, position: number, count: number): void {
    const payload = head.payload
    if (payload === undefined || !isFileRegion(payload)) return
    const bytes = Buffer.alloc(count)
    this.#readingRegion = true
    payload.file.read(bytes, 0, count, position).then(
      (read) => {
        this.#readingRegion = false
        if (!this.#open || !this.incarnation.alive) return
        if (read === 0) {
          this.#fail("EIO")
          return
        }
        head.done += read
        this.#handOver(bytes.subarray(0, read))
        this.#finishHeads()
        this.#schedulePump(0)
      },
      () => {
        this.#readingRegion = false
        if (this.#open && this.incarnation.alive) this.#fail("EIO")
      },
    )
  }

  #fail(code: string): void {
    this.#sayGoodbye()
    this.#close(code)
  }

  #transmit(packet: Packet, heldUpNs = 0): void {
    const { scheduler, random, options } = this.network
    // Data after a lost packet never arrives: a stream has no gaps.
    if (this.#losing) return
    if (random.chance(options.resetChance)) {
      this.#losing = true
      this.network.scheduler.after(
        this.network.latencyNs(this.machine, this.peer.machine),
        this.network.wires,
        "reset",
        () => this.reset(),
      )
      return
    }
    const sendingNs = "bytes" in packet ? this.network.send(this.machine, packet.bytes.length) : 0
    const delayNs = sendingNs + this.network.latencyNs(this.machine, this.peer.machine) + heldUpNs
    this.#lastArrivalNs = Math.max(justAfter(this.#lastArrivalNs), scheduler.nowNs + delayNs)
    if (heldUpNs > 0) this.#heldUpUntilNs = this.#lastArrivalNs
    const payload = "bytes" in packet ? crc32c(packet.bytes) : -1
    const what = "bytes" in packet ? this.peer.#arrivalLabel : `end to ${this.peer.machine.name}`
    scheduler.after(
      this.#lastArrivalNs - scheduler.nowNs,
      this.network.wires,
      what,
      () => this.#arrive(packet, true),
      payload,
    )
  }

  /** `atOnce`: deliver the packet in its own event, in which the program may already read it. */
  #arrive(packet: Packet, atOnce = false): void {
    const { peer } = this
    if (this.#held.length > 0 || !this.#isPassable) {
      if (this.#held.length === 0) this.#heldSinceNs = this.network.scheduler.nowNs
      this.#held.push(packet)
      this.#scheduleRetry()
      return
    }
    if (!peer.#open) {
      // The program has closed its end: the kernel responds with a reset.
      if (this.#open) {
        const backNs = this.network.latencyNs(peer.machine, this.machine)
        this.network.scheduler.after(backNs, this.network.wires, "reset", () => this.#close("ECONNRESET"))
      }
      return
    }
    peer.#arrived.push(packet)
    if ("bytes" in packet) peer.#arrivedBytes += packet.bytes.length
    if (atOnce && peer.#isReady) peer.#read()
    else peer.#scheduleRead()
  }

  #scheduleRetry(): void {
    if (this.#retrying) return
    this.#retrying = true
    this.network.scheduler.after(this.network.options.retransmitNs, this.network.wires, "retransmit", () => {
      this.#retrying = false
      const { network } = this
      if (this.#isAborted) return
      if (this.#isPassable) {
        const held = this.#held
        this.#held = []
        for (const packet of held) this.#arrive(packet)
        if (this.#open) this.#schedulePump(0)
        return
      }
      if (this.#vanished) return
      if (network.scheduler.nowNs - this.#heldSinceNs >= network.options.timeoutNs) this.#close("ETIMEDOUT")
      else this.#scheduleRetry()
    })
  }

  /** True if the program waits for bytes and its process runs. */
  get #isReady(): boolean {
    const { alive, pausedUntilNs } = this.incarnation
    return alive && pausedUntilNs <= this.network.scheduler.nowNs && !this.#reading && !this.#paused
  }

  #scheduleRead(): void {
    if (this.#reading || this.#paused || this.#receiver === undefined || this.#arrived.length === 0) return
    this.#reading = true
    this.#later("read", () => {
      this.#reading = false
      this.#read()
    })
  }

  #read(): void {
    const receiver = this.#receiver
    const packet = this.#arrived[0]
    if (!this.#open || this.#paused || receiver === undefined || packet === undefined) return
    if ("end" in packet) {
      this.#arrived.shift()
      this.#endRead = true
      receiver.ended()
      // Ottla does not use half-open connections: the remaining queue is sent, then this end closes too.
      this.end()
      this.#closeIfBothEnded()
      return
    }
    const target = receiver.buffer()
    invariant(target.length > 0, "a receiver's buffer must have room for at least one byte")
    // One read of the kernel returns the available bytes, also from several packets.
    const count = Math.min(
      target.length,
      this.#arrivedBytes,
      1 + this.network.random.int(this.network.options.chunkBytesMax),
    )
    let copied = 0
    while (copied < count) {
      const first = this.#arrived[0]
      if (first === undefined || "end" in first) break
      const part = Math.min(first.bytes.length, count - copied)
      target.set(first.bytes.subarray(0, part), copied)
      copied += part
      if (part === first.bytes.length) this.#arrived.shift()
      else this.#arrived[0] = { bytes: first.bytes.subarray(part) }
    }
    this.#arrivedBytes -= copied
    this.peer.#acknowledged(copied)
    receiver.received(copied)
    this.#scheduleRead()
  }

  /**
   * The peer's program has read `count` bytes. If the sender waits for room in the window, it learns this after a
   * network delay.
   */
  #acknowledged(count: number): void {
    if (!this.#open) return
    const { network, peer } = this
    if (!network.passable(peer.machine, this.machine)) {
      network.scheduler.after(network.options.retransmitNs, network.wires, "acknowledge", () =>
        this.#acknowledged(count),
      )
      return
    }
    this.#unread -= count
    if (this.#queue.length > 0) this.#schedulePump(network.latencyNs(peer.machine, this.machine))
  }

  #closeIfBothEnded(): void {
    if (this.#endSent && this.#endRead && this.#queue.length === 0) this.#close(undefined)
  }

  /**
   * The process of this end died. The kernel informs the peer: with a reset if bytes were not read, otherwise with a
   * reset or a normal end, by chance.
   */
  #sayGoodbye(): void {
    const { peer, network } = this
    if (!this.#isAborted && this.#arrivedBytes === 0 && network.random.chance(0.5)) {
      if (!this.#endSent) this.#transmit({ end: true })
      this.#endSent = true
      return
    }
    const attempt = () => {
      if (!peer.#open) return
      if (!peer.machine.powered || this.isForgotten) return
      if (!network.passable(this.machine, peer.machine)) {
        network.scheduler.after(network.options.retransmitNs, network.wires, "reset again", attempt)
        return
      }
      peer.#close("ECONNRESET")
    }
    const delayNs = Math.max(
      network.latencyNs(this.machine, peer.machine),
      justAfter(this.#heldUpUntilNs) - network.scheduler.nowNs,
    )
    network.scheduler.after(delayNs, network.wires, "reset", attempt)
  }

  #close(code: string | undefined): void {
    if (!this.#open) return
    this.#open = false
    this.network.forget(this)
    if (code !== undefined)
      this.#closeError = new NetworkError(code, `${this.remoteAddress}:${this.remotePort}: ${code}`)
    const abandoned = this.#queue
    this.#queue = []
    this.#queuedBytes = 0
    this.#arrived = []
    this.#arrivedBytes = 0
    if (abandoned.length > 0) {
      this.#later("sent", () => {
        for (const queued of abandoned) queued.sent?.()
      })
    }
    if (this.#receiver !== undefined) this.#reportClosed()
  }

  #reportClosed(): void {
    const receiver = this.#receiver!
    // `closed` comes after the abandoned payloads: their owners release the memory first.
    this.#later("closed", () => receiver.closed(this.#closeError), 1)
  }
}
