/**
 * Runs complete Ottla nodes on simulated machines in this process.
 *
 * Starts, stops and kills the nodes, and holds their disks and settings. `WorldTime` decides how time passes,
 * `faults.ts` which requests fail. Invariant: a dead node has no further effect, in memory or through a port.
 */
import { Node } from "../node/node.js"
import { loadServerConfig, type ServerConfig } from "../../core/config/server-config.js"
import { ConfigError, TimeoutError } from "../../client/errors.js"
import type { Connection, Disk, Env, Network, Timer } from "../../core/env/env.js"
import type { Names } from "../../core/sim/names.js"
import type { SimulatedNode } from "../../core/sim/node.js"
import type { World } from "../../core/sim/world.js"
import { pauseMsMax, type ShortPauses } from "./short-pauses.js"

/** Passes time on to the nodes. */
export interface WorldTime {
  envOf(machine: SimulatedNode): Env
  /** Settles with the result of `work`, and lets time pass if `work` needs it. */
  passUntil<T>(work: Promise<T>): Promise<T>
  /** Resolves after this time. */
  sleep(ms: number): Promise<void>
  /** Lets this time pass, and resolves when everything that was due has been done. */
  advance(ms: number): Promise<void>
  /** The time that has passed in jumps. */
  readonly skippedMs?: () => number
  /** Only with a manual clock. */
  readonly pauses?: ShortPauses | undefined
}

/** Wraps the connections that clients open to a node. */
export interface Gate {
  /** Returns the connection that the node uses. */
  admit(member: Member, connection: Connection): Connection
}

/** A TCP port of this machine that leads to a node's listener. */
export interface Port {
  readonly port: number
  open(accept: (connection: Connection) => void): Promise<void>
  /** Called when the connection is closed. */
  forget(connection: Connection): void
  stopAccepting(): Promise<void>
  /** Stops listening, and closes all connections. */
  close(): Promise<void>
}

/** A directory of this machine, with one folder for each node. */
export interface Files {
  readonly directory: string
  /** The files for one process. `isDead` tells whether the process was killed. */
  open(isDead: () => boolean): Disk & { abandon(): Promise<void> }
}

export interface Member {
  readonly id: number
  readonly machine: SimulatedNode
  settings: Readonly<Record<string, string>>
  /** Host name for clients in this process. */
  readonly host: string
  readonly clientPort: number
  /** The port for the harness and the other brokers. It needs no login. */
  readonly internalPort: number
  readonly port: Port | undefined
  /** Undefined while the node is not running. */
  node: Node | undefined
  isStarting: boolean
  /** Files that the last process had open. */
  files: (Disk & { abandon(): Promise<void> }) | undefined
}

export interface ClusterOptions {
  readonly count: number
  /** Begins the names of its machines, if a world has several clusters. */
  readonly prefix?: string
  readonly settings: Readonly<Record<string, string>>
  /** One for each node, or empty. */
  readonly ports: readonly Port[]
  /** Real files, used instead of the simulated disks. */
  readonly files: Files | undefined
  readonly gate: Gate
  /** Clients must log in. */
  readonly hasSasl?: boolean
  /** Called when a node stops by itself. */
  onFatal(id: number, reason: string): void
}

export const clientPort = 9092
const controllerPort = 9093
/** Only in memory. A test cannot ask for this port, because it needs privileges. */
const internalPort = 92
/** Measured by the world's clock. */
const startMsMax = 60_000

/**
 * Settings for fast tests: small internal topics, no delay before the assignment of a group, and no frequent
 * heartbeats for a single node.
 */
export const testSettings: Readonly<Record<string, string>> = {
  "offsets.topic.num.partitions": "4",
  "group.initial.rebalance.delay.ms": "0",
  "group.streams.initial.rebalance.delay.ms": "0",
  "group.consumer.assignment.interval.ms": "0",
  "group.streams.assignment.interval.ms": "0",
  "group.share.assignment.interval.ms": "0",
  "share.coordinator.state.topic.num.partitions": "4",
  "ottla.hot.cache.bytes": String(16 << 20),
  "ottla.frame.buffer.pool.bytes": String(16 << 20),
}

