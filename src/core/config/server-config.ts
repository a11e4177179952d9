/**
 * Parses the text of `server.properties` and the settings of the command line, adds the defaults, and returns the
 * settings of a node.
 *
 * The caller reads the file. Unknown names, invalid values and settings without effect are returned as warnings or
 * errors.
 */
import type { ConfigValues } from "./config-layers.js"
import { configEntry, configTables, type FixedName, isSupported } from "./config-tables.js"
import { groupLimitErrors } from "./group-limits.js"
import { type HttpAllowed, resolveHttpAllowed } from "./http-allowed.js"
import { type HttpListener, resolveHttpListeners } from "./http-listeners.js"
import { cordonProblem, cordonSetting } from "./cordoned-directories.js"
import { checkIgnoredSettings } from "./ignored-settings.js"
import { type Listeners, resolveListeners } from "./listeners.js"
import { meantSetting } from "./meant-settings.js"
import { parseConfig } from "./parse.js"
import { parseProperties } from "./properties.js"
import { type QuorumConfig, resolveQuorum } from "./quorum.js"
import { refusedValues } from "./refused-values.js"
import { resolveTieredStorage } from "./tiered-storage.js"
import { timingErrors, unreachableTimeout } from "./timing-checks.js"
import { resolveSecurity, type SecurityConfig } from "./security.js"
import { brokerCountAdvice, brokersSetting, parseBrokerCount } from "./node-brokers.js"

export interface ServerConfig {
  readonly nodeId: number
  readonly isBroker: boolean
  readonly isController: boolean
  /** `process.roles` is in the settings file, so this node was configured deliberately. */
  readonly rolesAreInFile: boolean
  /** As written. Relative paths start at the working directory of the process. */
  readonly logDirs: readonly string[]
  readonly listeners: Listeners
  readonly quorum: QuorumConfig
  readonly security: SecurityConfig
  /** Listeners of the HTTP API. Empty: it is disabled. */
  readonly httpListeners: readonly HttpListener[]
  readonly monitoringListeners: readonly HttpListener[]
  readonly httpAllowed: HttpAllowed
  /** Explicit values and Ottla's own defaults. The static layer of `BrokerLayers`. */
  readonly values: ConfigValues
  /** The names of those defaults. */
  readonly ownDefaults: ReadonlySet<string>
  /**
   * The value of a setting at the start, or its default. Errors: RangeError for an unknown name, and for a live
   * setting, whose current value `ConfigView` has.
   */
  int<Name extends string>(name: FixedName<Name>): number
  /** Rounded beyond 2^53. */
  long<Name extends string>(name: FixedName<Name>): number
  bool<Name extends string>(name: FixedName<Name>): boolean
  /** Null: no value. */
  string<Name extends string>(name: FixedName<Name>): string | null
  list<Name extends string>(name: FixedName<Name>): readonly string[]
}

export interface LoadedConfig {
  /** Undefined if there are errors. */
  readonly config: ServerConfig | undefined
  /** Sentences that name the setting. */
  readonly warnings: readonly string[]
  readonly errors: readonly string[]
}

/** Settings of plugins, which are not in the tables. */
const openPrefixes = ["listener.name.", "rsm.config.", "rlmm.config.", "config.providers."]

/**
 * Loads the text of `server.properties` and the settings of the command line, `overrides`, which have priority.
 *
 * Errors: invalid values, contradicting settings, misspelt names, unknown names in `overrides`, and those of
 *         `ignored-settings.ts`. Each is a sentence with the setting and a remedy. Other unknown names in the file are
 *         warnings, as in Apache Kafka, because plugins, scripts and older releases use such files too.
 */
