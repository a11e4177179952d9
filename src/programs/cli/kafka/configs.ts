/** `kafka-configs.sh`: shows and changes settings. `client-entities.ts` has users, clients and IP addresses. */
import { ownValue } from "../../../core/base/own-value.js"
import type { ConfigChange, ConfigEntry, ConfigResource, ConfigSource, ResourceType } from "../../../client/index.js"
import { exitCodes, OptionError } from "../../command/errors.js"
import type { Io } from "../../command/io.js"
import type { Session } from "../../command/session.js"
import { alterClients, clientEntityOf, clientTypes, describeClients } from "./client-entities.js"
import { propertiesFile } from "../../command/connection/client-properties.js"
import { type Options, readOptions } from "./options.js"
import { exceptionText, print, withCluster } from "./tool.js"

const spec = {
  describe: "flag",
  alter: "flag",
  all: "flag",
  "entity-type": "value",
  "entity-name": "value",
  "entity-default": "flag",
  topic: "value",
  broker: "value",
  "broker-defaults": "flag",
  group: "value",
  "client-metrics": "value",
  "add-config": "value",
  "add-config-file": "value",
  "broker-logger": "value",
  user: "value",
  "user-defaults": "flag",
  client: "value",
  "client-defaults": "flag",
  ip: "value",
  "ip-defaults": "flag",
  "delete-config": "value",
} as const

const types: Readonly<Record<string, ResourceType>> = {
  topics: "topic",
  brokers: "broker",
  "broker-loggers": "broker-logger",
  groups: "group",
  "client-metrics": "client-metrics",
}

const dynamicSources: Readonly<Record<string, readonly ConfigSource[]>> = {
  topic: ["topic"],
  broker: ["dynamic-broker"],
  "broker-logger": ["dynamic-broker-logger"],
  group: ["group"],
  "client-metrics": ["client-metrics"],
}

const sourceNames: Readonly<Record<ConfigSource, string>> = {
  unknown: "UNKNOWN",
  topic: "DYNAMIC_TOPIC_CONFIG",
  "dynamic-broker": "DYNAMIC_BROKER_CONFIG",
  "dynamic-default-broker": "DYNAMIC_DEFAULT_BROKER_CONFIG",
  "static-broker": "STATIC_BROKER_CONFIG",
  default: "DEFAULT_CONFIG",
  "dynamic-broker-logger": "DYNAMIC_BROKER_LOGGER_CONFIG",
  "client-metrics": "DYNAMIC_CLIENT_METRICS_CONFIG",
  group: "DYNAMIC_GROUP_CONFIG",
}

export async function configs(args: readonly string[], io: Io): Promise<number> {
  const options = readOptions(spec, args)
  if (options.has("describe") === options.has("alter"))
    throw new OptionError("Command must include exactly one action: --describe, --alter")
  const run = actionOf(io, options)
  const command = async (session: Session): Promise<number | undefined> => {
    try {
      return await run(session)
    } catch (error) {
      if (!(error instanceof Error) || error instanceof OptionError) throw error
      io.stderr.write(
        `Error while executing config command with args '${args.map(withoutSecrets).join(" ")}'\n${exceptionText(error)}\n`,
      )
      return exitCodes.failed
    }
  }
  const isForLogger = options.has("broker-logger") || options.value("entity-type") === "broker-loggers"
  return withCluster(io, options, command, undefined, isForLogger)
}

/** Everything after the name of a secret is removed, because a password can contain any character. */
const withoutSecrets = (argument: string): string =>
  argument.replace(/((?:SCRAM-|password|secret|jaas|\.key)[^=]*=).*/is, "$1[hidden]")

function actionOf(io: Io, options: Options): (session: Session) => Promise<undefined> {
  const clients = clientEntityOf(options)
  if (clients !== undefined)
    return ({ admin }) =>
      options.has("describe")
        ? describeClients(io, admin, clients)
        : alterClients(io, admin, clients, changesOf(options))
  const { type, name } = entityOf(options)
  if (type === "broker-logger" && !name && options.has("describe"))
    throw new OptionError("An entity name must be specified with --describe of broker-loggers")
  return (session) => (options.has("describe") ? describe : alter)(session, options, type, name)
}

