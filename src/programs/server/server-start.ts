/**
 * `ottla server start`: runs a node, or several brokers on one machine, until a signal stops them.
 *
 * Exit codes: 0 stopped; 1 could not start, had to stop because of an error, or did not stop cleanly; 2 invalid
 * settings, or the node was removed from its cluster.
 */
import { hostname } from "node:os"
import { isRemoval } from "../../broker/metadata/removed-nodes.js"
import { Node, StartError } from "../node/node.js"
import { startError } from "../node/start-checks.js"
import { brokersThatFit, budgetSizes } from "../../core/config/budget-sizes.js"
import { loadServerConfig, type ServerConfig } from "../../core/config/server-config.js"
import type { Env, LogLevel } from "../../core/env/env.js"
import { levelMemory } from "../../core/env/log-levels.js"
import { createNodeEnv } from "../../core/env/node/index.js"
import { withObjects } from "../../core/env/node/objects/index.js"
import { NodeResources, processLimits } from "../../core/env/node/resources.js"
import { Samples } from "../../core/observe/exposition.js"
import { outliveReaders } from "../command/broken-pipe.js"
import { addressesOf } from "./broker-addresses.js"
import { setCollectorFlags } from "./collector-flags.js"
import { exitCodes, UsageError } from "../command/errors.js"
import { adjustHeapGrowth, hasRoomForGrowth } from "./heap-growth.js"
import { type HttpGateway, HttpStartError } from "./http-gateway.js"
import type { ChangedSettings, ServerFacts } from "./http-thread/thread.js"
import { refuseIgnoredVariables } from "./ignored-variables.js"
import { brokersOfMachine, brokersToRun } from "./machine-config.js"
import { NodeRecordThreads } from "./record-threads/record-threads.js"
import { runUntilStopped } from "../command/run-until-stopped.js"
import type { ReadyBroker, WorkerTask } from "./server-machine.js"
import { keepNewFilesPrivate, makeStoredFilesPrivate } from "./private-files.js"
import { readSettings, type SettingsInput, type SettingsSource } from "./server-settings.js"
import { type OwnAddress, ownAddressesOf, reachingOwn } from "./own-addresses.js"
import { openServerSockets } from "./server-sockets.js"
import { ServerState } from "./server-state.js"
import { serviceLines } from "./service-lines.js"
import { brokersSetting, parseBrokerCount } from "../../core/config/node-brokers.js"
import { HeldClients } from "./held-clients.js"

export interface StartOptions extends SettingsSource {
  /** Sets `ottla.node.brokers`, with priority over all other sources. */
  readonly brokers?: number | "auto"
  readonly insecure: boolean
  readonly log: "text" | "json"
  /** Default: info. */
  readonly logLevel?: LogLevel
  /** The option of `Node`, for a single broker. */
  readonly isForDevelopment?: boolean
  readonly preparation?: Preparation
}

/** Work that is done before the server is ready. With a single broker, the clients of `port` wait for its end. */
export interface Preparation {
  readonly port: number
  /** The connections of `env` do not wait. Resolves with the reasons why the server cannot be used. */
  run(env: Env): Promise<readonly string[]>
}

/** One node, or the brokers of a machine. */
interface Running {
  readonly ownAddresses: readonly OwnAddress[]
  readonly brokers: readonly ReadyBroker[]
  changedSettings(): ChangedSettings
  /** False: the stop was not clean. */
  stop(): Promise<boolean>
}

