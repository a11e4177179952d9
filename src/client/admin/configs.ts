/** Admin requests that read and change the settings of topics, brokers and groups. */
import { demotedSetting } from "../../core/config/demoted-brokers.js"
import type { ResponseOf } from "../../core/protocol/message.js"
import { describeConfigs as describeConfigsApi } from "../../core/protocol/messages/describe-configs.js"
import { incrementalAlterConfigs as incrementalAlterConfigsApi } from "../../core/protocol/messages/incremental-alter-configs.js"
import { listConfigResources as listConfigResourcesApi } from "../../core/protocol/messages/list-config-resources.js"
import {
  type CallOptions,
  matched,
  outcome,
  type ItemOutcome,
  type Result,
  results,
  type Routing,
} from "../cluster/routing.js"
import type { ValidateOptions } from "./topics.js"
import { refuseUnknownOptions } from "../options/unknown-options.js"
import { refuseUnknownName } from "../options/wrong-values.js"

const resourceCodes = { topic: 2, broker: 4, "broker-logger": 8, "client-metrics": 16, group: 32 } as const
export type ResourceType = keyof typeof resourceCodes

export interface ConfigResource {
  readonly type: ResourceType
  /** Name of a topic or group, or id of a broker. "" means the defaults of all brokers. */
  readonly name: string
}

/**
 * Where a value was set. The first source that has a value wins: the resource, the broker, the defaults of all brokers,
 * the broker's file, Kafka's default.
 */
const sources = [
  "unknown",
  "topic",
  "dynamic-broker",
  "dynamic-default-broker",
  "static-broker",
  "default",
  "dynamic-broker-logger",
  "client-metrics",
  "group",
] as const
export type ConfigSource = (typeof sources)[number]

const types = ["unknown", "boolean", "string", "int", "short", "long", "double", "list", "class", "password"] as const
export type ConfigType = (typeof types)[number]

export interface ConfigEntry {
  readonly name: string
  /** Null: the setting has no value, or it is a secret. */
  readonly value: string | null
  readonly source: ConfigSource
  readonly isDefault: boolean
  readonly isSensitive: boolean
  readonly isReadOnly: boolean
  readonly type: ConfigType
  readonly documentation: string | null
  /** Values of all sources in order of precedence. Empty unless `includeSynonyms` is set. */
  readonly synonyms: readonly { readonly name: string; readonly value: string | null; readonly source: ConfigSource }[]
}

const operations = { set: 0, delete: 1, append: 2, subtract: 3 } as const

export interface ConfigChange {
  readonly name: string
  /**
   * "delete": restores the inherited value. "append" and "subtract": add or remove entries of a list. Default: "set".
   */
  readonly operation?: keyof typeof operations
  /** Not needed for "delete". */
  readonly value?: string
}

/** An entry of `describeConfigs` can be passed as a change. */
const entryFields: readonly (keyof ConfigEntry)[] = [
  "source",
  "isDefault",
  "isSensitive",
  "isReadOnly",
  "type",
  "documentation",
  "synonyms",
]

export interface DescribeConfigsOptions extends CallOptions {
  readonly includeSynonyms?: boolean
  readonly includeDocumentation?: boolean
}

const keyOf = ({ type, name }: ConfigResource): string => `${type} ${name}`
const keyOfCode = (type: number, name: string): string => `${typeOf(type) ?? type} ${name}`
const typeOf = (code: number): ResourceType | undefined =>
  (Object.keys(resourceCodes) as ResourceType[]).find((type) => resourceCodes[type] === code)
const textOf = (resource: ConfigResource): string =>
  resource.name === "" ? `the defaults of all ${resource.type}s` : `${resource.type} ${resource.name}`

export async function describeConfigs(
  routing: Routing,
  resources: readonly (ConfigResource & { readonly keys?: readonly string[] | undefined })[],
  { includeSynonyms = false, includeDocumentation = false, ...options }: DescribeConfigsOptions = {},
): Promise<Result<ConfigResource, { readonly configs: readonly ConfigEntry[] }>[]> {
  for (const { type } of resources) refuseUnknownName("type", type, resourceCodes)
  type Item = (typeof resources)[number]
  type Configs = { readonly configs: readonly ConfigEntry[] }
  const requestOf = (items: readonly Item[]) => ({
    resources: items.map(({ type, name, keys }) => ({
      resourceType: resourceCodes[type],
      resourceName: name,
      configurationKeys: keys === undefined ? null : [...keys],
    })),
    includeSynonyms,
    includeDocumentation,
  })
  const parse = (items: readonly Item[], { results: found }: Answer): ItemOutcome<Configs>[] =>
    matched(
      items,
      keyOf,
      found.map((each) => [keyOfCode(each.resourceType, each.resourceName), each] as const),
      ({ errorCode, errorMessage, configs }, item) =>
        outcome(errorCode, textOf(item), { configs: configs.map(entryOf) }, errorMessage),
    )
  const call = routing.begin(options, "includeSynonyms", "includeDocumentation")
  const outcomes = await placed(
    resources,
    (items) =>
      routing.each(items, call, async (batch) =>
        parse(batch, await routing.any(describeConfigsApi, requestOf(batch), call)),
      ),
    (items) =>
      routing.byBroker(items, call, async (nodeId, batch) =>
        parse(batch, await routing.node(nodeId, describeConfigsApi, requestOf(batch), call)),
      ),
  )
  return results(
    resources.map(({ type, name }) => ({ type, name })),
    outcomes,
  )
}

