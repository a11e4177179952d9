/**
 * `createBroker`: starts a complete broker in this process, in a few milliseconds and in real time.
 *
 * Reads the options and puts the parts together: a simulated world without faults or latencies, the driver that runs it
 * in real time, and ports or directories if requested. Invariant: after `close`, no socket, file or timer of the broker
 * remains.
 */
import { ClientCore } from "../../client/core.js"
import { ConfigError } from "../../client/errors.js"
import { isLoopbackHost, resolveHttpListeners } from "../../core/config/http-listeners.js"
import { pause } from "../../core/env/waiting.js"
import { wallStartMs } from "../../core/sim/clock.js"
import { type LogLine, World } from "../../core/sim/world.js"
import { Broker, type BrokerState, type HttpApi, healDisks } from "./broker.js"
import { TestCluster, type WorldTime } from "./cluster.js"
import { directoryFiles } from "./directory-files.js"
import { exemptFrom, faultGate } from "./fault-gate.js"
import { Faults } from "./faults.js"
import { LiveTime } from "./live-time.js"
import type { TopicSpec } from "./observer.js"
import type { RealWorld } from "./real-world.js"
import {
  certificateOf,
  createUsersAndAcls,
  saslSettings,
  type SecurityOptions,
  securityProblem,
  usersOf,
} from "./security.js"
import { ignoredSettings, type TestSettings, textsOf } from "./settings.js"
import { putObjects } from "./stored-objects.js"
import { type PortTls, TcpPort } from "./tcp-port.js"
import { type OptionNames, refuseUnknownOptions } from "../../client/options/unknown-options.js"
import { loadBalancer } from "../node/parts/balancer.js"
import { type Time, timeMs } from "../../client/options/time.js"

export interface BrokerOptions extends SecurityOptions {
  /**
   * A port of 127.0.0.1 for any Kafka client. `0` chooses a free one. Three brokers use this port and the next two.
   * Default: no port, and only `client()` connects, in memory.
   */
  readonly port?: number | false
  /**
   * Serves the HTTP API at `httpUrl`. `true` chooses a free port of 127.0.0.1, a number chooses that port. The setting
   * `ottla.http.listeners` does the same. Default: no HTTP API.
   */
  readonly http?: boolean | number
  /** Provides `broker.registry`, a schema registry that needs no port. The HTTP API always has one. */
  readonly registry?: boolean
  /** Default: "memory". `{ directory }` keeps the data as a server would, in one folder for each broker. */
  readonly storage?: "memory" | { readonly directory: string }
  /** Broker settings with Kafka's names, as in server.properties. A setting without effect is refused. */
  readonly settings?: TestSettings
  /** Topics to create at the start: a number of partitions, or partitions and configs. */
  readonly topics?: Readonly<Record<string, number | TopicSpec>>
  /** Number of brokers. Default: 1. */
  readonly brokers?: 1 | 3
  /** Seed of generated ids and other random values: the same seed gives the same ids. Default: 1. */
  readonly seed?: string | number
  /**
   * With "manual", time passes only in `clock.advance` and while `until` waits; pauses of a few milliseconds end by
   * themselves. Default: "real"; `clock.advance` works there too.
   */
  readonly clock?: "real" | "manual"
  /** The time at which the clock starts, for tests with schedules. Default: the real time. */
  readonly now?: Time
}

/**
 * Resolves when the brokers serve requests. Errors: ConfigError, which names the option; StartError; NetworkError for a
 * port that is in use.
 */