/** Resolves with 0 when the server runs, or with an exit code. `onConsole` gets the address of the console, if any. */
export async function startServer(options: StartOptions, onConsole?: (url: string) => void): Promise<number> {
  outliveReaders()
  const { ready, failed } = serviceLines(options.log)
  let input: SettingsInput
  try {
    const brokers = options.brokers === undefined ? [] : [`${brokersSetting}=${options.brokers}`]
    input = readSettings(process, { ...options, set: [...(options.set ?? []), ...brokers] })
    // The text of a container already has its variables.
    if (options.configText === undefined) refuseIgnoredVariables(process.env, input)
  } catch (error) {
    if (!(error instanceof UsageError)) throw error
    failed(error.message)
    return error.exitCode
  }
  const { config, warnings, errors } = loadServerConfig(input)
  if (config === undefined || errors.length > 0) {
    for (const error of errors) failed(error)
    return exitCodes.usage
  }
  keepNewFilesPrivate()
  // Keeps the process alive while the node waits for other nodes.
  setInterval(() => {}, 2 ** 30)
  const log = { json: options.log === "json", level: levelMemory(options.logLevel ?? "info") }
  const base = withObjects(createNodeEnv(log))
  for (const warning of warnings) base.log.log("warn", warning)
  // A node recovers from an end at any point of its start.
  let stop = async (): Promise<boolean> => true
  runUntilStopped(base, () => stop())
  let count = 1
  try {
    const limits = processLimits()
    const threads = brokersThatFit(limits.cores, limits.memoryBytes)
    count = await brokersToRun(base, config, parseBrokerCount(config.string(brokersSetting)!)!, threads)
    const env: Env = { ...base, resources: new NodeResources(count, limits) }
    const { httpConnections: connectionsMax, httpBodyBytes: bodyBytesInAllMax } = budgetSizes(env.resources, config)
    const state = new ServerState()
    const { insecure } = options
    const { api: http, monitoring } = await openServerSockets(env, config, { insecure, connectionsMax }, state)
    state.sources.push(() => http.samples())
    setCollectorFlags()
    const { preparation } = options
    const held = preparation && new HeldClients(env.network, preparation.port)
    const nodeEnv = held === undefined ? env : { ...env, network: held.network }
    const running = await (count === 1
      ? startNode(nodeEnv, config, options, threads, http, state)
      : startMachine(env, config, input, { insecure, log, nodes: count }, http, state))
    let stopping: Promise<boolean> | undefined
    stop = () => (stopping ??= http.close().then(running.stop))
    const { brokers, ownAddresses } = running
    const problems = (await preparation?.run(reachingOwn(nodeEnv, ownAddresses))) ?? []
    // A signal has come, and its handler ends the process.
    if (stopping !== undefined) return exitCodes.ok
    if (problems.length > 0) {
      for (const problem of problems) failed(problem)
      await stop()
      process.exit(exitCodes.failed)
    }
    held?.release()
    state.isStarting = false
    const endpoints = brokers.flatMap((broker) => broker.endpoints)
    if (monitoring.urls.length > 0) env.log.log("info", "probes and metrics are served", { at: monitoring.urls.join() })
    ready(readyText(brokers, [...addressesOf(endpoints), ...http.urls]))
    if (!config.isBroker) return exitCodes.ok
    const brokerIds = brokers.map(({ nodeId }) => nodeId)
    const facts: ServerFacts = { settings: input, brokerIds, endpoints, ownAddresses, insecure, log, bodyBytesInAllMax }
    serveHttp(reachingOwn(env, ownAddresses), config, http, running, facts, state)
    if (http.urls.length > 0 && config.bool("ottla.console.enable")) onConsole?.(http.urls[0]!)
    return exitCodes.ok
  } catch (thrown) {
    const error = startError(thrown)
    const isForUser = error instanceof StartError || error instanceof HttpStartError || count > 1
    failed(isForUser ? reasonText(error as Error) : ((error as Error).stack ?? String(error)))
    process.exit(exitCodeOf(String(error)))
  }
}

/** systemd does not start a node again after code 2. */
const exitCodeOf = (reason: string): number => (isRemoval(reason) ? exitCodes.usage : 1)

