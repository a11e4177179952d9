/**
 * Counts the requests and bytes on the simulated network, and the real CPU time of the active controller.
 *
 * Simulated time does not contain CPU time, so each event of the controller is measured with `stopwatch.ts`. This
 * includes the controller's simulated disk and network. It has no effect on the run.
 */
import { metadata } from "../../src/core/protocol/messages/metadata.js"
import { fetch } from "../../src/core/protocol/messages/fetch.js"
import { arrivalLabel } from "../../src/core/sim/connection.js"
import type { FrameWatcher, WireFrame } from "../../src/core/sim/wire-tap.js"
import type { Member, Nodes } from "./nodes.js"
import { startStopwatch } from "./stopwatch.js"

export class Load {
  metadataResponses = 0
  metadataBytes = 0
  metadataBytesMost = 0
  /** The most responses in one second of the clock. */
  metadataPerSecondMost = 0
  /** Fetch requests between brokers. */
  replicaFetches = 0
  /** These four count for the active controller. */
  controllerRequests = 0
  controllerSentBytes = 0
  controllerCpuMs = 0
  /** The part of its CPU time in events that append metadata records. */
  decisionsCpuMs = 0
}

export class Meters implements FrameWatcher {
  load = new Load()
  /** By the name of the machine, and by the name of the event in which its packets arrive. */
  readonly #members = new Map<string, Member>()
  #second = 0
  #responsesInSecond = 0
  #hasDecided = false
  /** Undefined: the current event does not belong to the active controller. */
  #endMeasurement: (() => number) | undefined

  constructor(private readonly nodes: Nodes) {
    for (const member of nodes.all)
      this.#members.set(member.machine.name, member).set(arrivalLabel(member.machine), member)
    const { network, scheduler } = nodes.world
    network.watcher = this
    scheduler.onEvent = (owner, what) => this.#onEvent(this.#members.get(owner === network.wires ? what : owner.name))
    nodes.onDecision = () => {
      this.#hasDecided = true
    }
  }

  passes({ from, to, api, bytes, request }: WireFrame): number {
    const { load } = this
    const sender = this.#members.get(from)
    const receiver = this.#members.get(to)
    const { active } = this.nodes
    if (sender !== undefined && sender === active) load.controllerSentBytes += bytes.length
    if (request !== undefined) {
      if (api === metadata && receiver === undefined) this.#onMetadata(bytes.length)
    } else if (receiver !== undefined && receiver === active) load.controllerRequests += 1
    else if (api === fetch && sender?.role === "broker" && receiver?.role === "broker") load.replicaFetches += 1
    return 0
  }

  #onMetadata(bytes: number): void {
    const { load } = this
    const second = Math.floor(this.nodes.world.nowMs / 1000)
    if (second !== this.#second || load.metadataResponses === 0) this.#responsesInSecond = 0
    this.#second = second
    load.metadataResponses += 1
    load.metadataBytes += bytes
    load.metadataBytesMost = Math.max(load.metadataBytesMost, bytes)
    load.metadataPerSecondMost = Math.max(load.metadataPerSecondMost, ++this.#responsesInSecond)
  }

  /** Ends the measurement of the last event. */
  stop(): void {
    this.#onEvent(undefined)
  }

  /** Measures only events of the active controller, because this takes slow system calls. */
  #onEvent(member: Member | undefined): void {
    const usedMs = this.#endMeasurement?.() ?? 0
    this.load.controllerCpuMs += usedMs
    if (this.#hasDecided) this.load.decisionsCpuMs += usedMs
    this.#hasDecided = false
    this.#endMeasurement = member !== undefined && member === this.nodes.active ? startStopwatch() : undefined
  }
}