const aloneSettings: Readonly<Record<string, string>> = {
  "offsets.topic.replication.factor": "1",
  "broker.heartbeat.interval.ms": "60000",
  "broker.session.timeout.ms": "600000",
}

export class TestCluster {
  readonly members: readonly Member[]
  /** The machine of the test's clients. It keeps running when brokers are killed. */
  readonly clients: SimulatedNode
  /** The machine that sends the harness's own requests. Faults do not affect it. */
  readonly observer: SimulatedNode
  /** The machines of stream applications. */
  readonly applications: SimulatedNode[] = []

  constructor(
    readonly world: World,
    readonly time: WorldTime,
    private readonly options: ClusterOptions,
  ) {
    const { count, ports, prefix = "" } = options
    const members = Array.from({ length: count }, (_, index): Member => {
      const id = index + 1
      const machine = world.addNode(`${prefix}broker-${id}`)
      return {
        id,
        machine,
        host: ports[index] === undefined ? machine.name : "127.0.0.1",
        clientPort: ports[index]?.port ?? clientPort,
        internalPort: options.hasSasl ? internalPort : (ports[index]?.port ?? clientPort),
        port: ports[index],
        node: undefined,
        isStarting: false,
        files: undefined,
        settings: {},
      }
    })
    const voters = members.map(({ id, machine }) => `${id}@${machine.address}:${controllerPort}`).join(",")
    for (const member of members) member.settings = this.#settingsOf(member, voters)
    this.members = members
    this.clients = world.addNode(`${prefix}clients`)
    this.observer = world.addNode(`${prefix}observer`)
  }