export async function createBroker(options: BrokerOptions, real: RealWorld, state?: BrokerState): Promise<Broker> {
  check(options)
  const { brokers = 1, seed = 1, storage = "memory", port = options.tls ? 0 : false } = options
  const settings = settingsOf(options)
  const hasHttp = Boolean(settings[httpListeners])
  const users = usersOf(options)
  const hasSasl = options.users !== undefined
  const uses = { brokers, hasHttp, hasUsers: hasSasl, hasFiles: storage !== "memory" }
  for (const line of ignoredSettings(settings, uses)) real.warn(`createBroker: ${line}`)
  const certificate = options.tls ? await certificateOf(options.tls, real.wallMs()) : undefined
  const tls: PortTls | undefined = certificate && {
    context: await real.tls.context(certificate, true).catch((error: Error) => {
      throw new ConfigError(`createBroker: tls: ${error.message}`)
    }),
    onRefused: (reason) => cluster.observer.env.log.log("warn", "a TLS handshake has failed", { reason }),
  }
  // An import would complete outside the simulated time.
  if ((options.brokers ?? 1) > 1) await loadBalancer()
  const openRegistry = options.registry ? await (await import("./registry.js")).loadRegistry() : undefined
  const hasRealWork = storage !== "memory" || port !== false || hasHttp
  const wallMs = state?.wallMs ?? (options.now === undefined ? real.wallMs() : timeMs(options.now))
  const world = quietWorld(seed, wallMs, (line) => live.warnings.logged(line))
  const store = settings["rsm.config.storage.root"]
  if (store !== undefined) Object.assign(world.objects.bucket(store).faults, instantStore)
  const live: LiveTime = new LiveTime(world.scheduler, real, options.clock === "manual", hasRealWork)
  const time = liveWorldTime(live, () => cluster)
  const track = <T>(call: Promise<T>) => live.track(call)
  const failures: string[] = []
  const faults = new Faults(
    (chance) => world.random.chance(chance),
    () => healDisks(cluster, noTime),
  )
  const ports: TcpPort[] = []
  let http: HttpApi | undefined
  const machines = () => [cluster.clients, cluster.observer, ...cluster.applications]
  const endAll = async () => {
    http?.close()
    if (storage === "memory") for (const { id } of cluster.members) cluster.crash(id)
    else await Promise.all(cluster.members.map(({ id }) => cluster.stop(id)))
    for (const { files } of cluster.members) await files?.abandon()
    await Promise.all(ports.map((each) => each.close()))
    for (const machine of machines()) machine.crash("kill")
    live.close()
  }
  if (port !== false)
    for (let index = 0; index < brokers; index++) ports.push(await takePort(real, port, index, ports, track, tls))
  const cluster: TestCluster = new TestCluster(world, time, {
    count: brokers,
    settings: { ...(hasSasl && saslSettings(users)), ...settings },
    hasSasl,
    ports,
    files: storage === "memory" ? undefined : directoryFiles(real.disk, storage.directory, track),
    gate: faultGate(faults, time, () => exempt),
    onFatal: (id, reason) => void failures.push(`broker ${id}: ${reason}`),
  })
  const exempt = exemptFrom(cluster)
  live.keepAliveFor(
    () => machines().flatMap(({ alive, incarnation }) => (alive ? incarnation : [])),
    () => ports.some(({ hasConnections }) => hasConnections),
  )
  if (ports.length > 0 || hasHttp) live.warnings.watchFakeTimers()
  healDisks(cluster, noTime)
  try {
    if (state !== undefined) cluster.putDisks(state.disks)
    if (state !== undefined) putObjects(world, state.objects)
    const startedMs = live.nowMs
    await cluster.start()
    // The start of the nodes moves the virtual time forward. Set the clocks back, so that the broker's date equals the
    // test's.
    for (const { clock } of world.nodes.values()) clock.jump(startedMs - live.nowMs)
    if (hasHttp) http = await (await import("./http-api.js")).serveHttp(cluster, hasSasl)
    const broker = new Broker({
      world,
      cluster,
      time,
      faults,
      failures,
      applications: [],
      isInMemory: storage === "memory",
      users,
      ca: certificate?.ca ?? certificate?.cert,
      http,
      registry: openRegistry?.(cluster),
      real,
      fork: (copied) =>
        createBroker(
          {
            ...options,
            tls: certificate ?? false,
            topics: {},
            ...(port !== false && { port: 0 }),
            http: hasHttp,
            settings: withoutHttpListeners(settings),
          },
          real,
          copied,
        ),
      onClosed: endAll,
    })
    if (hasSasl && state === undefined) {
      const client = new ClientCore(time.envOf(cluster.observer), { bootstrap: cluster.internalBootstrap })
      await time.passUntil(createUsersAndAcls(client.admin(), options).finally(() => client.close()))
    }
    await time.passUntil(broker.createTopics(options.topics ?? {}))
    return broker
  } catch (error) {
    await endAll()
    throw error
  }
}

const noTime = { latencyNs: { least: 0, spread: 0 }, syncLatencyNs: { least: 0, spread: 0 } } as const

