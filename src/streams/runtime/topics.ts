/** Checks and creates the topics of an application, and keeps their numbers of partitions. */
import { knownTexts } from "../../core/protocol/known-texts.js"
import {
  type ConfiguredTopics,
  configureTopics,
  type InternalTopic,
  inputTopicsOf,
  type SubtopologyTopics,
} from "../../core/assignment/streams-topology.js"
import { zeroUuid } from "../../core/base/ids.js"
import type { Admin } from "../../client/admin/admin.js"
import { allows } from "../../client/admin/diagnosis/inquirer.js"
import type { CallOptions } from "../../client/cluster/routing.js"
import type { Cluster } from "../../client/cluster/cluster.js"
import { BrokerError, ClosedError } from "../../client/errors.js"
import type { Env } from "../../core/env/env.js"
import { pause } from "../../core/env/waiting.js"
import { Errors, errorByCode } from "../../core/protocol/errors.js"
import { metadata } from "../../core/protocol/messages/metadata.js"
import { StreamsError } from "../errors.js"
import type { Plan } from "../plan/plan.js"
import { segmentBytesOf, segmentKey } from "./changelog-segments.js"
import { checkChangelogs } from "./changelog-settings.js"
import type { Settings } from "./options.js"

type Creation = Awaited<ReturnType<Admin["createTopics"]>>[number]

/** How long a broker may need to create a topic automatically. */
const creationMs = 3_000
const creationPauseMs = 50

export const missingSources = (detail: string): StreamsError =>
  new StreamsError("MISSING_SOURCE_TOPICS", `${detail} Create them (ottla topic create NAME), or correct their names`)

export const notAuthorized = (applicationId: string, what: string, cause?: unknown): StreamsError =>
  new StreamsError(
    "TOPIC_AUTHORIZATION_FAILED",
    `the user is not authorized for ${what}. It needs ACLs that allow Read on source topics, Write on result ` +
      `topics, and Read, Write, Create and Delete on ${applicationId}-*`,
    cause,
  )

export const creationAdvice = "Check replicationFactor and the right to create topics"

export const wrongPartitions = (detail: string): StreamsError =>
  new StreamsError(
    "TOPICS_NOT_COPARTITIONED",
    `${detail.replace(/\.$/, "")}. ${
      detail.startsWith(knownTexts.existingTopicDiffers)
        ? "State belongs to its partition. Use another group, or run ottla streams reset"
        : "Topics that are joined need the same number. Call repartition() on one side before the join"
    }`,
  )

export class Topics {
  /** As the group needs them. */
  readonly subtopologies: readonly SubtopologyTopics[]
  readonly sources: readonly string[]
  readonly changelogs: ReadonlySet<string>
  /** The changelogs whose old records the application deletes. */
  readonly #trimmed: ReadonlySet<string>
  /** The sizes of segments that the application chooses, by changelog. */
  readonly #segmentBytes = new Map<string, number>()
  readonly #sinks: readonly string[]
  readonly #internal: readonly string[]
  /** All topics of the plan, and the dead-letter topic. */
  readonly all: readonly string[]
  readonly #counts = new Map<string, number>()
  #isClosed = false

  constructor(
    private readonly env: Env,
    private readonly cluster: Cluster,
    private readonly admin: Admin,
    private readonly plan: Plan,
    private readonly settings: Settings,
  ) {
    const replicated = (topic: InternalTopic) => ({
      ...topic,
      replicationFactor: topic.replicationFactor || settings.replicationFactor,
    })
    this.subtopologies = plan.subtopologies.map((each) => ({
      ...each,
      repartitionSourceTopics: each.repartitionSourceTopics.map(replicated),
      changelogTopics: each.changelogTopics.map(replicated),
    }))
    const unique = (names: readonly (string | undefined)[]) => [...new Set(names)].filter((name) => name !== undefined)
    const { subtopologies, globalTables } = plan
    this.sources = unique(subtopologies.flatMap(({ sourceTopics }) => sourceTopics))
    this.changelogs = new Set(subtopologies.flatMap(({ changelogTopics }) => changelogTopics.map(({ name }) => name)))
    const stores = subtopologies.flatMap((each) => each.stores)
    this.#trimmed = new Set(unique(stores.map(({ spec, changelog }) => (spec.isTrimmed ? changelog : undefined))))
    for (const store of stores) {
      const bytes = segmentBytesOf(store, settings)
      if (store.changelog !== undefined && bytes !== undefined) this.#segmentBytes.set(store.changelog, bytes)
    }
    this.#sinks = unique([...subtopologies.flatMap(({ sinkTopics }) => sinkTopics), settings.deadLetterTopic])
    this.#internal = [
      ...subtopologies.flatMap(({ repartitionSinkTopics }) => repartitionSinkTopics),
      ...this.changelogs,
    ]
    this.all = unique([...this.sources, ...globalTables.map(({ topic }) => topic), ...this.#sinks, ...this.#internal])
  }

  /** Undefined: not a topic of the plan, or not known yet. */
  partitionCount(topic: string): number | undefined {
    return this.#counts.get(topic)
  }

  async #list(limit: CallOptions = {}): Promise<Map<string, number>> {
    const listed = await this.admin.listTopics({ includeInternal: true, ...limit })
    return new Map(listed.flatMap(({ name, partitions }) => (partitions > 0 ? [[name, partitions]] : [])))
  }

