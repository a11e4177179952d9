/**
 * Carries out requests that change the metadata: decides, appends, commits and, for some, waits until this node has
 * applied them.
 *
 * `rules/` has the decisions, and `broker-life.ts` the sessions of brokers. Requests and responses have the types of
 * their APIs, so that the broker on this node uses the same functions as others. A refusal by the log becomes an error
 * that clients retry.
 */
import type { BrokerEpoch, BrokerId, ProducerIdBlock, Uuid } from "../../core/base/ids.js"
import { alterPartition } from "./rules/alter-partition.js"
import type { TopicSettingsOf } from "./rules/controller-view.js"
import {
  alterConfigs,
  type ConfigChange,
  type ConfigResource,
  type ConfigRules,
  incrementalAlterConfigs,
} from "./rules/configs.js"
import { assignReplicasToDirs } from "./rules/directories.js"
import {
  type ElectionOptions,
  type ElectionResult,
  electLeaders,
  everyPartition,
  preferredLeaders,
  type WantedElections,
} from "./rules/elections.js"
import { type FeatureRules, updateFeatures } from "./rules/features.js"
import { type HeartbeatRequest, staleEpoch } from "./rules/heartbeat.js"
import { changeMirroredPartitions } from "./rules/mirrors-partitions.js"
import type { Failure, Outcome } from "./rules/outcome.js"
import { allocateProducerIds } from "./rules/producer-ids.js"
import { alterPartitionReassignments, listPartitionReassignments } from "./rules/reassignment.js"
import type { RegistrationRequest } from "./rules/registration.js"
import {
  type AdmitPartitions,
  type CreatableTopic,
  type CreatedTopic,
  createPartitions,
  deleteTopics,
  type PartitionsToCreate,
  TopicCreations,
  type TopicDefaults,
} from "./rules/topics.js"
import type { Env } from "../../core/env/env.js"
import { type Endpoint, type MetadataImage, topicById, type TopicImage } from "../metadata/image.js"
import type { MetadataRecord } from "../metadata/records.js"
import { Errors, type ErrorCode } from "../../core/protocol/errors.js"
import type { MetadataLog } from "../raft/metadata-log.js"
import type { Api, RequestOf, ResponseInputOf } from "../../core/protocol/message.js"
import type { allocateProducerIds as allocateProducerIdsApi } from "../../core/protocol/messages/allocate-producer-ids.js"
import type { alterMirror } from "../../core/protocol/messages/alter-mirror.js"
import type { alterMirrorPartitions } from "../../core/protocol/messages/alter-mirror-partitions.js"
import type { alterPartition as alterPartitionApi } from "../../core/protocol/messages/alter-partition.js"
import type { alterPartitionReassignments as alterReassignmentsApi } from "../../core/protocol/messages/alter-partition-reassignments.js"
import type { assignReplicasToDirs as assignReplicasToDirsApi } from "../../core/protocol/messages/assign-replicas-to-dirs.js"
import type { brokerHeartbeat } from "../../core/protocol/messages/broker-heartbeat.js"
import type { brokerRegistration } from "../../core/protocol/messages/broker-registration.js"
import type { controllerRegistration } from "../../core/protocol/messages/controller-registration.js"
import type { listPartitionReassignments as listReassignmentsApi } from "../../core/protocol/messages/list-partition-reassignments.js"
import type { unregisterBroker } from "../../core/protocol/messages/unregister-broker.js"
import type { updateFeatures as updateFeaturesApi } from "../../core/protocol/messages/update-features.js"
import type { SilentLeader } from "../raft/leading.js"
import type { StateMachine } from "../rsm/state-machine.js"
import { AnsweredRequests } from "./answered-requests.js"
import { BrokerLife, type BrokerLifeTiming } from "./broker-life.js"
import type { ProbeResult } from "./probe.js"
import { Decisions, isRefused } from "./decisions.js"
import { carryOutAlterMirror } from "./mirror-requests.js"
import { type PeriodicTiming, PeriodicDecisions } from "./periodic-decisions.js"
import { logMoves } from "./hand-overs.js"
import type { Condition } from "../../core/observe/conditions.js"
import type { ControllerView } from "./rules/controller-view.js"

