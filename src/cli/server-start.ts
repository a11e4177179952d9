/**
 * `ottla server start`: runs a node, or several brokers on one machine, until a signal stops them.
 *
 * Exit codes: 0 stopped; 1 could not start, had to stop because of an error, or did not stop cleanly; 2 invalid
 * settings.
 */
import { hostname } from "node:os"
import { Node, StartError } from "../node/node.js"
import { startError } from "../node/start-checks.js"
import { brokersThatFit, budgetSizes } from "../config/budget-sizes.js"
import { loadServerConfig, type ServerConfig } from "../config/server-config.js"
import type { Env, LogLevel } from "../env/env.js"
import { createNodeEnv } from "../env/node/index.js"
import { withObjects } from "../env/node/objects/index.js"
import { NodeResources, processLimits } from "../env/node/resources.js"
import type { ProbeSource } from "../gateway/gateway.js"
import type { Budget } from "../observe/budget.js"
import { Samples } from "../observe/exposition.js"
import { outliveReaders } from "./broken-pipe.js"
import { addressesOf } from "./broker-addresses.js"
import { setCollectorFlags } from "./collector-flags.js"
import { UsageError } from "./errors.js"
import { adjustHeapGrowth, hasRoomForGrowth } from "./heap-growth.js"
import { HttpGateway, HttpStartError, httpSettings } from "./http-gateway.js"
import type { ChangedSettings, ServerFacts } from "./http-thread/thread.js"
import { brokersOfMachine, brokersToRun } from "./machine-config.js"
import { NodeRecordThreads } from "./record-threads/record-threads.js"
import { runUntilStopped } from "./run-until-stopped.js"
import type { ReadyBroker } from "./server-machine.js"
import { keepFilesPrivate, readSettings, type SettingsFlags, type SettingsInput } from "./server-settings.js"

export interface StartOptions extends SettingsFlags {
  readonly brokers: number | "auto"
  readonly insecure: boolean
  readonly log: "text" | "json"
  /** Default: info. */
  readonly logLevel?: LogLevel
}

/** One node, or the brokers of a machine. */
interface Running extends Required<Pick<ProbeSource, "samples" | "readiness">> {
  readonly brokers: readonly ReadyBroker[]
  changedSettings(): ChangedSettings
  /** False: the stop was not clean. */
  stop(): Promise<boolean>
}

const exitUsage = 2

/** `onConsole` gets the address of the console, if there is one. */
export async function startServer(options: StartOptions, onConsole?: (url: string) => void): Promise<void> {
  outliveReaders()
  const say = (line: string) => process.stderr.write(`${line}\n`)
  let input: SettingsInput
  try {
    input = readSettings(options)
  } catch (error) {
    if (!(error instanceof UsageError)) throw error
    say(`ottla: ${error.message}`)
    process.exitCode = error.exitCode
    return
  }
  const { config, warnings, errors } = loadServerConfig(input)
  if (config === undefined || errors.length > 0) {
    for (const error of errors) say(`ottla: ${error}`)
    process.exitCode = exitUsage
    return
  }
  keepFilesPrivate(config)
  // Keeps the process alive while the node waits for other nodes.
  setInterval(() => {}, 2 ** 30)
  const log = { json: options.log === "json", level: options.logLevel ?? "info" }
  const base = withObjects(createNodeEnv(log))
  for (const warning of warnings) base.log.log("warn", warning)
  let count = 1
  try {
    const limits = processLimits()
    const threads = brokersThatFit(limits.cores, limits.memoryBytes)
    count = await brokersToRun(base, config, options.brokers, threads)
    const env: Env = { ...base, resources: new NodeResources(count, limits) }
    const { httpConnections: connectionsMax, httpBodyBytes: bodyBytesInAllMax } = budgetSizes(env.resources, config)
    const http = await HttpGateway.listen(env, { ...httpSettings(config, options.insecure), connectionsMax })
    setCollectorFlags()
    const running = await (count === 1
      ? startNode(env, config, options, threads, http.budget)
      : startMachine(env, config, input, options, count, http.budget))
    runUntilStopped(env, () => http.close().then(running.stop))
    const endpoints = running.brokers.flatMap((broker) => broker.endpoints)
    announce(running.brokers, [...addressesOf(endpoints), ...http.urls])
    serveHttp(env, config, http, running, {
      settings: input,
      endpoints,
      insecure: options.insecure,
      log,
      bodyBytesInAllMax,
    })
    if (http.urls.length > 0 && config.bool("ottla.console.enable")) onConsole?.(http.urls[0]!)
  } catch (thrown) {
    const error = startError(thrown)
    const isForUser = error instanceof StartError || error instanceof HttpStartError || count > 1
    say(`ottla: ${isForUser ? reasonText(error as Error) : ((error as Error).stack ?? String(error))}`)
    process.exit(1)
  }
}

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
  { insecure }: StartOptions,
  threads: number,
  http: Budget,
): Promise<Running> {
  const recordThreads = new NodeRecordThreads(env.log, threads - 1)
  const node = await Node.start({ ...env, recordThreads }, config, {
    hostname: hostname(),
    budgets: [http],
    insecure,
    onFatal: (reason) => {
      env.log.log("error", "the node stops at once", { reason })
      process.exit(1)
    },
  })
  if (hasRoomForGrowth(env.resources!.limits)) adjustHeapGrowth(env.timers)
  return {
    brokers: [node],
    samples: () => node.metrics(),
    readiness: () => node.readiness(),
    changedSettings: () => node.changedSettings(),
    stop: () => node.stop().then(() => !node.hasLeftJournal),
  }
}

async function startMachine(
  env: Env,
  config: ServerConfig,
  input: SettingsInput,
  { insecure, log }: StartOptions,
  count: number,
  http: Budget,
): Promise<Running> {
  const tasks = (await brokersOfMachine(env, config, count)).map((overrides) => ({
    properties: input.properties,
    overrides: { ...input.overrides, ...overrides },
    insecure,
    json: log === "json",
    nodes: count,
  }))
  const { Machine } = await import("./server-machine.js")
  const machine = new Machine(tasks, env.log)
  return {
    brokers: await machine.start(),
    samples: async () => {
      const own = new Samples({ node: config.nodeId })
      http.collect(own)
      return [...own.finish(), ...(await machine.observe("samples")).samples]
    },
    readiness: async () => (await machine.observe("checks")).checks,
    changedSettings: () => new Map(),
    stop: () => machine.stop(),
  }
}

function serveHttp(env: Env, config: ServerConfig, http: HttpGateway, running: Running, facts: ServerFacts): void {
  const { readiness, changedSettings } = running
  http.serve(async () => {
    const { ProcessMetrics } = await import("./process-metrics.js")
    const { ServerHttp } = await import("./http-thread/server-http.js")
    const ownProcess = new ProcessMetrics()
    const samples = async () => [...ownProcess.samples(), ...(await running.samples()), ...http.samples()]
    return ServerHttp.open(env, { config, facts, changedSettings, probes: { samples, readiness } })
  })
}

/** Prints the line that programs wait for. */
function announce(brokers: readonly ReadyBroker[], addresses: readonly string[]): void {
  const ids = brokers.map(({ nodeId }) => nodeId).join(", ")
  const at = addresses.join(", ")
  const data = brokers.flatMap(({ directories }) => directories).join(", ")
  process.stdout.write(`ottla is ready: node${brokers.length > 1 ? "s" : ""} ${ids} at ${at}, data in ${data}\n`)
}