/** `name`: undefined for all resources of the type, "" for the default. Errors: OptionError. */
function entityOf(options: Options): { type: ResourceType; name: string | undefined } {
  for (const short of ["topic", "broker", "broker-logger", "group", "client-metrics"] as const)
    if (options.has(short)) return { type: short, name: options.value(short) }
  if (options.has("broker-defaults")) return { type: "broker", name: "" }
  const word = options.value("entity-type")
  if (word === undefined) throw new OptionError("At least one entity type must be specified")
  const type = ownValue(types, word)
  if (type === undefined)
    throw new OptionError(
      `Invalid entity type ${word}, the entity type must be one of ${Object.keys({ ...types, ...clientTypes }).join(", ")}`,
    )
  return { type, name: options.has("entity-default") ? "" : options.value("entity-name") }
}

async function describe(
  { admin, io }: Session,
  options: Options,
  type: ResourceType,
  name: string | undefined,
): Promise<undefined> {
  const resources = name === undefined ? await allOf(admin, type) : [{ type, name }]
  for (const described of await admin.describeConfigs(resources, { includeSynonyms: true })) {
    if (described.error !== undefined) throw described.error
    const isDefault = type === "broker" && described.name === ""
    const what = isDefault
      ? `Default configs for ${type}s in the cluster`
      : `${options.has("all") ? "All" : "Dynamic"} configs for ${type} ${described.name}`
    print(io, `${what} are:`)
    const sources = isDefault ? ["dynamic-default-broker"] : (dynamicSources[type] ?? [])
    for (const entry of described.configs)
      if (options.has("all") || sources.includes(entry.source)) print(io, entryLine(entry))
  }
  return undefined
}

async function allOf(admin: Session["admin"], type: ResourceType): Promise<ConfigResource[]> {
  const own = await admin.listConfigResources([type])
  return type === "broker" ? [...own.filter(({ name }) => name !== ""), { type, name: "" }] : own
}

export function entryLine({ name, value, isSensitive, synonyms }: ConfigEntry): string {
  const shown = (each: string | null) => (isSensitive ? "null" : (each ?? "null"))
  const all = synonyms.map((each) => `${sourceNames[each.source]}:${each.name}=${shown(each.value)}`).join(", ")
  return `  ${name}=${shown(value)} sensitive=${isSensitive} synonyms={${all}}`
}

async function alter(
  { admin, io }: Session,
  options: Options,
  type: ResourceType,
  name: string | undefined,
): Promise<undefined> {
  if (name === undefined) throw new OptionError("An entity name must be specified with --alter")
  const [altered] = await admin.incrementalAlterConfigs([{ type, name, changes: changesOf(options) }])
  if (altered!.error !== undefined) throw altered!.error
  print(
    io,
    type === "broker" && name === ""
      ? `Completed updating default config for ${type}s in the cluster.`
      : `Completed updating config for ${type} ${name}.`,
  )
  return undefined
}

/** Errors: OptionError. */
function changesOf(options: Options): ConfigChange[] {
  const file = options.value("add-config-file")
  if (file !== undefined && options.has("add-config"))
    throw new OptionError("Only one of --add-config or --add-config-file can be specified")
  const changes: ConfigChange[] = [
    ...[...propertiesFile(file)].map(([key, value]) => ({ name: key, value })),
    ...parseConfigs(options.value("add-config") ?? "").map(([key, value]) => ({ name: key, value })),
    ...options
      .values("delete-config")
      .join(",")
      .split(",")
      .filter((key) => key.trim() !== "")
      .map((key) => ({ name: key.trim(), operation: "delete" as const })),
  ]
  if (changes.length === 0)
    throw new OptionError(
      "At least one of --add-config, --add-config-file, or --delete-config must be specified with --alter",
    )
  return changes
}

/** Parses `k1=v1,k2=[a,b]`. Commas within brackets belong to the value. Errors: OptionError. */
export function parseConfigs(text: string): [name: string, value: string][] {
  if (text === "") return []
  return text.split(/,(?![^[]*\])/).map((part) => {
    const at = part.indexOf("=")
    if (at <= 0)
      throw new OptionError(
        'requirement failed: Invalid entity config: all configs to be added must be in the format "key=val".',
      )
    return [
      part.slice(0, at).trim(),
      part
        .slice(at + 1)
        .trim()
        .replace(/^\[([\s\S]*)\]$/, "$1"),
    ]
  })
}
