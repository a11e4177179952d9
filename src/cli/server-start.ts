/**
 * `ottla server start`: runs a node, or several brokers on one machine, until a signal stops them.
 *
 * Exit codes: 0 stopped; 1 could not start, had to stop because of an error, or did not stop cleanly; 2 invalid
 * settings.
 */
import { availableParallelism, hostname } from "node:os"
import { Node, StartError } from "../node/node.js"
import { startError } from "../node/start-checks.js"
import { loadServerConfig, type ServerConfig } from "../config/server-config.js"
import type { Env, LogLevel } from "../env/env.js"
import { createNodeEnv } from "../env/node/index.js"
import { withObjects } from "../env/node/objects/index.js"
import { outliveReaders } from "./broken-pipe.js"
import { UsageError } from "./errors.js"
import { adjustHeapGrowth } from "./heap-growth.js"
import { nodeAccess } from "./http-access.js"
import { HttpGateway, HttpStartError, httpSettings } from "./http-gateway.js"
import { brokersOfMachine, brokersToRun } from "./machine-config.js"
import { ProcessMetrics } from "./process-metrics.js"
import { runUntilStopped } from "./run-until-stopped.js"
import { Machine, type ReadyBroker } from "./server-machine.js"
import { keepFilesPrivate, readSettings, type SettingsFlags, type SettingsInput } from "./server-settings.js"

export interface StartOptions extends SettingsFlags {
  readonly brokers: number | "auto"
  readonly insecure: boolean
  readonly log: "text" | "json"
  /** Default: info. */
  readonly logLevel?: LogLevel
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
  const env = withObjects(createNodeEnv({ json: options.log === "json", level: options.logLevel ?? "info" }))
  for (const warning of warnings) env.log.log("warn", warning)
  let count = 1
  try {
    count = await brokersToRun(env, config, options.brokers, availableParallelism())
    const http = await HttpGateway.listen(env, httpSettings(config, options.insecure))
    if (count === 1) await startNode(env, config, options, http)
    else await startMachine(env, config, input, options, count, http)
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

async function startNode(env: Env, config: ServerConfig, { insecure }: StartOptions, http: HttpGateway): Promise<void> {
  const node = await Node.start(env, config, {
    hostname: hostname(),
    insecure,
    onFatal: (reason) => {
      env.log.log("error", "the node stops at once", { reason })
      process.exit(1)
    },
  })
  runUntilStopped(env, async () => {
    await http.close()
    await node.stop()
    return true
  })
  announce([node], http.urls)
  adjustHeapGrowth(env.timers)
  const ownProcess = new ProcessMetrics()
  const access = () => nodeAccess(env, config, (name) => addressesOf([node], name), insecure, node.changedSetting)
  http.serve(addressesOf([node]), access, {
    samples: async () => [...ownProcess.samples(), ...(await node.metrics())],
    readiness: () => node.readiness(),
  })
}

async function startMachine(
  env: Env,
  config: ServerConfig,
  input: SettingsInput,
  { insecure, log }: StartOptions,
  count: number,
  http: HttpGateway,
): Promise<void> {
  const tasks = brokersOfMachine(config, count).map((overrides) => ({
    properties: input.properties,
    overrides: { ...input.overrides, ...overrides },
    insecure,
    json: log === "json",
  }))
  const machine = new Machine(tasks, env.log)
  const brokers = await machine.start()
  runUntilStopped(env, async () => {
    await http.close()
    return machine.stop()
  })
  announce(brokers, http.urls)
  const ownProcess = new ProcessMetrics()
  http.serve(addressesOf(brokers), () => nodeAccess(env, config, (name) => addressesOf(brokers, name), insecure), {
    samples: async () => [...ownProcess.samples(), ...(await machine.observe("samples")).samples],
    readiness: async () => (await machine.observe("checks")).checks,
  })
}

/** Prints the line that programs wait for. */
function announce(brokers: readonly ReadyBroker[], urls: readonly string[]): void {
  const ids = brokers.map(({ nodeId }) => nodeId).join(", ")
  const at = [...addressesOf(brokers), ...urls].join(", ")
  const data = brokers.flatMap(({ directories }) => directories).join(", ")
  process.stdout.write(`ottla is ready: node${brokers.length > 1 ? "s" : ""} ${ids} at ${at}, data in ${data}\n`)
}

const addressesOf = (brokers: readonly ReadyBroker[], listenerName?: string): string[] =>
  brokers.flatMap(({ endpoints }) =>
    endpoints
      .filter(({ name }) => listenerName === undefined || name === listenerName)
      .map(({ host, port }) => hostPort(host, port)),
  )

const hostPort = (host: string, port: number) => (host.includes(":") ? `[${host}]:${port}` : `${host}:${port}`)
