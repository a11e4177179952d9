/**
 * Sends old requests to controllers a second time, as a retry on a slow connection may do.
 *
 * Stores a limited number of requests unchanged. They are sent from a machine that is not a node, so that the checkers
 * do not attribute them to the original sender. Responses are ignored.
 */
import type { Receiver } from "../../../src/core/env/env.js"
import { Errors } from "../../../src/core/protocol/errors.js"
import { alterPartition } from "../../../src/core/protocol/messages/alter-partition.js"
import type { SimulatedNode } from "../../../src/core/sim/node.js"
import type { SeededRandom } from "../../../src/core/sim/random.js"
import type { WireFrame } from "../../../src/core/sim/wire-tap.js"
import { controllerPort } from "./model.js"
import { decodeRequest, decodeResponse } from "./watch-requests.js"

/** Requests to controllers that are valid only when they are sent, and must have no effect later. */
const replayedApis = [
  "AlterPartition",
  "BrokerHeartbeat",
  "AssignReplicasToDirs",
  "Vote",
  "BeginQuorumEpoch",
  "EndQuorumEpoch",
] as const

/** Maximum number of each kind. */
const kept = 16

const deaf: Receiver = {
  buffer: () => Buffer.allocUnsafe(65_536),
  received: () => {},
  ended: () => {},
  closed: () => {},
}

export class Replays {
  readonly #kept = new Map<string, { readonly to: string; readonly frame: Buffer }[]>()

  constructor(
    readonly controllers: readonly SimulatedNode[],
    readonly random: SeededRandom,
  ) {}

  passed(frame: WireFrame): void {
    if (frame.request !== undefined && frame.api.key === alterPartition.key) this.#answered(frame, frame.request)
    if (frame.request !== undefined || !(replayedApis as readonly string[]).includes(frame.api.name)) return
    let others = this.#kept.get(frame.api.name)
    if (others === undefined) this.#kept.set(frame.api.name, (others = []))
    // Keeps a sample of all requests: old ones stay for a while.
    if (others.length === kept && !this.random.chance(0.3)) return
    const size = Buffer.alloc(4)
    size.writeInt32BE(frame.bytes.length)
    const one = { to: frame.to, frame: Buffer.concat([size, frame.bytes]) }
    if (others.length < kept) others.push(one)
    else others[this.random.int(kept)] = one
  }

  /** A refused proposal may be accepted later. Unless its sender has repeated it, no network has a copy of it. */
  #answered(response: WireFrame, request: WireFrame): void {
    const answers = decodeResponse(alterPartition, response).topics.flatMap(({ partitions }) => partitions)
    if (answers.every(({ errorCode }) => errorCode !== Errors.INELIGIBLE_REPLICA)) return
    if (decodeRequest(alterPartition, request).isRepeated) return
    const others = this.#kept.get(request.api.name)?.filter(({ frame }) => !frame.subarray(4).equals(request.bytes))
    if (others?.length) this.#kept.set(request.api.name, others)
    else this.#kept.delete(request.api.name)
  }

  /** Sends one of them again, to the original node or to another one, which may be the leader by now. */
  async again(from: SimulatedNode): Promise<void> {
    if (this.#kept.size === 0) return
    const { to, frame } = this.random.pick(this.random.pick([...this.#kept.values()]))
    const host = this.random.chance(0.3)
      ? this.random.pick(this.controllers)
      : this.controllers.find(({ name }) => name === to)
    if (host === undefined) return
    try {
      const connection = await from.env.network.connect({ host: host.address, port: controllerPort })
      connection.receive(deaf)
      connection.send([frame])
      from.env.timers.after(2_000, () => connection.destroy())
    } catch {
      // The node is not running.
    }
  }
}