type Answer = ResponseOf<typeof describeConfigsApi>
type Entry = Answer["results"][number]["configs"][number]

function entryOf({
  name,
  value,
  readOnly,
  configSource,
  isSensitive,
  synonyms,
  configType,
  documentation,
}: Entry): ConfigEntry {
  const source = sources[configSource] ?? "unknown"
  return {
    name,
    value,
    source,
    isDefault: source === "default",
    isSensitive,
    isReadOnly: readOnly,
    type: types[configType] ?? "unknown",
    documentation,
    synonyms: synonyms.map((each) => ({
      name: each.name,
      value: each.value,
      source: sources[each.source] ?? "unknown",
    })),
  }
}

/**
 * Requests about the settings of one broker must be sent to that broker. All others can be sent to any broker.
 *
 * A controller refuses the request for the list of brokers. If the client has its address, it is the only node that the
 * client reaches, and it gets the requests about loggers.
 */
async function placed<Item extends ConfigResource, R>(
  items: readonly Item[],
  anywhere: (items: readonly Item[]) => Promise<readonly ItemOutcome<R>[]>,
  there: (items: readonly (Item & { readonly broker: number })[]) => Promise<readonly ItemOutcome<R>[]>,
  isForAnyBroker: (item: Item) => boolean = () => false,
): Promise<ItemOutcome<R>[]> {
  const isOwn = (item: Item) =>
    (item.type === "broker" || item.type === "broker-logger") && /^\d+$/.test(item.name) && !isForAnyBroker(item)
  const own = items.filter(isOwn).map((item) => ({ ...item, broker: Number(item.name) }))
  const [fromBrokers, others] = await Promise.all([there(own), anywhere(items.filter((item) => !isOwn(item)))])
  const isAtController =
    own.length > 0 &&
    own.every(({ type }, at) => type === "broker-logger" && fromBrokers[at]!.error?.code === "UNSUPPORTED_VERSION")
  const [nextOwn, nextOther] = [(isAtController ? await anywhere(own) : fromBrokers).values(), others.values()]
  return items.map((item) => (isOwn(item) ? nextOwn : nextOther).next().value!)
}

export async function incrementalAlterConfigs(
  routing: Routing,
  resources: readonly (ConfigResource & { readonly changes: readonly ConfigChange[] })[],
  { validateOnly = false, ...options }: ValidateOptions = {},
): Promise<Result<ConfigResource>[]> {
  for (const { type } of resources) refuseUnknownName("type", type, resourceCodes)
  for (const change of resources.flatMap(({ changes }) => changes)) {
    refuseUnknownOptions("a change of a setting", change, { name: true, operation: true, value: true }, entryFields)
    if (change.operation !== undefined) refuseUnknownName("operation", change.operation, operations)
  }
  type Item = (typeof resources)[number]
  const requestOf = (items: readonly Item[]) => ({
    resources: items.map(({ type, name, changes }) => ({
      resourceType: resourceCodes[type],
      resourceName: name,
      configs: changes.map(({ name: key, operation = "set", value }) => ({
        name: key,
        configOperation: operations[operation],
        value: operation === "delete" ? null : (value ?? ""),
      })),
    })),
    validateOnly,
  })
  const parse = (items: readonly Item[], { responses }: ResponseOf<typeof incrementalAlterConfigsApi>) =>
    matched(
      items,
      keyOf,
      responses.map((each) => [keyOfCode(each.resourceType, each.resourceName), each] as const),
      ({ errorCode, errorMessage }, item) => outcome(errorCode, textOf(item), {}, errorMessage),
    )
  const call = routing.begin(options, "validateOnly")
  // With Ottla, a broker that does not run is cordoned through another one.
  const changesOnly = (name: string, { type, changes }: Item) =>
    type === "broker" && changes.length === 1 && changes[0]!.name === name
  const isCordon = (item: Item) => changesOnly("cordoned.log.dirs", item)
  const running = resources.some(isCordon) ? await routing.runningBrokers(call) : []
  const outcomes = await placed(
    resources,
    (items) =>
      routing.each(items, call, async (batch) =>
        parse(batch, await routing.any(incrementalAlterConfigsApi, requestOf(batch), call)),
      ),
    (items) =>
      routing.byBroker(items, call, async (nodeId, batch) =>
        parse(batch, await routing.node(nodeId, incrementalAlterConfigsApi, requestOf(batch), call)),
      ),
    // A broker is often demoted because clients cannot reach it.
    (item) => changesOnly(demotedSetting, item) || (isCordon(item) && !running.includes(Number(item.name))),
  )
  return results(
    resources.map(({ type, name }) => ({ type, name })),
    outcomes,
  )
}

/** Returns the resources that have settings or can have them. */
export async function listConfigResources(
  routing: Routing,
  ofTypes: readonly ResourceType[] = [],
  options: CallOptions = {},
): Promise<ConfigResource[]> {
  for (const type of ofTypes) refuseUnknownName("type", type, resourceCodes)
  const { configResources } = await routing.one(routing.begin(options), async (call) => {
    const answer = await routing.any(
      listConfigResourcesApi,
      { resourceTypes: ofTypes.map((type) => resourceCodes[type]) },
      call,
    )
    return outcome(answer.errorCode, "the list of resources with settings", answer)
  })
  return configResources.flatMap(({ resourceType, resourceName }) => {
    const type = typeOf(resourceType)
    return type === undefined ? [] : [{ type, name: resourceName }]
  })
}
