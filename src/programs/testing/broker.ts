/**
 * The broker of `ottla/testing`: one broker or three, inside the process of a test.
 *
 * Offers everything that a test does with it: clients, data, time, faults, crashes and copies. The nodes run the
 * complete server code (`cluster.ts`) on simulated machines. `createBroker` runs them in real time, unless the test
 * moves the clock itself; `simulate` runs them in virtual time.
 */
import type { ConsumerRecord, RecordMetadata } from "../../client/record.js"
import { ClientCore } from "../../client/core.js"
import { ClosedError, ConfigError, notStored } from "../../client/errors.js"
import type { ClientOptions, ProducerConfig, TransactionalProducerConfig } from "../../client/options/options.js"
import type { Producer } from "../../client/producer/producer.js"
import type { ProducerRecord } from "../../client/producer-record.js"
import type { TransactionalProducer } from "../../client/transactions/transactional-producer.js"
import { type DecodingTopic, nameOfTopic, type ReadTopic } from "../../client/options/read-topics.js"
import type { Topic, TypedProducerRecord } from "../../client/typed/topic.js"
import type { FetchWaits } from "../../client/queue/fetch-plan.js"
import type { Env } from "../../core/env/env.js"
import { defaultDiskOptions, type DiskOptions, type SimulatedDisk } from "../../core/sim/disk.js"
import type { Names } from "../../core/sim/names.js"
import type { LogLine, World } from "../../core/sim/world.js"
import { detailsOf, problemOfShape } from "../../client/producer/record-problems.js"
import type { Topology } from "../../streams/dsl/topology.js"
import type { TestCluster, WorldTime } from "./cluster.js"
import { type Duration, durationMs } from "../../client/options/duration.js"
import type { Faults } from "./faults.js"
import { copyObjects, putObjects, type StoredObjects } from "./stored-objects.js"
import { Observer, type RecordsOptions, type TopicSpec, type TopicState } from "./observer.js"
import type { RealWorld } from "./real-world.js"
import { manualClientDefaults, manualProducerDefaults, pauseMsMax } from "./short-pauses.js"
import { TestStreams, type TestStreamsConfig } from "./streams.js"
import { Until } from "./until.js"
import type { RegistryClient } from "../../client/schema/registry-client.js"
import type { TestRegistry } from "./registry.js"
import type { TestUser } from "./security.js"
import type { Renewable } from "../../client/options/renewable.js"
import { refuseUnknownOptions } from "../../client/options/unknown-options.js"

/** The HTTP API of a test broker. */
export interface HttpApi {
  readonly url: string
  /** Refuses new connections, finishes the accepted requests and leaves the consumer groups. */
  finish(): Promise<void>
  /** Closes the sockets. */
  close(): void
}

export interface BrokerParts {
  readonly world: World
  readonly cluster: TestCluster
  readonly time: WorldTime
  readonly faults: Faults
  /** Reasons of brokers and stream applications that stopped by themselves. */
  readonly failures: string[]
  /** The broker adds those that it starts. */
  readonly applications: TestStreams[]
  /** False: the files are real, so that disk faults and snapshots are not available. */
  readonly isInMemory: boolean
  readonly users?: ReadonlyMap<string, TestUser>
  /** The authority of the ports' certificate. */
  readonly ca?: string | undefined
  /** Undefined in `simulate`. */
  readonly real?: RealWorld
  readonly http?: HttpApi | undefined
  readonly registry?: TestRegistry | undefined
  fork(state: BrokerState): Promise<Broker>
  onClosed(): Promise<void>
}

/**
 * All data on the disks of the brokers, and the time at which it was copied. Made by `snapshot`; can be restored any
 * number of times.
 */
export class BrokerState {
  constructor(
    readonly disks: readonly Names[],
    readonly wallMs: number,
    readonly objects: StoredObjects = new Map(),
  ) {}
}

export interface BrokerClock {
  /** Time of the brokers' clock, in milliseconds since 1970. */
  readonly nowMs: number
  /**
   * Changes the time immediately: "8 days", "1h 30m", or milliseconds. Resolves when everything that was due in this
   * time has been done.
   */
  advance(duration: Duration): Promise<void>
}

/** A string is a record with this value. */
export type RecordToStore = string | Omit<ProducerRecord, "topic">

type Records<R> = readonly (R | readonly R[])[]

/** Faults of the disk of one broker or of all brokers. `faults.clear()` ends them. */
export interface BrokerDisk {
  /** The disk has no free space left. */
  full(): void
  /** Each disk operation takes this long. */
  slow(duration: Duration): void
  /**
   * Writes and syncs fail from now on. A broker whose only disk fails stops by itself (see `failures`); call `restart`
   * after `faults.clear()`.
   */
  fail(): void
}

