/**
 * `ottla gateway`, `registry`, `query-service` and `console`: run the HTTP API, the schema registry, the query service
 * or the web console for any Kafka cluster.
 *
 * Exit codes: 0 stopped, 1 failed, 2 an invalid argument.
 */
import { isValidTopicName } from "../../core/base/ids.js"
import { Lookup } from "../../client/cluster/lookup.js"
import { parseBootstrap } from "../../client/options/options.js"
import { type HttpAllowed, resolveHttpAllowed } from "../../core/config/http-allowed.js"
import { type HttpListener, isLoopbackHost, resolveHttpListeners } from "../../core/config/http-listeners.js"
import type { ConsoleSettings } from "../../services/console/options.js"
import type { Env } from "../../core/env/env.js"
import { createNodeEnv } from "../../core/env/node/index.js"
import { bodyBytesMaxDefault } from "../../core/http/request-body.js"
import type { Settings } from "../../core/security/settings.js"
import { outliveReaders } from "../command/broken-pipe.js"
import { exitCodes, UsageError } from "../command/errors.js"
import { gatewayAccess } from "./gateway-access.js"
import { HttpGateway, HttpStartError } from "./http-gateway.js"
import { ProcessMetrics } from "./process-metrics.js"
import { optionsOfFlags, type QueryServiceFlags } from "./query-service/service-options.js"
import { runUntilStopped } from "../command/run-until-stopped.js"
import { chosenRegistry, transportFor } from "../command/connection/registry.js"
import { exitCodeOf, reasonOf, say } from "../command/session.js"
import { readText } from "../command/connection/client-properties.js"
import { version } from "../command/version.js"
import { serviceLines } from "./service-lines.js"

export interface GatewayStartOptions {
  readonly bootstrapServer?: string
  readonly commandConfig?: string
  readonly sharedLogin: boolean
  readonly listen: string
  readonly tlsCert?: string
  readonly tlsKey?: string
  readonly allowedHosts?: readonly string[]
  readonly allowedOrigins?: readonly string[]
  readonly insecure: boolean
  readonly log: "text" | "json"
}

export interface ConsoleFlags {
  readonly readOnly: boolean
  readonly registry?: string
}

export type Service =
  | { readonly kind: "gateway" }
  | { readonly kind: "registry"; readonly topic: string }
  | { readonly kind: "queries"; readonly flags: QueryServiceFlags }
  | ({ readonly kind: "console" } & ConsoleFlags)

/** A page waits for these requests. */
const registryLimits = { timeout: 5000, retries: 1 }

const serviceNames = {
  gateway: "HTTP API",
  registry: "schema registry",
  queries: "query service",
  console: "console",
} as const

/** Errors name the settings of a node. Here they become flags. */
const flagNames = [
  ["ottla.http.listeners", "--listen"],
  ["ottla.http.allowed.hosts", "--allowed-hosts"],
  ["ottla.http.allowed.origins", "--allowed-origins"],
  ["use https", "give --tls-cert"],
  [/ssl\.keystore\.(location|certificate\.chain)/, "--tls-cert"],
  ["ssl.keystore.key", "--tls-key"],
  [/ssl\.key(store)?\.password/, "OTTLA_TLS_PASSWORD"],
] as const
const withFlagNames = (message: string): string =>
  flagNames.reduce((text, [name, flag]) => text.replace(name, flag), message)