  /** Returns all topics with their partitions. Errors: StreamsError if they do not fit; those of the admin client. */
  async check(isFirstThread: boolean): Promise<ReadonlyMap<string, number>> {
    const existing = await this.#list()
    await this.#refuseHidden(this.all.filter((topic) => !existing.has(topic)))
    const global = this.plan.globalTables.map(({ topic }) => topic).filter((topic) => !existing.has(topic))
    if (global.length > 0) throw missingSources(`Source topics ${global.join(", ")} are missing.`)
    this.#configure(existing)
    const changelogs = this.subtopologies
      .flatMap((each) => each.changelogTopics)
      .filter(({ name }) => existing.has(name))
      .map((topic) => this.#withSegments(this.#withRetention(topic)))
    if (isFirstThread) await checkChangelogs(this.env, this.admin, this.settings.applicationId, changelogs)
    if (isFirstThread) await this.#warnOfUntrimmed()
    const absent = this.#sinks.filter((topic) => !existing.has(topic))
    const [missing] = absent.length === 0 ? [] : await this.missingOf(absent)
    if (missing !== undefined)
      throw new StreamsError(
        "MISSING_SINK_TOPICS",
        `the application writes to the topic ${missing}, which does not exist. Run: ottla topic create ${missing}`,
      )
    // Only topics that exist: a missing one makes the cluster wait before its next request.
    for (const topic of this.all) if (existing.has(topic) || absent.includes(topic)) this.cluster.topic(topic)
    return existing
  }

  /** The first refused deletion comes only when entries have expired for a day, when the warning is easily missed. */
  async #warnOfUntrimmed(): Promise<void> {
    if (this.#trimmed.size === 0) return
    const answer = await this.#ask([...this.#trimmed], false, true).catch(() => undefined)
    const denied = answer?.topics.filter((each) => !allows(each.topicAuthorizedOperations, "delete")) ?? []
    if (denied.length === 0) return
    this.env.log.log(
      "warn",
      `the application may not delete the expired records of ${denied.map(({ name }) => name).join(", ")}. ` +
        "Such a changelog grows without limit, because a retention by the wall clock would lose open windows in a " +
        `pause. Allow Delete on ${this.settings.applicationId}-*`,
    )
  }

  #ask(topics: readonly string[], allowAutoTopicCreation: boolean, includeTopicAuthorizedOperations = false) {
    return this.cluster.askAny(metadata, {
      topics: topics.map((name) => ({ topicId: zeroUuid, name })),
      allowAutoTopicCreation,
      includeClusterAuthorizedOperations: false,
      includeTopicAuthorizedOperations,
    })
  }

