/**
 * The brokers and controllers of the large cluster: real nodes on simulated machines in racks.
 *
 * Starts, stops and kills them, and returns the metadata that they have. A node that ends by itself, or logs an error,
 * is a violation.
 */
import type { ServerConfig } from "../../src/core/config/server-config.js"
import { emptyImage, type MetadataImage } from "../../src/broker/metadata/image.js"
import { Node } from "../../src/programs/node/node.js"
import type { SimulatedNode } from "../../src/core/sim/node.js"
import type { LogLine, World } from "../../src/core/sim/world.js"
import { configOf } from "../../src/programs/testing/cluster.js"
import { untilSimulated } from "../harness/simulated-until.js"
import { ViolationError } from "../history.js"
import { type Address, brokerPort, controllerPort } from "../workloads/cluster/model.js"
import { minInsyncReplicas, racks } from "./size.js"

export interface Member {
  readonly id: number
  readonly role: "broker" | "controller"
  readonly rack: number
  readonly machine: SimulatedNode
  /** Undefined: the node is down or still starts. */
  node: Node | undefined
}

const firstControllerId = 1001
/** Limit of every wait for the cluster, in simulated time. */
const waitMsMax = 60_000
const lookMs = 10

export class Nodes {
  readonly brokers: readonly Member[]
  readonly controllers: readonly Member[]
  /** The controller that became active last. It may be down. */
  active: Member | undefined
  /** Called when the active controller appends the records of a decision. */
  onDecision: (() => void) | undefined
  #violation: string | undefined

  constructor(
    readonly world: World,
    brokers: number,
    private readonly settings: Readonly<Record<string, string>>,
  ) {
    const members = (role: Member["role"], firstId: number, length: number): Member[] =>
      Array.from({ length }, (_, index) => {
        const id = firstId + index
        return { id, role, rack: index % racks, machine: world.addNode(`${role}-${id}`), node: undefined }
      })
    this.brokers = members("broker", 1, brokers)
    this.controllers = members("controller", firstControllerId, racks)
  }

  get all(): Member[] {
    return [...this.controllers, ...this.brokers]
  }

  get bootstrap(): Address[] {
    return this.brokers.map(({ machine }) => ({ host: machine.address, port: brokerPort }))
  }

  isRunning(brokerId: number): boolean {
    return this.brokers[brokerId - 1]?.node !== undefined
  }

  /** The newest metadata that is committed. */
  get newestImage(): MetadataImage {
    let newest = emptyImage
    for (const { node } of this.controllers)
      if (node !== undefined && node.image.offset > newest.offset) newest = node.image
    return newest
  }

  /** The metadata that every running broker has. */
  get commonImage(): MetadataImage {
    let oldest = this.newestImage
    for (const { node } of this.brokers)
      if (node !== undefined && node.image.offset < oldest.offset) oldest = node.image
    return oldest
  }

  onLog({ node, level, message, fields }: LogLine): void {
    if (message === "this node is the active controller")
      this.active = this.controllers.find(({ machine }) => machine.name === node)
    if (level === "error") this.violated(`${node} logged an error: ${message} ${JSON.stringify(fields)}`)
  }

  violated(what: string): void {
    this.#violation ??= what
  }

  /** Errors: ViolationError if the condition is not met in time, or if there was any other violation. */
  async until(what: string, isMet: () => boolean): Promise<void> {
    const wait = { withinMs: waitMsMax, pass: () => this.world.sleep(lookMs) }
    await untilSimulated(this.world, what, () => this.#violation !== undefined || isMet(), wait)
    if (this.#violation !== undefined) throw new ViolationError(this.#violation)
  }

  async start(members: readonly Member[]): Promise<void> {
    for (const member of members) {
      const { machine } = member
      if (!machine.alive) machine.restart()
      const work = (site: string): void => {
        if (site === "decided") this.onDecision?.()
      }
      const onFatal = (reason: unknown): void => this.violated(`${machine.name} has ended: ${String(reason)}`)
      Node.start({ ...machine.env, work }, this.#configOf(member), { insecure: true, onFatal }).then((node) => {
        member.node = node
      }, onFatal)
    }
    await this.until("the nodes start", () => members.every(({ node }) => node !== undefined))
  }

  /** `kill`: the kernel resets the connections of the process. `power`: the machine is silent. */
  crash(member: Member, how: "kill" | "power"): void {
    member.node = undefined
    member.machine.crash(how)
  }

  async stop(member: Member): Promise<void> {
    void member.node!.stop().then(() => this.crash(member, "kill"))
    await this.until(`${member.machine.name} stops`, () => member.node === undefined)
  }

  #configOf({ id, role, rack, machine }: Member): ServerConfig {
    const voters = this.controllers.map((each) => `${each.id}@${each.machine.address}:${controllerPort}`)
    const isBroker = role === "broker"
    return configOf({
      "node.id": String(id),
      "process.roles": role,
      listeners: `${isBroker ? "PLAINTEXT" : "CONTROLLER"}://${machine.address}:${isBroker ? brokerPort : controllerPort}`,
      "controller.quorum.voters": voters.join(","),
      "log.dirs": "/data",
      "min.insync.replicas": String(minInsyncReplicas),
      ...(isBroker && { "broker.rack": `rack-${rack}` }),
      ...this.settings,
    })
  }
}