export function loadServerConfig(input: {
  readonly properties?: string
  readonly overrides?: Readonly<Record<string, string>>
}): LoadedConfig {
  const warnings: string[] = []
  const errors: string[] = []
  const given = new Map<string, string>()
  const lines = new Map<string, number>()
  let rolesAreInFile = false
  for (const { name, value, line } of parseProperties(input.properties ?? "")) {
    if (given.has(name)) warnings.push(`${name} is set twice; line ${line} is used`)
    given.set(name, value)
    lines.set(name, line)
    rolesAreInFile ||= name === "process.roles"
  }
  for (const [name, value] of Object.entries(input.overrides ?? {})) given.set(name, value)

  const isOverride = (name: string): boolean => Object.hasOwn(input.overrides ?? {}, name)
  const values = new Map<string, string>()
  for (const [name, value] of given) {
    const entry = configEntry("broker", name)
    if (/^config\.providers\.[^.]+\.(class|param\.allowed\.paths|param\.allowlist\.pattern)$/.test(name)) continue
    if (entry === undefined) {
      if (openPrefixes.some((prefix) => name.startsWith(prefix))) warnings.push(notYet(name))
      else if (isOverride(name) || isMisspelt(given, name)) errors.push(unknown(name))
      // A line of a password or key that lacks its backslash looks like a name.
      else
        warnings.push(
          `ignored: ${/^[\w.-]{1,63}$|^[a-z\d_.-]+$/.test(name) ? unknown(name) : `line ${lines.get(name)} does not begin with the name of a setting`}`,
        )
    } else if (entry.dynamicOnly) {
      const problem = `${name} can only be set while the broker runs (kafka-configs.sh --alter --entity-type brokers)`
      if (isOverride(name)) errors.push(problem)
      else warnings.push(`ignored: ${problem}`)
    } else {
      const parsed = parseConfig(entry, value)
      if (!parsed.ok) errors.push(parsed.message)
      else {
        if (!isSupported(name)) warnings.push(notYet(name))
        values.set(name, parsed.text ?? "")
      }
    }
  }

  const config = new Values(values)
  errors.push(...groupLimitErrors({ int: (name) => Number(config.initial(name)), list: (name) => config.list(name) }))
  errors.push(...refusedValues(values), ...timingErrors(config))
  if (errors.length === 0) resolveTieredStorage(config, errors, warnings)
  const nodeId = resolveNodeId(values, config, errors)
  const brokers = config.string(brokersSetting) ?? ""
  if (parseBrokerCount(brokers) === undefined) errors.push(`${brokersSetting}=${brokers}: ${brokerCountAdvice}`)
  const roles = config.list("process.roles")
  checkIgnoredSettings({ given, values, roles, errors, warnings })
  const listeners = resolveListeners(
    {
      listeners: config.list("listeners"),
      advertised: values.has("advertised.listeners") ? config.list("advertised.listeners") : undefined,
      protocolMap: config.string("listener.security.protocol.map") ?? "",
      protocolMapIsSet: values.has("listener.security.protocol.map"),
      controllerListenerNames: config.list("controller.listener.names"),
      controllersListenHere: roles.includes("controller") && values.has("controller.listener.names"),
      interBrokerListenerName: values.get("inter.broker.listener.name"),
      interBrokerProtocol: config.string("security.inter.broker.protocol") ?? "PLAINTEXT",
    },
    errors,
  )
  const monitoring = "ottla.monitoring.listeners"
  const monitoringListeners = resolveHttpListeners(config.list(monitoring), errors, monitoring)
  const httpListeners = resolveHttpListeners(config.list("ottla.http.listeners"), errors)
  const httpAllowed = resolveHttpAllowed(
    config.list("ottla.http.allowed.hosts"),
    config.list("ottla.http.allowed.origins"),
    errors,
  )
  const logDirs = config.list(config.values.has("log.dirs") ? "log.dirs" : "log.dir")
  const wrongCordon = roles.includes("broker") ? cordonProblem(values.get(cordonSetting) ?? "", logDirs) : undefined
  if (wrongCordon !== undefined) errors.push(wrongCordon)
  if (roles.includes("broker") && listeners.advertised.length === 0 && errors.length === 0) {
    errors.push("listeners: a broker needs a listener that is not a controller listener (controller.listener.names)")
  }
  const quorum = resolveQuorum(
    {
      nodeId,
      roles,
      voters: config.list("controller.quorum.voters"),
      bootstrapServers: config.list("controller.quorum.bootstrap.servers"),
      autoJoin: config.bool("controller.quorum.auto.join.enable"),
      listeners,
    },
    errors,
  )
  const hasPeers = quorum.voters.some(({ id }) => id !== nodeId) || quorum.bootstrapServers.length > 0
  const security = resolveSecurity({
    values,
    listeners,
    isBroker: roles.includes("broker"),
    hasPeers,
    errors,
    warnings,
  })
  if (errors.length > 0) return { config: undefined, warnings, errors }
  return {
    config: Object.assign(config, {
      nodeId,
      ownDefaults: new Set([...config.values.keys(), "broker.id"].filter((name) => !values.has(name))),
      isBroker: roles.includes("broker"),
      isController: roles.includes("controller"),
      rolesAreInFile,
      logDirs,
      listeners,
      quorum,
      security,
      httpListeners,
      monitoringListeners,
      httpAllowed,
    }),
    warnings,
    errors,
  }
}

