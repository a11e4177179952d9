/**
 * Returns the effective settings of this node, and of topics and groups on it, from the committed metadata, the
 * settings file and the defaults.
 *
 * Also gives the controller the rules with which it checks changes of settings. `config/` has the tables, the syntax
 * and the priorities.
 */
import { isValidTopicName, type BrokerId } from "../../core/base/ids.js"
import {
  type BrokerLayers,
  brokerConfigText,
  type ConfigValues,
  topicConfigText,
} from "../../core/config/config-layers.js"
import type { Setting } from "../../core/config/config-entry.js"
import { configEntry, type ConfigScope, isKeySetting } from "../../core/config/config-tables.js"
import {
  type DescribedConfig,
  describeBroker,
  describeClientMetrics,
  describeClusterDefault,
  describeCopiedTopics,
  describeGroup,
  describeMirrorName,
  describeTopic,
  keepsJobs,
  withDefault,
  withOwnDefaults,
} from "../../core/config/describe.js"
import { groupOverrideProblem, groupOverridesConflict } from "../../core/config/group-limits.js"
import { kafkaLetterNameProblem } from "../../core/config/kafka-letters.js"
import { type LogConfig, logConfigOf, topicConfigConflict } from "../../core/config/log-config.js"
import { cordonedDirectories, cordonProblem, cordonSetting } from "../../core/config/cordoned-directories.js"
import { overruledSettings, overruledText } from "../../core/config/overruled.js"
import { parseConfig } from "../../core/config/parse.js"
import { tieredTopicConflict } from "../../core/config/tiered-topics.js"
import type { ConfigRules } from "../controller/rules/configs.js"
import type { TopicSettingsOf } from "../controller/rules/controller-view.js"
import { invalidTopicName } from "../controller/rules/topics.js"
import { copiedTopicsOf, copiedTopicsSetting, keepingQueues } from "../metadata/copied-queues.js"
import { supportsCordons } from "../metadata/cordons.js"
import { configOverrides, type MetadataImage, resourceTypes } from "../metadata/image.js"
import { activeMirrorOf } from "../metadata/mirrors.js"
import { queuesByTopic } from "../metadata/queues.js"
import { Errors, type ErrorCode } from "../../core/protocol/errors.js"
import { restoreOf } from "../metadata/restored.js"
import {
  type GivenSetting,
  givenSettings,
  hasAutomaticMinimum,
  minInsyncReplicas,
  remember,
  rememberedValues,
} from "../metadata/remembered-settings.js"
import { automaticMinIsr, minIsrFor, settledReplicas, usualReplicas } from "../../core/base/min-isr.js"
import { automaticReplicas } from "../controller/rules/topic-assignment.js"

/** Topics whose effective settings are cached. */
export const rememberedLogConfigsMax = 1000
/** Key for all topics without their own settings. */
const noTopic = ""
const defaultReplicas = "default.replication.factor"

/** Only the coordinator of remote segments knows which of its records are not needed any more. */
const keepingAll = Object.entries({ "cleanup.policy": "delete", "retention.ms": "-1", "retention.bytes": "-1" })

export class ConfigView {
  readonly #logConfigs = new Map<string, LogConfig>()
  #logConfigsOf: MetadataImage["configs"] | undefined
  readonly #given: readonly GivenSetting[]
  /** By the settings of the cluster. */
  readonly #withRemembered = new WeakMap<ConfigValues, ConfigValues>()

  constructor(
    private readonly nodeId: BrokerId,
    private readonly staticValues: ConfigValues,
    private readonly image: () => MetadataImage,
    /** The settings in `staticValues` that have a default, not a value from the operator. */
    private readonly ownDefaults: ReadonlySet<string> = new Set(),
  ) {
    this.#given = givenSettings(staticValues)
  }