/** Neither a manual clock nor the harness's own reads wait for the world's time. */
const instantStore = { latencyMs: 0, latencyJitterMs: 0, bytesPerSecond: Number.POSITIVE_INFINITY } as const

/** A world without faults and latencies. A test can add them. */
function quietWorld(seed: string | number, wallMs: number, onLog: (line: LogLine) => void): World {
  return new World(seed, {
    onLog,
    network: { latencyNs: { least: 0, spread: 0 }, chunkBytesMax: 1 << 20 },
    interleaveChance: 0,
    buggifyArmChance: 0,
    nodes: { disk: { writeBackChance: 0, isInMemory: true }, clock: { wallSkewMs: wallMs - wallStartMs } },
  })
}

function liveWorldTime(live: LiveTime, cluster: () => TestCluster): WorldTime {
  return {
    envOf: (machine) => live.envOf(machine),
    passUntil: async (work) => (await live.hurry(work)).result,
    advance: (ms) => live.advance(ms),
    skippedMs: () => live.skippedMs,
    pauses: live.isManual ? live.pauses : undefined,
    sleep: (ms) => (live.isManual ? live.advance(ms, false) : pause(live.envOf(cluster().observer).timers, ms)),
  }
}

async function takePort(
  real: RealWorld,
  wanted: number,
  index: number,
  taken: readonly TcpPort[],
  track: <T>(call: Promise<T>) => Promise<T>,
  tls: PortTls | undefined,
): Promise<TcpPort> {
  try {
    return await TcpPort.take(real.network, wanted === 0 ? 0 : wanted + index, track, tls)
  } catch (error) {
    await Promise.all(taken.map((each) => each.close()))
    throw error
  }
}

const httpListeners = "ottla.http.listeners"

const withoutHttpListeners = ({ [httpListeners]: _, ...others }: TestSettings): TestSettings => others

/** The option `settings`, with the option `http` as a setting. Errors: ConfigError. */
function settingsOf(options: BrokerOptions): Record<string, string> {
  const { http } = options
  const settings = textsOf(options.settings)
  if (http !== undefined && httpListeners in settings)
    fail(`http and the setting ${httpListeners} do the same; leave one of them out`)
  if (http !== undefined && http !== false) settings[httpListeners] = `http://127.0.0.1:${http === true ? 0 : http}`
  const urls = settings[httpListeners]?.split(",").map((url) => url.trim()) ?? []
  if (resolveHttpListeners(urls, []).some(({ host, hasTls }) => hasTls || !isLoopbackHost(host)))
    fail(`settings: ${httpListeners}: the test broker serves only http:// on this machine; write http: true`)
  return settings
}

function fail(message: string): never {
  throw new ConfigError(`createBroker: ${message}`)
}

const isPort = (port: number): boolean => Number.isInteger(port) && port >= 0 && port <= 65_535

const known: OptionNames<BrokerOptions> = {
  port: true,
  http: true,
  storage: true,
  settings: true,
  topics: true,
  brokers: true,
  seed: true,
  now: true,
  clock: true,
  users: true,
  acls: true,
  tls: true,
  registry: true,
}

function check(options: BrokerOptions): void {
  const { port = false, http = false, storage = "memory", brokers = 1, clock = "real" } = options
  refuseUnknownOptions("createBroker", options, known)
  if (port !== false && !isPort(port))
    fail(`port: ${String(port)} is not a port number; write 0 for a free port, or false for none`)
  if (typeof http !== "boolean" && !isPort(http))
    fail(`http: ${String(http)} is not a port number; write true for a free port`)
  const problem = securityProblem(options)
  if (problem !== undefined) fail(problem)
  if (options.tls && options.port === false) fail("tls: it needs a port; leave port out")
  if (brokers !== 1 && brokers !== 3) fail(`brokers: ${String(brokers)} is not supported; write 1 or 3`)
  if (clock !== "real" && clock !== "manual") fail(`clock: ${String(clock)} is not supported; write "real" or "manual"`)
  if (options.now !== undefined && !(timeMs(options.now) > 0)) fail(`now: ${options.now} is not a time after 1970`)
  if (storage !== "memory" && typeof storage?.directory !== "string")
    fail(`storage: write "memory", or { directory: "some/path" }`)
}