type Answer<A extends Api> = Promise<ResponseInputOf<A>>

export interface ControllerOptions {
  readonly env: Env
  readonly nodeId: BrokerId
  readonly clusterId: string
  readonly machine: StateMachine<MetadataImage, MetadataRecord>
  /** Runs the next step of long work. */
  readonly later: (run: () => void) => void
  /** See `BrokerLifeOptions`. */
  readonly patienceMs?: () => number
  /** See `BrokerLifeOptions`. */
  readonly judgesSlowness: () => boolean
  readonly topicDefaults: () => TopicDefaults
  readonly topicSettings: TopicSettingsOf
  readonly configRules: ConfigRules
  readonly featureRules: FeatureRules
  /** Upgrades the quorum to kraft.version 1. */
  readonly upgradeVoters: MetadataLog["upgradeVoters"]
  readonly brokerTiming: BrokerLifeTiming
  readonly periodicTiming: PeriodicTiming
  readonly interBrokerListenerName: string
  /** The incarnation of the broker on this node, if there is one. */
  readonly ownIncarnationId: Uuid | undefined
  /** Absent: broken connections have no effect. */
  readonly probe?: (endpoint: Endpoint) => Promise<ProbeResult>
  /** See `BrokerLifeOptions`. */
  readonly handOverQuorum?: () => void
  /** The other voters may have elected another controller. */
  readonly mayBeReplaced?: () => boolean
  /** Resolves when this broker has applied all committed metadata. */
  readonly applied: () => Promise<void>
}

/**
 * Number of records per step of a large request. Between steps the controller handles heartbeats, votes and fetches.
 */
export const recordsPerStep = 200

export class MetadataController {
  readonly #decisions: Decisions
  readonly #brokers: BrokerLife
  readonly #periodic: PeriodicDecisions
  readonly answered: AnsweredRequests