export interface CrashOptions {
  /** Default: all running brokers. */
  readonly broker?: number
  /** Also lose data that was not synced, as when the machine loses power. */
  readonly power?: boolean
}

/** Maximum time for closing clients, by the brokers' clock: longer than the delivery time-out of a producer. */
const clientCloseMsMax = 300_000

export class Broker implements AsyncDisposable {
  /** The clock of the brokers, a `BrokerClock`. */
  readonly clock: BrokerClock
  /** Makes requests fail or wait; see `Faults`. */
  readonly faults: Faults
  /** The disks of all brokers, a `BrokerDisk`. */
  readonly disk: BrokerDisk
  /** Waits for a state of the brokers; see `Until`. */
  readonly until: Until
  readonly #observer: Observer
  #own: { readonly client: ClientCore; readonly producer: Producer } | undefined
  readonly #clients = new Set<ClientCore>()
  #closing: Promise<void> | undefined

  constructor(private readonly parts: BrokerParts) {
    const { cluster, time, faults } = parts
    this.#observer = new Observer(cluster, () => cluster.envOf("observer").network)
    this.clock = {
      get nowMs() {
        return time.envOf(cluster.observer).clock.wallMs()
      },
      advance: async (duration) => time.advance(durationMs(duration)),
    }
    this.faults = faults
    this.disk = this.diskOf()
    this.until = new Until(this.#observer, time, () => cluster.envOf("observer").clock.monotonicMs(), parts.real)
  }

  /**
   * Addresses for Kafka clients: "127.0.0.1:PORT" if the broker has a port, otherwise a name that only `client()` can
   * connect to. Three brokers have three addresses, separated by commas.
   */
  get bootstrap(): string {
    return this.parts.cluster.bootstrap
  }

  /** The address of the HTTP API: "http://127.0.0.1:PORT". Errors: ConfigError if the broker does not serve it. */
  get httpUrl(): string {
    const { http } = this.parts
    if (http === undefined) throw new ConfigError("this broker has no HTTP API; create it with http: true")
    return http.url
  }

  /**
   * A client of the schema registry, connected in memory and with all rights. It is the option `registry` of
   * `schema()`. Errors: ConfigError if the broker was created without it.
   */
  get registry(): RegistryClient {
    const { registry } = this.parts
    if (registry === undefined)
      throw new ConfigError("this broker has no schema registry; create it with registry: true")
    return registry.client
  }

  /** The option `tls` of a client for the port, and `ssl` of kafkajs. Errors: ConfigError if the broker has no TLS. */
  tls(): { ca: string } {
    const { ca } = this.parts
    if (ca === undefined) throw new ConfigError("this broker has no TLS; create it with tls: true")
    return { ca }
  }

  /** The option `sasl` of a client or of kafkajs. Errors: ConfigError if the name is not in `users`. */
  sasl(username: string): { mechanism: "scram-sha-256"; username: string; password: string } {
    const user = this.parts.users?.get(username)
    if (user === undefined) throw new ConfigError(`${username} is not in the option users of this broker`)
    return { mechanism: "scram-sha-256", username, password: user.password }
  }

  /** The last 2,000 log lines of the brokers. */
  get log(): readonly LogLine[] {
    return this.parts.world.logLines
  }

  /** Reasons of brokers and stream applications that stopped by themselves, oldest first. */
  get failures(): readonly string[] {
    return this.parts.failures
  }

  /** Ids of the running brokers. */
  get running(): readonly number[] {
    return this.parts.cluster.members.filter(({ node }) => node !== undefined).map(({ id }) => id)
  }

  /**
   * Creates a client that is connected in memory, without TLS, and uses the broker's clock. Closing the broker closes
   * the client.
   */
  client(options: Renewable<Omit<ClientOptions, "bootstrap">> = {}): ClientCore {
    this.#mustBeOpen()
    const client = this.#clientOn("clients", { ...options, tls: false, bootstrap: this.bootstrap })
    this.#clients.add(client)
    return client
  }

  /**
   * Starts a process of a stream application on a machine of its own, with the broker's network and clock. Closing the
   * broker closes it. Errors: those of `new Streams` and of its `start`.
   */
  async streams(topology: Topology, options: Renewable<TestStreamsConfig>): Promise<TestStreams> {
    this.#mustBeOpen()
    const { cluster, failures, applications } = this.parts
    const streams = new TestStreams(cluster, topology, options, (reason) => failures.push(reason))
    applications.push(streams)
    await streams.start()
    return streams
  }

  #clientOn(machine: "clients" | "observer", options: Renewable<ClientOptions>): ClientCore {
    const { cluster, time } = this.parts
    const forget = (closed: ClientCore) => void this.#clients.delete(closed)
    return new BrokerClient(cluster.envOf(machine), options, time.pauses !== undefined, forget)
  }