const notYet = (name: string): string => `${name} is set, but has no effect in this version`

/** node.id and its old name broker.id must be equal. */
function resolveNodeId(values: ConfigValues, config: Values, errors: string[]): number {
  const old = values.get("broker.id")
  if (old === undefined) return config.int("node.id")
  if (Number(old) < 0) errors.push(`broker.id: ${old} is not a valid id; set node.id to 0 or more`)
  else if (values.has("node.id") && values.get("node.id") !== old) {
    errors.push(`node.id is ${values.get("node.id")} and broker.id is ${old}; remove broker.id`)
  }
  return Number(old)
}

class Values {
  readonly values: ConfigValues

  constructor(given: ConfigValues) {
    const withDefaults = new Map<string, string>()
    for (const { name, ottlaDefault } of configTables.broker)
      if (ottlaDefault !== undefined) withDefaults.set(name, ottlaDefault)
    for (const [name, value] of given) withDefaults.set(name, value)
    if (given.has("log.dir") && !given.has("log.dirs")) withDefaults.delete("log.dirs")
    // Times that were chosen for a network apply as in Apache Kafka.
    const hasOwnTimes = given.has("broker.session.timeout.ms") || given.has("broker.heartbeat.interval.ms")
    if (hasOwnTimes && !given.has(unreachableTimeout)) withDefaults.set(unreachableTimeout, "0")
    this.values = withDefaults
  }

  /** Also for live settings, because the start checks their first values. */
  initial(name: string): string | null {
    const entry = configEntry("broker", name)
    if (entry === undefined) throw new RangeError(`${name} is not a broker setting`)
    return this.values.get(name) ?? entry.unsetValue ?? entry.default ?? null
  }

  string(name: string): string | null {
    if (configEntry("broker", name)?.effect === "live")
      throw new RangeError(`${name} can change while the node runs: read it from ConfigView`)
    return this.initial(name)
  }

  int(name: string): number {
    const text = this.string(name)
    if (text === null) throw new RangeError(`${name} has no value`)
    return Number(text)
  }

  long(name: string): number {
    return this.int(name)
  }

  bool(name: string): boolean {
    return this.string(name) === "true"
  }

  list(name: string): readonly string[] {
    const text = this.string(name)
    return text === null || text === "" ? [] : text.split(",").map((item) => item.trim())
  }
}

/** Whether the value under an unknown name is meant for a setting that does not have it. */
function isMisspelt(given: ConfigValues, name: string): boolean {
  const meant = meantSetting(name)
  return meant !== undefined && given.get(meant)?.trim() !== given.get(name)!.trim()
}

function unknown(name: string): string {
  const forAll = configEntry("topic", name)?.serverDefault
  if (forAll !== undefined) return `${name} is a topic setting; to set it for all topics use ${forAll}`
  const meant = meantSetting(name)
  return `the setting ${name} is unknown${meant === undefined ? "" : `; did you mean ${meant}?`}`
}