  constructor(private readonly options: ControllerOptions) {
    const { env, machine, topicSettings } = options
    this.answered = new AnsweredRequests(env.clock)
    const decisions = new Decisions({
      clock: env.clock,
      machine,
      topicSettings,
      demoted: () => this.#brokers.demoted,
      stuck: () => this.#brokers.stuck,
      handicaps: () => this.#brokers.handicaps,
      slow: () => new Set(this.#brokers.slow.keys()),
    })
    this.#decisions = decisions
    this.#brokers = new BrokerLife({
      ...options,
      decisions,
      timing: options.brokerTiming,
      returnsLeaders: options.periodicTiming.balanceIntervalMs !== undefined,
    })
    this.#periodic = new PeriodicDecisions(env, decisions, options.periodicTiming)
  }

  get isActive(): boolean {
    return this.#decisions.isActive
  }

  /** See `Decisions.head`. */
  get head(): MetadataImage {
    return this.#decisions.head
  }

  /** See `Decisions.refusals`. */
  get refusals(): number {
    return this.#decisions.refusals
  }

  /** Differences between the wall clocks of brokers. */
  brokerClocks(): ReturnType<BrokerLife["clocks"]> {
    return this.#brokers.clocks()
  }

  /** The brokers that are on probation. */
  slowBrokers(): BrokerLife["slow"] {
    return this.#brokers.slow
  }

  /** The brokers that are slow, demoted, or have had to give up their leaderships. */
  conditions(): Condition[] {
    return this.#brokers.conditions()
  }

  /** This node is the active controller from now on, and its log is complete. */
  onLeadership(epoch: number, silent?: SilentLeader): void {
    this.options.env.log.log("info", "this node is the active controller", { epoch })
    this.#decisions.begin()
    this.#brokers.onLeadership(silent)
    this.#periodic.onLeadership()
  }

  /** Another node is the active controller, or none. Further requests are refused. */
  onResigned(): void {
    this.#brokers.onResigned()
    this.#periodic.onResigned()
    this.#decisions.end()
    this.answered.clear()
  }

  /** For requests whose items fail separately: a refusal is the result of each. */
  async submitEach<T>(
    count: number,
    decide: (image: MetadataImage) => { records: MetadataRecord[]; results: Outcome<T>[] },
    validateOnly = false,
  ): Promise<Outcome<T>[]> {
    const done = await this.#decisions.submit((image) => {
      const { records, results } = decide(image)
      return { records: validateOnly ? [] : records, response: { results } }
    })
    if (isRefused(done)) return Array.from({ length: count }, () => ({ failure: done.refused }))
    if (!validateOnly) await this.options.applied()
    return done.results
  }

  /**
   * Like `submitEach`, in as many batches as necessary, with other work in between. `decide` returns the results of
   * the next items from `from` on, and is called until all have one.
   */
  async submitSteps<T>(
    count: number,
    decide: (image: MetadataImage, from: number) => { records: MetadataRecord[]; results: Outcome<T>[] },
    validateOnly = false,
  ): Promise<Outcome<T>[]> {
    const steps: Promise<Outcome<T>[]>[] = []
    let decided = 0
    while (decided < count) {
      const from = decided
      const done = this.#decisions.submit((image) => {
        // Updates the index of partitions in steps too, instead of all at once for the next heartbeat.
        this.#decisions.view(image)
        const { records, results } = decide(image, from)
        decided += results.length
        return { records: validateOnly ? [] : records, response: { results } }
      })
      // If nothing was decided, the refusal is the result of all remaining items.
      const asked = decided > from ? decided - from : count - from
      steps.push(
        done.then((step) =>
          isRefused(step) ? Array.from({ length: asked }, () => ({ failure: step.refused })) : step.results,
        ),
      )
      if (decided === from) break
      if (decided < count) await new Promise<void>((resolve) => this.options.later(resolve))
    }
    const results = (await Promise.all(steps)).flat()
    if (!validateOnly) await this.options.applied()
    return results
  }

  createTopics(
    topics: readonly CreatableTopic[],
    { validateOnly, requestId }: { validateOnly: boolean; requestId?: Uuid },
    admitPartitions?: AdmitPartitions,
  ): Promise<Outcome<CreatedTopic>[]> {
    const creations = new TopicCreations(topics, requestId)
    return this.submitSteps(
      topics.length,
      (image) => creations.decide(image, this.#topicDefaults(image, admitPartitions), recordsPerStep),
      validateOnly,
    )
  }

  #topicDefaults(image: MetadataImage, admitPartitions: AdmitPartitions): TopicDefaults {
    const view = this.#decisions.view(image)
    return {
      ...this.options.topicDefaults(),
      admitPartitions,
      index: view.index,
      isAvoided: (id) => !view.takesRecords(id),
    }
  }

  deleteTopics(topicIds: readonly Uuid[], admitPartitions?: AdmitPartitions): Promise<Outcome<TopicImage>[]> {
    return this.submitSteps(topicIds.length, (image, from) => {
      // The cost of a deletion is the work of all brokers with its partitions.
      const partitionsOf = (topicId: Uuid) => topicById(image, topicId)?.partitions.length ?? 0
      return deleteTopics(image, nextStep(topicIds, from, partitionsOf), admitPartitions)
    })
  }

  createPartitions(
    topics: readonly PartitionsToCreate[],
    { validateOnly }: { validateOnly: boolean },
    admitPartitions?: AdmitPartitions,
  ): Promise<Outcome<void>[]> {
    // A repeated name is an error, so the decision must see all of them.
    const isPlain = new Set(topics.map(({ name }) => name)).size === topics.length
    return this.submitSteps(
      topics.length,
      (image, from) => {
        const next = isPlain ? nextStep(topics, from, ({ count }) => count) : topics
        return createPartitions(image, next, this.#topicDefaults(image, admitPartitions))
      },
      validateOnly,
    )
  }

  alterConfigs(
    resources: readonly (ConfigResource & {
      readonly configs: readonly { readonly name: string; readonly value: string | null }[]
    })[],
    { validateOnly }: { validateOnly: boolean },
  ): Promise<Outcome<void>[]> {
    return this.submitEach(
      resources.length,
      (image) => alterConfigs(image, resources, this.options.configRules),
      validateOnly,
    )
  }

  incrementalAlterConfigs(
    resources: readonly (ConfigResource & { readonly configs: readonly ConfigChange[] })[],
    { validateOnly }: { validateOnly: boolean },
  ): Promise<Outcome<void>[]> {
    return this.submitEach(
      resources.length,
      (image) => incrementalAlterConfigs(image, resources, this.options.configRules),
      validateOnly,
    )
  }

  /** Null: all partitions. The results have the order of the returned partitions. */
  async electLeaders(
    wanted: readonly WantedElections[] | null,
    options: ElectionOptions,
  ): Promise<{ wanted: readonly WantedElections[]; results: ElectionResult[][] } | { refused: Failure }> {
    if (!options.unclean && this.#brokers.demoted.size > 0)
      this.#brokers.pardon(wanted === null ? this.#brokers.demoted : preferredLeaders(this.#decisions.head, wanted))
    const done = await this.#decisions.submitParts(
      this.#because(
        `a client has asked for ${options.unclean ? "unclean elections" : "the preferred leaders"}`,
        (view) => {
          const asked = wanted ?? everyPartition(view)
          const { records, results } = electLeaders(view, asked, options)
          return { records, response: { wanted: asked, results } }
        },
      ),
    )
    if (!isRefused(done)) await this.options.applied()
    return done
  }

  /** Returns `decide`, which then logs the reason if it moves leaderships. */
  #because<T extends { readonly records: readonly MetadataRecord[] }>(
    reason: string,
    decide: (view: ControllerView) => T,
  ): (view: ControllerView) => T {
    return (view) => {
      const decided = decide(view)
      logMoves(this.options.env.log, view.image, decided.records, { reason })
      return decided
    }
  }

  registerBroker(request: RegistrationRequest): Answer<typeof brokerRegistration> {
    return this.#brokers.register(request)
  }

  brokerHeartbeat(request: HeartbeatRequest): Answer<typeof brokerHeartbeat> {
    return this.#brokers.heartbeat(request)
  }

  /** `voterDirectory`: that of the voter with the same id. */
  unregisterBroker(
    request: RequestOf<typeof unregisterBroker>,
    voterDirectory?: Uuid,
  ): Answer<typeof unregisterBroker> {
    return this.#brokers.unregister(request, voterDirectory)
  }

  /** The heartbeat connection of this broker has broken. */
  brokerDisconnected(brokerId: BrokerId, brokerEpoch: BrokerEpoch): void {
    void this.#brokers.disconnected(brokerId, brokerEpoch)
  }

  async alterPartition(request: RequestOf<typeof alterPartitionApi>): Answer<typeof alterPartitionApi> {
    const done = await this.#decisions.submitParts(
      this.#because("the in-sync replicas have changed, as at the end of a reassignment", (view) =>
        alterPartition(view, request),
      ),
    )
    return isRefused(done) ? { throttleTimeMs: 0, errorCode: done.refused.errorCode, topics: [] } : done
  }

  alterMirror(request: RequestOf<typeof alterMirror>): Answer<typeof alterMirror> {
    const { clusterId, configRules } = this.options
    return carryOutAlterMirror(request, {
      clusterId,
      decisions: this.#decisions,
      rules: (image) => ({ clusterId, configRules, defaults: this.#topicDefaults(image, undefined) }),
      submitSteps: (count, decide) => this.submitSteps(count, decide),
    })
  }

  async alterMirrorPartitions(request: RequestOf<typeof alterMirrorPartitions>): Answer<typeof alterMirrorPartitions> {
    const done = await this.#decisions.submit((image) => changeMirroredPartitions(image, request))
    return isRefused(done) ? { errorCode: done.refused.errorCode, partitions: [] } : done
  }

  async assignReplicasToDirs(
    request: RequestOf<typeof assignReplicasToDirsApi>,
  ): Answer<typeof assignReplicasToDirsApi> {
    const done = await this.#decisions.submitParts(
      this.#because("replicas are offline on their broker", (view) => assignReplicasToDirs(view, request)),
    )
    return isRefused(done) ? { throttleTimeMs: 0, errorCode: done.refused.errorCode, directories: [] } : done
  }

  async allocateProducerIds({
    brokerId,
    brokerEpoch,
    usedProducerId,
  }: RequestOf<typeof allocateProducerIdsApi>): Answer<typeof allocateProducerIdsApi> {
    const done = await this.#decisions.submitParts<ProducerIdBlock | { errorCode: ErrorCode }>((view) => {
      const stale = staleEpoch(view, brokerId, brokerEpoch)
      if (stale !== undefined) return { records: [], response: { errorCode: stale.errorCode } }
      return allocateProducerIds(view.image, brokerId, brokerEpoch, usedProducerId, this.options.env.clock.wallMs())
    })
    const failed = (errorCode: ErrorCode) => ({ throttleTimeMs: 0, errorCode, producerIdStart: 0, producerIdLen: 0 })
    if (isRefused(done)) return failed(done.refused.errorCode)
    if ("errorCode" in done) return failed(done.errorCode)
    return {
      throttleTimeMs: 0,
      errorCode: Errors.NONE,
      producerIdStart: done.firstProducerId,
      producerIdLen: done.count,
    }
  }

  async alterPartitionReassignments(
    request: RequestOf<typeof alterReassignmentsApi>,
  ): Answer<typeof alterReassignmentsApi> {
    const done = await this.#decisions.submitParts(
      this.#because("a reassignment", (view) => alterPartitionReassignments(view, request)),
    )
    if (!isRefused(done)) return done
    const { allowReplicationFactorChange } = request
    return { throttleTimeMs: 0, allowReplicationFactorChange, ...done.refused, responses: [] }
  }

  async listPartitionReassignments(
    request: RequestOf<typeof listReassignmentsApi>,
  ): Answer<typeof listReassignmentsApi> {
    const done = await this.#decisions.submitParts((view) => ({
      records: [],
      response: listPartitionReassignments(view.image, view.index, request),
    }))
    return isRefused(done) ? { throttleTimeMs: 0, ...done.refused, topics: [] } : done
  }

  async updateFeatures(
    { featureUpdates, validateOnly }: RequestOf<typeof updateFeaturesApi>,
    version: number,
  ): Answer<typeof updateFeaturesApi> {
    const updates = featureUpdates.map((update) => ({
      ...update,
      // Version 0 has one kind of downgrade.
      upgradeType: version === 0 && update.allowDowngrade ? 2 : update.upgradeType,
    }))
    const decide = (validateOnly: boolean) =>
      this.#decisions.submit((image) => {
        const { records, ...response } = updateFeatures(image, updates, this.options.featureRules)
        return { records: validateOnly ? [] : records, response }
      })
    let done = await decide(true)
    if (!validateOnly && !isRefused(done) && done.failure === undefined) {
      const upgraded = done.upgradesVoters ? await this.options.upgradeVoters() : undefined
      const failure = upgraded && upgraded.errorCode !== Errors.NONE ? (upgraded as Failure) : undefined
      done = failure === undefined ? await decide(false) : { ...done, failure }
    }
    const failure = isRefused(done) ? done.refused : done.failure
    const { errorCode, errorMessage } = failure ?? { errorCode: Errors.NONE, errorMessage: null }
    // All updates succeed or fail together, so they share one result.
    const results = version > 1 ? [] : updates.map(({ feature }) => ({ feature, errorCode, errorMessage }))
    return { throttleTimeMs: 0, errorCode, errorMessage, results }
  }

  async controllerRegistration({
    controllerId,
    incarnationId,
    listeners,
    features,
  }: RequestOf<typeof controllerRegistration>): Answer<typeof controllerRegistration> {
    const value = { controllerId, incarnationId, zkMigrationReady: false, endPoints: listeners, features }
    const done = await this.#decisions.submit(() => ({
      records: [{ type: "RegisterControllerRecord", value }],
      response: {},
    }))
    if (isRefused(done)) return { throttleTimeMs: 0, ...done.refused }
    this.options.env.log.log("info", "a controller has registered", { controllerId, incarnationId })
    return { throttleTimeMs: 0, errorCode: Errors.NONE, errorMessage: null }
  }

  /** Writes the first records of a new cluster. */
  async write(records: readonly MetadataRecord[]): Promise<boolean> {
    return !isRefused(await this.#decisions.submit(() => ({ records, response: {} })))
  }
}

/** The items from `from` on that fit into a step, at least one. */
function nextStep<T>(items: readonly T[], from: number, recordsOf: (item: T) => number): readonly T[] {
  let end = from
  for (let records = 0; end < items.length && records < recordsPerStep; end++) records += 1 + recordsOf(items[end]!)
  return items.slice(from, end)
}