  /** Remembered values rank as lines of the file. */
  #fileValues(image: MetadataImage, ofCluster: ConfigValues): ConfigValues {
    let values = this.#withRemembered.get(ofCluster)
    if (values === undefined) {
      values = new Map([...this.staticValues, ...rememberedValues(image, this.nodeId, this.staticValues)])
      this.#withRemembered.set(ofCluster, values)
    }
    return values
  }

  /** The settings that this node takes from other brokers, or from an earlier start. */
  remembered(): ConfigValues {
    return rememberedValues(this.image(), this.nodeId, this.staticValues)
  }

  /** The settings of the file that the cluster must still remember. */
  unremembered(): GivenSetting[] {
    return this.#given.filter((each) => remember(this.image(), this.nodeId, [each]).length > 0)
  }

  #layers(image = this.image()): BrokerLayers {
    const ofCluster = configOverrides(image, resourceTypes.broker, "")
    return {
      dynamicBroker: configOverrides(image, resourceTypes.broker, String(this.nodeId)),
      dynamicDefaultBroker: ofCluster,
      static: this.#fileValues(image, ofCluster),
    }
  }

  /** As `#layers`, but a `min.insync.replicas` that nobody has set has the value `minIsr`. */
  #layersWith(minIsr: number, image = this.image()): BrokerLayers {
    const layers = this.#layers(image)
    if (!hasAutomaticMinimum(image)) return layers
    return { ...layers, dynamicDefaultBroker: new Map(layers.dynamicDefaultBroker).set(minInsyncReplicas, `${minIsr}`) }
  }

  /** Returns the same object for equal settings, because thousands of partitions share it. */
  logConfig(topic: string): LogConfig {
    const image = this.image()
    if (image.configs !== this.#logConfigsOf || this.#logConfigs.size >= rememberedLogConfigsMax) {
      this.#logConfigs.clear()
      this.#logConfigsOf = image.configs
    }
    const own = configOverrides(image, resourceTypes.topic, topic)
    const overrides = topic === "__remote_log_metadata" ? new Map([...own, ...keepingAll]) : own
    const key = overrides.size === 0 ? noTopic : topic
    let config = this.#logConfigs.get(key)
    if (config === undefined)
      this.#logConfigs.set(key, (config = logConfigOf(this.#layersWith(automaticMinIsr), overrides)))
    return config
  }

  /** The settings of a topic for elections and in-sync replicas, in any image, not only the committed one. */
  readonly topicSettings: TopicSettingsOf = (image, topic) => {
    const layers = this.#layers(image)
    const overrides = configOverrides(image, resourceTypes.topic, topic)
    return {
      minInsyncReplicas:
        hasAutomaticMinimum(image) && !overrides.has(minInsyncReplicas)
          ? automaticMinIsr
          : Number(topicConfigText(layers, overrides, minInsyncReplicas)),
      uncleanLeaderElectionEnable: topicConfigText(layers, overrides, "unclean.leader.election.enable") === "true",
      survivesCrash: topicConfigText(layers, overrides, "ottla.flush.policy") === "flush",
      hasOtherCopy:
        restoreOf(image).generation > 0 ||
        this.brokerNumber("ottla.remote.backup.interval.ms") > 0 ||
        overrides.get("remote.storage.enable")?.trim().toLowerCase() === "true",
    }
  }

  /** The topic's own value. Empty if there is none. */
  topicValue(topic: string, name: string): string {
    return configOverrides(this.image(), resourceTypes.topic, topic).get(name) ?? ""
  }

  /** Settings of the node's file that have no effect. */
  overruled(): string[] {
    const found = overruledSettings({ ...this.#layers(), static: this.staticValues })
    // The cluster is about to store this minimum.
    const lasting = found.filter(({ name }) => name !== minInsyncReplicas || !hasAutomaticMinimum(this.image()))
    return lasting.map((each) => overruledText(each, this.nodeId))
  }

  brokerText(name: string): string | null | undefined {
    return brokerConfigText(this.#layers(), name)
  }

  /** The members of `logDirs` that get no new replicas. */
  cordonedDirectories(logDirs: readonly string[]): readonly string[] {
    return supportsCordons(this.image()) ? cordonedDirectories(this.brokerText(cordonSetting) ?? "", logDirs) : []
  }

  brokerNumber(name: string, image: MetadataImage = this.image()): number {
    return Number(brokerConfigText(this.#layers(image), name))
  }

  /** Undefined: the broker setting has its default. */
  givenNumber(name: string): number | undefined {
    const isGiven = Object.values(this.#layers()).some((values: ConfigValues) => values.get(name) !== undefined)
    return isGiven ? this.brokerNumber(name) : undefined
  }

  /** The value of a broker setting that is set, or else the lower one of its default and `max`. */
  givenOrAtMost(name: string, max: number): number {
    return this.givenNumber(name) ?? Math.min(this.brokerNumber(name), max)
  }

  /** The settings of a resource. The options describe a topic that is being created. */
  describe(
    resourceType: number,
    resourceName: string,
    options: { topicOverrides?: ConfigValues; replicas?: number } = {},
  ): DescribedConfig[] {
    const replicas = options.replicas ?? this.#replicasOf(resourceType, resourceName)
    const layers = this.#layersWith(minIsrFor(automaticMinIsr, replicas))
    const overrides = options.topicOverrides ?? configOverrides(this.image(), resourceType, resourceName)
    switch (resourceType) {
      case resourceTypes.topic:
        return [...describeTopic(layers, overrides), ...this.#statesOf(resourceName)]
      case resourceTypes.broker:
        return resourceName === ""
          ? describeClusterDefault(layers)
          : withDefault(withOwnDefaults(describeBroker(layers), this.ownDefaults), defaultReplicas, `${replicas}`)
      case resourceTypes.group: {
        const copied = copiedTopicsOf(this.image(), resourceName)
        const states = copied === undefined ? [] : [describeCopiedTopics(copiedTopicsSetting, copied)]
        return [...describeGroup(layers, overrides), ...states]
      }
      case resourceTypes.clientMetrics:
        return describeClientMetrics(overrides)
      default:
        return []
    }
  }

  /** The fewest replicas of a topic's partitions. For other resources, those of a new topic. */
  #replicasOf(resourceType: number, name: string): number {
    const topic = resourceType === resourceTypes.topic ? this.image().topics.get(name) : undefined
    if (topic === undefined) return this.givenNumber(defaultReplicas) ?? automaticReplicas(this.image())
    return topic.partitions.reduce((fewest, each) => Math.min(fewest, settledReplicas(each)), usualReplicas)
  }

  #statesOf(name: string): DescribedConfig[] {
    const topic = this.image().topics.get(name)
    if (topic === undefined) return []
    const mirror = activeMirrorOf(this.image(), topic.topicId)
    const states = mirror === undefined ? [] : [describeMirrorName(mirror)]
    // After a stop, the note of a mirror can name a queue that was deleted since.
    const queues = mirror === undefined ? queuesByTopic(this.image()) : keepingQueues(this.image())
    return queues.has(name) ? [...states, keepsJobs] : states
  }

  /** Why the settings of a resource cannot be described here. Undefined if they can. */
  resourceProblem(
    resourceType: number,
    resourceName: string,
  ): { errorCode: ErrorCode; errorMessage: string | null } | undefined {
    if (resourceType === resourceTypes.topic) {
      if (!isValidTopicName(resourceName))
        return { errorCode: Errors.INVALID_TOPIC_EXCEPTION, errorMessage: invalidTopicName(resourceName) }
      return this.image().topics.has(resourceName)
        ? undefined
        : { errorCode: Errors.UNKNOWN_TOPIC_OR_PARTITION, errorMessage: "" }
    }
    if (resourceType === resourceTypes.broker || resourceType === resourceTypes.brokerLogger) {
      if ((resourceType === resourceTypes.broker && resourceName === "") || resourceName === String(this.nodeId))
        return undefined
      const isLogger = resourceType === resourceTypes.brokerLogger
      const errorMessage =
        resourceName === ""
          ? "Broker id must not be empty"
          : /^\d+$/.test(resourceName)
            ? `Unexpected broker id, expected ${this.nodeId}${isLogger ? "" : " or empty string,"} but received ${resourceName}`
            : `Broker id must be an integer, but it is: ${resourceName}`
      return { errorCode: Errors.INVALID_REQUEST, errorMessage }
    }
    if (resourceType === resourceTypes.group || resourceType === resourceTypes.clientMetrics) {
      const what = resourceType === resourceTypes.group ? "Group name" : "Client metrics subscription name"
      return resourceName === ""
        ? { errorCode: Errors.INVALID_REQUEST, errorMessage: `${what} must not be empty` }
        : undefined
    }
    return { errorCode: Errors.INVALID_REQUEST, errorMessage: `Unsupported resource type: ${resourceType}` }
  }

  readonly rules: ConfigRules = {
    nodeId: () => this.nodeId,
    registryTopic: () => this.brokerText("ottla.registry.topic") ?? undefined,
    problem: (resourceType, name, value) =>
      configProblem(resourceType, name, value) ??
      (resourceType === resourceTypes.group
        ? groupOverrideProblem(name, Number(value), (limit) => this.brokerNumber(limit))
        : undefined),
    conflict: (resourceType, values, previous) =>
      resourceType === resourceTypes.topic
        ? (topicConfigConflict(this.#layers(), values) ?? tieredTopicConflict(this.#layers(), values, previous))
        : resourceType === resourceTypes.group
          ? groupOverridesConflict(values, (name) => this.brokerNumber(name))
          : undefined,
    isPerBroker: (name) => entryOf(resourceTypes.broker, name)?.updateMode === "per-broker",
    isList: (resourceType, name) => entryOf(resourceType, name)?.type === "list",
    inherited: (resourceType, name) =>
      this.describe(resourceType, resourceType === resourceTypes.broker ? String(this.nodeId) : " ").find(
        (entry) => entry.name === name,
      )?.value ?? "",
  }
}

const scopes: Readonly<Record<number, ConfigScope>> = {
  [resourceTypes.topic]: "topic",
  [resourceTypes.broker]: "broker",
  [resourceTypes.group]: "group",
  [resourceTypes.clientMetrics]: "client-metrics",
}

function entryOf(resourceType: number, name: string): Setting | undefined {
  const scope = scopes[resourceType]
  return scope === undefined ? undefined : configEntry(scope, name)
}

/** Why a value cannot be set. Undefined if it can. */
export function configProblem(resourceType: number, name: string, value: string): string | undefined {
  const entry = entryOf(resourceType, name)
  if (entry === undefined) {
    const kind = { [resourceTypes.topic]: "topic ", [resourceTypes.group]: "group " }[resourceType] ?? ""
    return `Unknown ${kind}config name: ${name}`
  }
  if (resourceType === resourceTypes.broker && entry.updateMode === "read-only") {
    return `Cannot update these configs dynamically: [${name}]`
  }
  if (isKeySetting(name))
    return `These security configs can be dynamically updated only per-listener using the listener prefix: [${name}]`
  const parsed = parseConfig(entry, value)
  if (parsed.ok && name === cordonSetting) return cordonProblem(value)
  if (parsed.ok && resourceType === resourceTypes.clientMetrics && name === "interval.ms") {
    const intervalMs = Number(parsed.text)
    if (intervalMs < 100 || intervalMs > 3_600_000)
      return `Invalid value ${value} for interval.ms, interval must be between 100 and 3600000 (1 hour)`
  }
  return parsed.ok ? kafkaLetterNameProblem(name, value) : parsed.message
}