  #mustBeOpen(): void {
    if (this.#closing !== undefined) throw new ClosedError("the broker")
  }

  /** Creates topics. Errors: BrokerError with the broker's message. */
  createTopics(topics: Readonly<Record<string, number | TopicSpec>>): Promise<void> {
    this.#mustBeOpen()
    return this.#observer.createTopics(topics)
  }

  /** Returns all topics, internal ones included, with their partitions, end offsets and leaders. */
  topics(): Promise<TopicState[]> {
    this.#mustBeOpen()
    return this.#observer.topics()
  }

  /** Returns all records of a topic, ordered by partition and offset. A typed topic decodes them. */
  records<R>(topic: DecodingTopic<R>, options?: RecordsOptions): Promise<R[]>
  records(topic: string, options?: RecordsOptions): Promise<ConsumerRecord[]>
  records(topic: ReadTopic, options: RecordsOptions = {}): Promise<unknown[]> {
    this.#mustBeOpen()
    refuseUnknownOptions("records", options, { isolationLevel: true })
    return typeof topic === "string" ? this.#observer.records(topic, options) : this.#decoded(topic, options)
  }

  async #decoded(topic: DecodingTopic, options: RecordsOptions): Promise<unknown[]> {
    const records = await this.records(nameOfTopic(topic), options)
    return Promise.all(records.map((record) => topic.decode(record)))
  }

  /**
   * Stores records. `faults` do not affect this. A string is a record with this value. Resolves when the records are
   * stored. Pass many records as an array, which may have any length. A typed topic takes the records of its `send`.
   */
  produce<K, V, SentK, SentV>(
    topic: Topic<K, V, SentK, SentV>,
    ...records: Records<TypedProducerRecord<SentK, SentV>>
  ): Promise<RecordMetadata[]>
  produce(topic: string, ...records: Records<RecordToStore>): Promise<RecordMetadata[]>
  produce(topic: string | Topic<unknown, unknown>, ...records: Records<unknown>): Promise<RecordMetadata[]> {
    this.#mustBeOpen()
    if (typeof topic !== "string")
      return this.#encoded(topic, records.flat() as TypedProducerRecord<unknown, unknown>[])
    if (this.#own === undefined) {
      const client = this.#clientOn("observer", {
        bootstrap: this.parts.cluster.internalBootstrap,
        clientId: "ottla-testing",
      })
      this.#own = { client, producer: client.producer({ linger: 0 }) }
    }
    const complete: ProducerRecord[] = []
    for (const record of records.flat() as RecordToStore[]) {
      const given = typeof record === "string" ? { value: record } : record
      const problem = problemOfShape(given)
      if (problem !== undefined) return Promise.reject(notStored(new ConfigError(problem)))
      complete.push({ ...detailsOf(given), topic, key: given.key ?? null, value: given.value })
    }
    return this.#own.producer.sendAll(complete)
  }

  async #encoded<K, V>(topic: Topic<K, V>, records: readonly TypedProducerRecord<K, V>[]): Promise<RecordMetadata[]> {
    return this.produce(nameOfTopic(topic), await Promise.all(records.map(async (record) => topic.encode(record))))
  }

  /** Returns the disk of one broker, to give it faults. */
  diskOf(broker?: number): BrokerDisk {
    const { cluster } = this.parts
    const each = (change: (disk: SimulatedDisk) => void) => {
      this.#mustBeOpen()
      this.#mustBeInMemory("disk faults")
      for (const { id, machine } of cluster.members) if (broker === undefined || broker === id) change(machine.disk)
    }
    if (broker !== undefined) cluster.member(broker)
    return {
      full: () => each((disk) => void (disk.options.capacityBytes = disk.usedBytes)),
      slow: (duration) => {
        const range = { least: durationMs(duration) * 1e6, spread: 0 }
        each((disk) => void Object.assign(disk.options, { latencyNs: range, syncLatencyNs: range }))
      },
      fail: () => each((disk) => void Object.assign(disk.options, { syncErrorChance: 1, writeErrorChance: 1 })),
    }
  }

  #mustBeInMemory(what: string): void {
    if (!this.parts.isInMemory)
      throw new ConfigError(
        `${what}: not available with storage { directory }, because the files are real; leave storage out, or set it to "memory"`,
      )
  }

  /** Kills brokers immediately, without a clean shutdown. */
  async crash(options: CrashOptions = {}): Promise<void> {
    refuseUnknownOptions("crash", options, { broker: true, power: true })
    const { broker, power = false } = options
    this.#mustBeOpen()
    if (power) this.#mustBeInMemory("crash: power")
    const { cluster } = this.parts
    for (const id of broker === undefined ? this.running : [cluster.member(broker).id])
      cluster.crash(id, power ? "power" : "kill")
  }

  /** Stops brokers cleanly, as for maintenance. */
  async stop(broker?: number): Promise<void> {
    this.#mustBeOpen()
    const ids = broker === undefined ? this.running : [broker]
    await Promise.all(ids.map((id) => this.parts.cluster.stop(id)))
  }

  /** Starts brokers with the data on their disks. Running brokers are stopped cleanly first. Errors: StartError. */
  async restart(broker?: number): Promise<void> {
    this.#mustBeOpen()
    const { cluster } = this.parts
    const ids = broker === undefined ? cluster.members.map(({ id }) => id) : [cluster.member(broker).id]
    await Promise.all(ids.filter((id) => this.running.includes(id)).map((id) => cluster.stop(id)))
    await cluster.start(ids)
  }

  /** Copies everything on the disks, including all acknowledged records. This is cheap: it only copies bytes. */
  async snapshot(): Promise<BrokerState> {
    this.#mustBeOpen()
    this.#mustBeInMemory("snapshot")
    return new BrokerState(this.parts.cluster.copyDisks(), this.clock.nowMs, copyObjects(this.parts.world))
  }

  /**
   * Returns to the data of a snapshot. Brokers stop immediately and start with the copy, under the same addresses.
   * Clients connect again. The time does not go back.
   */
  async restore(state: BrokerState): Promise<void> {
    this.#mustBeOpen()
    this.#mustBeInMemory("restore")
    const { cluster } = this.parts
    if (state.disks.length !== cluster.members.length)
      throw new ConfigError(
        `restore: the state has ${state.disks.length} brokers, but this cluster has ${cluster.members.length}`,
      )
    await this.crash()
    cluster.putDisks(state.disks)
    putObjects(this.parts.world, state.objects)
    await cluster.start()
  }

  /**
   * Creates a second broker with a copy of all data. Its time is independent from now on. If this broker has a port,
   * the new one has another port.
   */
  async fork(): Promise<Broker> {
    return this.parts.fork(await this.snapshot())
  }

  /**
   * Closes the clients and brokers and stops the clock. Running handlers finish first. No handles or timers remain.
   * Records that no broker takes are discarded.
   */
  close(): Promise<void> {
    this.#closing ??= this.#close()
    return this.#closing
  }

  async #close(): Promise<void> {
    const { cluster, time, http, registry, applications, onClosed } = this.parts
    for (const streams of applications) await streams.close()
    this.#observer.close()
    const clients = [...this.#clients, ...(this.#own === undefined ? [] : [this.#own.client])]
    // Closing waits for a producer's records and for the leave request of a group member. No broker may be running to
    // answer them, so the wait has a limit.
    const patience = new Promise<void>((resolve) =>
      time.envOf(cluster.observer).timers.after(clientCloseMsMax, () => resolve()),
    )
    const closeAll = async (): Promise<void> => {
      // A running handler may use any client, and the registry.
      await Promise.allSettled(clients.map((client) => client.closeMembers()))
      await Promise.allSettled([...clients.map((client) => client.close()), http?.finish(), registry?.close()])
    }
    if (clients.length > 0 || http !== undefined || registry !== undefined)
      await time.passUntil(Promise.race([closeAll(), patience]))
    await onClosed()
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }
}