export async function startGateway(options: GatewayStartOptions, service: Service): Promise<void> {
  const isRegistry = service.kind === "registry"
  const schemasTopic = isRegistry ? service.topic : undefined
  outliveReaders()
  const { ready, failed } = serviceLines(options.log)
  const env = createNodeEnv({ json: options.log === "json" })
  try {
    if (isRegistry && !isValidTopicName(service.topic))
      throw new UsageError(`--topic ${schemasTopic} is not the name of a topic`)
    const listeners = listenersOf(options)
    const isOnLoopback = listeners.every(({ host }) => isLoopbackHost(host))
    const allowed = allowedOf(options)
    const { bootstrap, access } = await gatewayAccess(env, options, isRegistry || service.kind === "queries")
    parseBootstrap(bootstrap)
    const console = service.kind === "console" ? await consoleSettings(env, options, service) : undefined
    const text = process.env.OTTLA_CONSOLE_PASSWORD
    const password = console !== undefined && text ? { text, isReadOnly: console.isReadOnly } : undefined
    const hasLogin = Boolean(access?.methods.length) || password !== undefined
    if (console !== undefined && !hasLogin && !isOnLoopback)
      throw new UsageError(
        `--listen ${options.listen} can be reached from other machines, so the console needs a login; set OTTLA_CONSOLE_PASSWORD, or name a cluster with SASL in --command-config`,
      )
    const http = await HttpGateway.listen(env, {
      listeners,
      areSet: true,
      insecure: options.insecure,
      allowed,
      bodyBytesMax: bodyBytesMaxDefault,
      tls: tlsSettings(options),
      danger: hasLogin ? undefined : "there is no authentication; name a cluster with SASL in --command-config",
    })
    const queries =
      service.kind === "queries" ? optionsOfFlags(service.flags, http.urls[0]!, access !== undefined) : undefined
    const ownProcess = new ProcessMetrics()
    http.serve(async () =>
      (await import("../../services/gateway/load-gateway.js")).loadGateway(env, {
        bootstrap,
        version,
        isOnLoopback,
        allowed,
        schemasTopic,
        isRegistry,
        console: console && { ...console, recordsFromStart: true },
        password,
        access,
        queries,
        resumesQueries: true,
        probes: { samples: () => [...ownProcess.samples(), ...http.samples()] },
      }),
    )
    runUntilStopped(env, () => http.close().then(() => true))
    const what = serviceNames[service.kind]
    ready(`${what} at ${http.urls.join(", ")}, in front of ${bootstrap.join(", ")}`)
    if (console !== undefined && access === undefined) void warnWithoutBroker(env, bootstrap)
  } catch (error) {
    const exitCode = error instanceof HttpStartError ? exitCodes.failed : exitCodeOf(error)
    if (exitCode === undefined) throw error
    failed(!(error instanceof HttpStartError) ? reasonOf(error) : withFlagNames(reasonOf(error)))
    process.exit(exitCode)
  }
}

const firstAnswerMsMax = 5000

/** The cluster may start later, so the console keeps running. */
async function warnWithoutBroker(env: Env, bootstrap: readonly string[]): Promise<void> {
  const lookup = new Lookup(env, parseBootstrap(bootstrap), firstAnswerMsMax, undefined, "ottla-console")
  await lookup.brokers().catch((error: unknown) => say(process, `${reasonOf(error)}; check --bootstrap-server`))
  lookup.close()
}

/** Errors: CommandError, ConfigError. */
async function consoleSettings(
  env: Env,
  { commandConfig }: GatewayStartOptions,
  { readOnly, registry }: ConsoleFlags,
): Promise<ConsoleSettings> {
  const flags = { ...(commandConfig !== undefined && { commandConfig }), ...(registry !== undefined && { registry }) }
  return {
    isAlone: true,
    isReadOnly: readOnly,
    registry:
      chosenRegistry(process, flags).url === undefined
        ? undefined
        : await transportFor(process, env, flags, registryLimits),
  }
}

function listenersOf({ listen, tlsCert, tlsKey }: GatewayStartOptions): HttpListener[] {
  if (tlsKey !== undefined && tlsCert === undefined) throw new UsageError("--tls-key needs --tls-cert")
  const listeners = resolveHttpListeners([`${tlsCert === undefined ? "http" : "https"}://${listen}`], [])
  if (listeners.length === 0) throw new UsageError(`--listen ${listen} is not host:port, for example 127.0.0.1:8082`)
  return listeners
}

function allowedOf({ allowedHosts = [], allowedOrigins = [] }: GatewayStartOptions): HttpAllowed {
  const listOf = (values: readonly string[]) => values.flatMap((value) => value.split(/[\s,]+/).filter(Boolean))
  const errors: string[] = []
  const allowed = resolveHttpAllowed(listOf(allowedHosts), listOf(allowedOrigins), errors)
  if (errors.length > 0) throw new UsageError(withFlagNames(errors[0]!))
  return allowed
}

/** The files are read at each call, so that a renewal is noticed. */
const tlsSettings =
  ({ tlsCert, tlsKey }: GatewayStartOptions): Settings =>
  (name) => {
    if (name === "ssl.keystore.password") return process.env.OTTLA_TLS_PASSWORD
    if (tlsKey === undefined) return name === "ssl.keystore.location" ? tlsCert : undefined
    if (name === "ssl.keystore.key") return readText(tlsKey)
    return name === "ssl.keystore.certificate.chain" ? readText(tlsCert!) : undefined
  }