  #settingsOf(member: Member, voters: string): Record<string, string> {
    const { machine, id, host, clientPort } = member
    const isAlone = this.options.count === 1
    const name = this.options.hasSasl ? "SASL_PLAINTEXT" : "PLAINTEXT"
    const internal = this.options.hasSasl ? [`PLAINTEXT://${machine.address}:${internalPort}`] : []
    const listeners = [`${name}://${machine.address}:${clientPort}`, ...internal]
    if (!isAlone) listeners.push(`CONTROLLER://${machine.address}:${controllerPort}`)
    return {
      ...testSettings,
      ...(isAlone ? aloneSettings : { "controller.quorum.voters": voters }),
      "node.id": String(id),
      listeners: listeners.join(","),
      "advertised.listeners": [`${name}://${host}:${clientPort}`, ...internal].join(","),
      "log.dirs": this.options.files === undefined ? "/data" : `${this.options.files.directory}/broker-${id}`,
      ...this.options.settings,
    }
  }

  /** "host:port,...": names in memory, or ports of this machine. */
  get bootstrap(): string {
    return this.members.map(({ host, clientPort }) => `${host}:${clientPort}`).join(",")
  }

  /** For the harness. */
  get internalBootstrap(): string {
    return this.options.hasSasl
      ? this.members.map(({ machine }) => `${machine.address}:${internalPort}`).join(",")
      : this.bootstrap
  }

  member(id: number): Member {
    const found = this.members.find((member) => member.id === id)
    if (found === undefined)
      throw new ConfigError(`there is no broker ${id}; the brokers are 1 to ${this.members.length}`)
    return found
  }

  /**
   * Errors: ConfigError for invalid settings; StartError; TimeoutError if the nodes do not serve within `startMsMax`.
   *         They may still start later.
   */
  async start(ids: readonly number[] = this.members.map(({ id }) => id)): Promise<void> {
    const members = ids.map((id) => this.member(id))
    let timer: Timer | undefined
    const late = new Promise<never>((_, reject) => {
      timer = this.time
        .envOf(this.observer)
        .timers.after(startMsMax, () => reject(new TimeoutError(this.#whyLate(ids))))
    })
    const started = Promise.all(members.map((member) => this.#boot(member)))
    try {
      await this.time.passUntil(Promise.race([started, late]))
    } finally {
      timer?.cancel()
    }
  }

  #whyLate(ids: readonly number[]): string {
    const running = this.members.filter(({ node }) => node !== undefined).map(({ id }) => id)
    const majority = Math.floor(this.members.length / 2) + 1
    return `broker ${ids.join(", ")}: not serving after ${startMsMax} ms. A broker needs ${majority} of ${this.members.length} to run: those that do are ${running.join(", ") || "none"}`
  }

  async #boot(member: Member): Promise<void> {
    const { machine } = member
    if (member.node !== undefined) throw new ConfigError(`broker ${member.id} is already running`)
    const config = configOf(member.settings)
    // Ends a start that failed or is not finished.
    if (member.isStarting) this.crash(member.id)
    if (!machine.alive) machine.restart()
    member.isStarting = true
    const { incarnation } = machine
    const env = this.#processEnv(machine, pauseMsMax)
    const onFatal = (reason: string) => {
      if (!incarnation.alive) return
      this.crash(member.id)
      this.options.onFatal(member.id, reason)
    }
    await member.files?.abandon()
    member.files = this.options.files?.open(() => !incarnation.alive)
    const disk = member.files ?? env.disk
    const network = this.#networkOf(member, env.network)
    const node = await Node.start({ ...env, network, disk }, config, {
      insecure: true,
      isTemporary: true,
      skippedMs: this.time.skippedMs,
      hostname: machine.name,
      onFatal,
    })
    if (!incarnation.alive) return
    member.node = node
    member.isStarting = false
  }

  #networkOf(member: Member, network: Network): Network {
    const { incarnation } = member.machine
    return {
      // Brokers connect to each other by the same addresses as clients.
      connect: (address) => this.networkFor(network).connect(address),
      listen: async (address, accept) => {
        const guarded = (connection: Connection) => accept(this.options.gate.admit(member, connection))
        const isForClients = address.port === member.clientPort
        const listener = await network.listen(address, isForClients ? guarded : accept)
        const { port } = member
        if (!isForClients || port === undefined) return listener
        await port.open((connection) => {
          if (incarnation.alive) guarded(connection)
          else connection.destroy()
        })
        return {
          host: listener.host,
          port: listener.port,
          close: async () => {
            await Promise.all([listener.close(), port.stopAccepting()])
          },
        }
      },
    }
  }

  /** Ends the process immediately (`kill`), or the machine with all data that was not synced (`power`). */
  crash(id: number, how: "kill" | "power" = "kill"): void {
    const member = this.member(id)
    member.node = undefined
    member.isStarting = false
    void member.port?.close()
    member.machine.crash(how)
  }

  async stop(id: number): Promise<void> {
    const member = this.member(id)
    const { node, machine } = member
    if (node !== undefined) await this.time.passUntil(node.stop())
    member.node = undefined
    await member.port?.close()
    machine.crash("kill")
  }

  /** Copies the files as the programs see them: the data that would remain if all processes were killed now. */
  copyDisks(): Names[] {
    return this.members.map(({ machine }) => machine.disk.names.copy())
  }

  /** Replaces the data of all disks. Only allowed while no node runs. */
  putDisks(disks: readonly Names[]): void {
    for (const [index, { machine }] of this.members.entries()) machine.disk.replaceWith(disks[index]!.copy())
  }

  addApplication(): SimulatedNode {
    const machine = this.world.addNode(`streams-${this.applications.length + 1}`)
    this.applications.push(machine)
    return machine
  }

  /** The environment of one client on this machine. */
  envOf(machine: "clients" | "observer" | SimulatedNode, ownPauseMsMax = pauseMsMax): Env {
    const env = this.#processEnv(typeof machine === "string" ? this[machine] : machine, ownPauseMsMax)
    return { ...env, network: this.networkFor(env.network) }
  }

  #processEnv(machine: SimulatedNode, ownPauseMsMax: number): Env {
    const env = this.time.envOf(machine)
    return this.time.pauses?.envFor(env, machine.incarnation, ownPauseMsMax) ?? env
  }

  /** Returns a network that connects to a broker by its advertised address. */
  networkFor(network: Network): Network {
    return {
      listen: (address, accept) => network.listen(address, accept),
      connect: (address) => {
        const member = this.members.find(({ host, clientPort }) => host === address.host && clientPort === address.port)
        return network.connect(member === undefined ? address : { ...address, host: member.machine.address })
      },
    }
  }
}

/** Errors: ConfigError. */
export function configOf(settings: Readonly<Record<string, string>>): ServerConfig {
  const { config, errors } = loadServerConfig({ overrides: settings })
  if (config === undefined) throw new ConfigError(`settings: ${errors.join("; ")}`)
  return config
}