  /** A list omits the topics that the user may not describe. Only a request by name tells them from missing ones. */
  async #refuseHidden(unlisted: readonly string[]): Promise<void> {
    if (unlisted.length === 0) return
    const { topics } = await this.#ask(unlisted, false)
    const denied = topics.filter(({ errorCode }) => errorCode === Errors.TOPIC_AUTHORIZATION_FAILED)
    if (denied.length === 0) return
    const names = denied.map(({ name }) => name).join(", ")
    throw notAuthorized(this.settings.applicationId, `the topics ${names}, which may also be missing`)
  }

  #configure(existing: ReadonlyMap<string, number>): Extract<ConfiguredTopics, { taskCounts: unknown }> {
    const configured = configureTopics(this.subtopologies, (topic) => existing.get(topic))
    if (!("detail" in configured)) return configured
    throw (configured.status === "missingSourceTopics" ? missingSources : wrongPartitions)(configured.detail)
  }

  /**
   * The topology of a streams group keeps the retention of Kafka Streams. With another one, the group would refuse this
   * member while those of 0.7 run.
   */
  #withRetention(topic: InternalTopic): InternalTopic {
    return this.#trimmed.has(topic.name) ? { ...topic, configs: { ...topic.configs, "retention.ms": "-1" } } : topic
  }

  /** The topology of a streams group lacks this setting, for the same reason. A size in `topicConfigs` wins. */
  #withSegments(topic: InternalTopic): InternalTopic {
    const bytes = this.#segmentBytes.get(topic.name)
    return bytes === undefined ? topic : { ...topic, configs: { [segmentKey]: String(bytes), ...topic.configs } }
  }

  /** A cluster can have a policy against small segments. They only shorten a restore, so the topic does without. */
  async #create(topics: readonly InternalTopic[], limit: CallOptions = {}): Promise<Creation[]> {
    const create = async (some: readonly InternalTopic[]): Promise<Creation[]> => {
      const wanted = some.map((topic) => ({
        ...this.#withRetention(topic),
        replicationFactor: topic.replicationFactor || undefined,
      }))
      return wanted.length === 0 ? [] : this.admin.createTopics(wanted, limit)
    }
    const results = await create(topics.map((topic) => this.#withSegments(topic)))
    const isRefused = (index: number): boolean => results[index]!.error?.code === "POLICY_VIOLATION"
    const repeated = await create(topics.filter((_, index) => isRefused(index)))
    return [...results.filter((_, index) => !isRefused(index)), ...repeated]
  }

  /**
   * Creates the changelogs whose settings differ from those in the topology, before a streams group does. The group
   * reports refusals. Errors: as `check`.
   *
   * While the group has members, it may refuse this topology, and a new changelog would stop their next start as an
   * orphan. So then only the trimmed ones are created, which would lose entries with the retention of the topology.
   */
  async createChangelogs(hasMembers: () => Promise<boolean>): Promise<void> {
    if (this.#trimmed.size + this.#segmentBytes.size === 0) return
    const { missing } = this.#configure(await this.#list())
    const all = missing.filter(({ name }) => this.#trimmed.has(name) || this.#segmentBytes.has(name))
    const trimmed = all.filter(({ name }) => this.#trimmed.has(name))
    const wanted = all.length > trimmed.length && (await hasMembers()) ? trimmed : all
    for (const { error } of await this.#create(wanted)) if (error?.retriable) throw error
  }

  /** Creates the missing internal topics. Returns the number of tasks by sub-topology. Errors: as `check`. */
  async create(withinMs: number): Promise<ReadonlyMap<string, number>> {
    const limit = { timeout: Math.ceil(withinMs / 2) }
    const { missing, taskCounts } = this.#configure(await this.#list(limit))
    for (const { name, error } of await this.#create(missing, limit)) {
      if (error === undefined || error.code === "TOPIC_ALREADY_EXISTS") continue
      if (error.retriable) throw error
      const problem = `the topic ${name} cannot be created: ${error.message.replace(/\.$/, "")}`
      throw new StreamsError("MISSING_INTERNAL_TOPICS", `${problem}. ${creationAdvice}`, error)
    }
    return taskCounts
  }

  async exists(topic: string): Promise<boolean> {
    return (await this.#ask([topic], false)).topics.some(({ partitions }) => partitions.length > 0)
  }

  /** Lets the broker create these topics, if it may. Returns those that do not exist. Errors: BrokerError. */
  async missingOf(topics: readonly string[]): Promise<string[]> {
    const { clock, timers } = this.env
    const { allowAutoTopicCreation = true } = this.settings.client
    const endMs = clock.monotonicMs() + (allowAutoTopicCreation ? creationMs : 0)
    for (;;) {
      const answer = await this.#ask(topics, allowAutoTopicCreation)
      const missing = answer.topics.filter(({ partitions }) => partitions.length === 0)
      const denied = missing.find(({ errorCode }) => errorCode === Errors.TOPIC_AUTHORIZATION_FAILED)
      if (denied !== undefined) throw new BrokerError(denied.errorCode, `topic ${denied.name}`)
      const mayAppear = missing.some(({ errorCode }) => errorByCode(errorCode)?.retriable === true)
      if (!mayAppear || clock.monotonicMs() >= endMs) return missing.map(({ name }) => name ?? "")
      await pause(timers, creationPauseMs)
    }
  }

  /** Takes the numbers of partitions from the last metadata. Returns the topics that it lacks. */
  learn(): string[] {
    return this.all.filter((topic) => {
      const count = this.cluster.topic(topic)?.partitions.length ?? 0
      if (count > 0) this.#counts.set(topic, count)
      return count === 0
    })
  }

  /** The topics that a task reads. A source topic can have fewer partitions than the others. */
  inputsOf(subtopology: SubtopologyTopics, partition: number): string[] {
    return inputTopicsOf(subtopology).filter((topic) => partition < (this.#counts.get(topic) ?? 0))
  }

  /**
   * Resolves when the metadata has all topics and the partition of this task, or the task is not wanted any more.
   * Errors: StreamsError, ClosedError.
   */
  async known(subtopology: SubtopologyTopics, partition: number, isWanted: () => boolean): Promise<void> {
    const { cluster, env, settings } = this
    const endMs = env.clock.monotonicMs() + settings.taskTimeoutMs
    while (isWanted()) {
      if (this.#isClosed) throw new ClosedError("the application")
      const missing = this.learn()
      if (missing.length === 0 && this.inputsOf(subtopology, partition).length > 0) return
      if (env.clock.monotonicMs() >= endMs) {
        const what = missing.length > 0 ? `the topics ${missing.join(", ")}` : `partition ${partition} of its topics`
        const why = cluster.failure instanceof Error ? cluster.failure.message : "Create them again"
        const within = `within taskTimeout = ${settings.taskTimeoutMs} ms`
        throw new StreamsError(
          "TIMED_OUT",
          `task ${subtopology.id}_${partition} has not found ${what} ${within}. ${why}`,
        )
      }
      await new Promise<void>((resolve) => {
        cluster.onRefreshed(resolve)
        cluster.refresh()
      })
    }
  }

  close(): void {
    this.#isClosed = true
  }
}