/** A port in use is the most frequent error, and the system reports it only as a code. */
function reasonText({ message }: Error): string {
  const taken = /EADDRINUSE.* (\S+:\d+)$/.exec(message)?.[1]
  return taken === undefined
    ? message
    : `${taken} is in use, perhaps by another broker; choose another port with --set listeners=PLAINTEXT://127.0.0.1:9192, or ottla dev --port 9192`
}

async function startNode(
  env: Env,
  config: ServerConfig,
  { insecure, isForDevelopment = false }: StartOptions,
  threads: number,
  http: HttpGateway,
  state: ServerState,
): Promise<Running> {
  makeStoredFilesPrivate(config)
  const ownAddresses = ownAddressesOf(config)
  const recordThreads = new NodeRecordThreads(env.log, threads - 1)
  const node = await Node.start({ ...reachingOwn(env, ownAddresses), recordThreads }, config, {
    hostname: hostname(),
    budgets: [http.budget],
    answerHttp: http.answerForwarded,
    httpCertificate: http.certificate,
    insecure,
    isForDevelopment,
    onProgress: (readiness) => (state.readiness = readiness),
    onFatal: (reason) => {
      env.log.log("error", "the node stops at once", { reason })
      process.exit(exitCodeOf(reason))
    },
  })
  if (hasRoomForGrowth(env.resources!.limits)) adjustHeapGrowth(env.timers)
  state.sources.push(() => node.metrics())
  return {
    brokers: [node],
    ownAddresses,
    changedSettings: () => node.changedSettings(),
    stop: () => node.stop().then(() => !node.hasLeftJournal),
  }
}

async function startMachine(
  env: Env,
  config: ServerConfig,
  input: SettingsInput,
  shared: Pick<WorkerTask, "insecure" | "log" | "nodes">,
  http: HttpGateway,
  state: ServerState,
): Promise<Running> {
  const { properties } = input
  const all = (await brokersOfMachine(env, config, shared.nodes)).map((own) => ({ ...input.overrides, ...own }))
  const ownAddresses = all.flatMap((overrides) => {
    const loaded = loadServerConfig({ ...input, overrides })
    if (loaded.config === undefined) throw new StartError(`${brokersSetting} (--brokers): ${loaded.errors.join("\n")}`)
    makeStoredFilesPrivate(loaded.config)
    return ownAddressesOf(loaded.config)
  })
  const { Machine } = await import("./server-machine.js")
  const machine = new Machine(
    all.map((overrides) => ({ ...shared, properties, overrides, ownAddresses })),
    env.log,
    http.answerForwarded,
  )
  state.readiness = async () => (await machine.observe("checks")).checks
  state.sources.push(async () => {
    const own = new Samples({ node: config.nodeId })
    http.budget.collect(own)
    return [...own.finish(), ...(await machine.observe("samples")).samples]
  })
  return { brokers: await machine.start(), ownAddresses, changedSettings: () => new Map(), stop: () => machine.stop() }
}

function serveHttp(
  env: Env,
  config: ServerConfig,
  http: HttpGateway,
  { changedSettings, brokers }: Running,
  facts: ServerFacts,
  state: ServerState,
): void {
  http.serve(async () => {
    const { ServerHttp } = await import("./http-thread/server-http.js")
    const probes = { samples: () => state.samplesWithoutApi(), readiness: () => state.readiness() }
    const directories = brokers.flatMap((broker) => broker.directories)
    const { internalErrors } = http
    const service = await ServerHttp.open(env, {
      config,
      facts,
      changedSettings,
      probes,
      directories,
      internalErrors,
      hasListeners: http.urls.length > 0,
    })
    state.api = service
    return service
  })
}

function readyText(brokers: readonly ReadyBroker[], addresses: readonly string[]): string {
  const ids = brokers.map(({ nodeId }) => nodeId).join(", ")
  const at = addresses.join(", ")
  const data = brokers.flatMap(({ directories }) => directories).join(", ")
  return `node${brokers.length > 1 ? "s" : ""} ${ids} at ${at}, data in ${data}`
}