/** Ends all disk faults: writes succeed, there is free space, and operations take their usual time. */
export function healDisks(cluster: TestCluster, usual: Pick<DiskOptions, "latencyNs" | "syncLatencyNs">): void {
  const { capacityBytes } = defaultDiskOptions
  for (const { machine } of cluster.members) {
    machine.disk.heal()
    Object.assign(machine.disk.options, { capacityBytes, ...usual })
  }
}

const withDefaults = <T extends object>(options: T, defaults: T): T => ({
  ...defaults,
  ...Object.fromEntries(Object.entries(options).filter(([, value]) => value !== undefined)),
})

/** A client that reports when it is closed, and has shorter pauses with a manual clock. */
class BrokerClient extends ClientCore {
  constructor(
    env: Env,
    options: Renewable<ClientOptions>,
    private readonly isManual: boolean,
    private readonly onClosed: (client: BrokerClient) => void,
  ) {
    super(env, withDefaults(options, { tracing: true, ...(isManual && manualClientDefaults) }))
  }

  override producer(config: TransactionalProducerConfig): TransactionalProducer
  override producer(config?: ProducerConfig & { readonly transactionalId?: undefined }): Producer
  override producer(config: ProducerConfig = {}): Producer | TransactionalProducer {
    return super.producer(this.isManual ? withDefaults(config, manualProducerDefaults) : config)
  }

  protected override get fetchWaits(): FetchWaits {
    return this.isManual ? { ...super.fetchWaits, turnMs: pauseMsMax, openingMs: 0 } : super.fetchWaits
  }

  override async close(): Promise<void> {
    await super.close()
    if (this.openCount === 0) this.onClosed(this)
  }
}
