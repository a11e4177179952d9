/**
 * The controller role of a node: connects the metadata controller with the quorum and with the requests of the
 * controller listeners.
 *
 * All decisions are made in `controller/`. When this node becomes the leader of the quorum, this file writes the first
 * records of a new cluster and missing feature levels.
 */
import type { Uuid } from "../../core/base/ids.js"
import { probationSetting } from "../../core/config/demoted-brokers.js"
import type { ServerConfig } from "../../core/config/server-config.js"
import { type MetadataImage, resourceTypes } from "../../broker/metadata/image.js"
import type { MetadataRecord } from "../../broker/metadata/records.js"
import type { Api, RequestInputOf, RequestOf, ResponseInputOf, ResponseOf } from "../../core/protocol/message.js"
import type { SilentLeader } from "../../broker/raft/leading.js"
import type { StateMachine } from "../../broker/rsm/state-machine.js"
import { controllerHandlers } from "../../broker/requests/api/index.js"
import { configProblem } from "../../broker/requests/config-view.js"
import type { LocalController } from "../../broker/requests/controller-channel.js"
import { probe } from "../../broker/controller/probe.js"
import { bootstrapFeatures, metadataVersionNeeded, supportedFeatures } from "../../broker/requests/features.js"
import { MetadataController } from "../../broker/controller/metadata-controller.js"
import { handleOwn } from "../../broker/requests/own-context.js"
import type { RequestCounts } from "../../broker/requests/request-counts.js"
import { type RequestDispatch, requestDispatch } from "../../broker/requests/request-dispatch.js"
import type { ControllerServices, NodeServices, RequestConnection } from "../../broker/requests/services.js"
import { anonymous, type Identity } from "../../core/security/identity.js"
import { handOverStallMs } from "./broker-faults.js"
import {
  clusterSetting,
  givenSettings,
  isMinimumGiven,
  minInsyncReplicas,
  remember,
} from "../../broker/metadata/remembered-settings.js"
import { automaticMinIsr, minIsrFor } from "../../core/base/min-isr.js"
import { elrRecords } from "../../broker/controller/rules/configs.js"

export interface ControllerRoleOptions {
  readonly config: ServerConfig
  readonly node: NodeServices
  readonly quorum: ControllerServices["quorum"]
  readonly machine: StateMachine<MetadataImage, MetadataRecord>
  /** Runs the next step of long work. */
  readonly later: (run: () => void) => void
  /** See `BrokerLifeOptions`. */
  readonly patienceMs: () => number
  readonly handOverQuorum: () => void
  readonly majoritySilenceMs: () => number
  /** Records that `kafka-storage format` has written for a new cluster. */
  readonly bootstrapRecords: readonly MetadataRecord[] | undefined
  /** See `TopicDefaults`. */
  readonly ignoresCase: boolean
  readonly initialUsers: readonly MetadataRecord[]
  readonly listenerName: (connection: RequestConnection) => string
  readonly counts: RequestCounts
  /** Of the broker on this node, if there is one. */
  readonly incarnationId: Uuid | undefined
  /** Resolves when this node has applied all committed metadata. */
  readonly applied: () => Promise<void>
}

/** For this time afterwards it leads only partitions without other candidates. */
export const demotionMs = 30_000

/** Requests of this node to itself use no connection. */
const ownIdentity: Identity = { principal: anonymous, address: "127.0.0.1", isNode: true }

export class ControllerRole {
  readonly controller: MetadataController
  readonly dispatch: RequestDispatch
  /** For requests of the broker on this node. */
  readonly local: LocalController

  constructor(private readonly options: ControllerRoleOptions) {
    const { config, node, quorum, machine, applied, listenerName } = options
    const { env } = node
    this.controller = new MetadataController({
      env,
      nodeId: node.nodeId,
      clusterId: node.clusterId,
      machine,
      later: options.later,
      patienceMs: options.patienceMs,
      handOverQuorum: options.handOverQuorum,
      mayBeReplaced: () => options.majoritySilenceMs() > config.int("controller.quorum.fetch.timeout.ms"),
      judgesSlowness: () => node.configs.brokerText(probationSetting)?.trim().toLowerCase() === "true",
      topicSettings: node.configs.topicSettings,
      featureRules: {
        nodeId: node.nodeId,
        supported: supportedFeatures,
        metadataVersionNeeded,
        staticMinInsyncReplicas: () => config.values.get("min.insync.replicas") ?? "1",
        kraftVersion: () => quorum.kraftVersion,
      },
      upgradeVoters: () => quorum.upgradeVoters(),
      brokerTiming: {
        sessionTimeoutMs: config.int("broker.session.timeout.ms"),
        unreachableTimeoutMs: config.int("ottla.broker.unreachable.timeout.ms"),
        handOverStallMs,
        demotionMs,
      },
      periodicTiming: {
        balanceIntervalMs: config.bool("auto.leader.rebalance.enable")
          ? config.long("leader.imbalance.check.interval.seconds") * 1000
          : undefined,
        uncleanIntervalMs: config.long("unclean.leader.election.interval.ms"),
        tokenIntervalMs: node.tokens && config.long("delegation.token.expiry.check.interval.ms"),
      },
      interBrokerListenerName: config.listeners.interBrokerListenerName,
      ownIncarnationId: options.incarnationId,
      topicDefaults: () => ({
        numPartitions: node.configs.brokerNumber("num.partitions"),
        replicationFactor: node.configs.givenNumber("default.replication.factor"),
        configProblem: (name, value) => configProblem(resourceTypes.topic, name, value ?? ""),
        configConflict: (configs) => node.configs.rules.conflict(resourceTypes.topic, configs, new Map()),
        ignoresCase: options.ignoresCase,
        newUuid: () => env.random.uuid(),
        randomInt: (below) => env.random.int(below),
      }),
      configRules: node.configs.rules,
      applied,
      probe: (endpoint) => probe(env, endpoint),
    })
    const services: ControllerServices = {
      ...node,
      image: () => machine.committed,
      controller: this.controller,
      quorum,
      answerEmbedded: (request, connection, requestId) => this.dispatch.answer(request, connection, requestId),
    }
    const handlers = controllerHandlers()
    this.dispatch = requestDispatch(services, {
      handlers,
      listenerName,
      counts: options.counts,
    })
    const byKey = new Map(handlers.map((handler) => [handler.api.key, handler]))
    this.local = async <A extends Api>(api: A, request: RequestInputOf<A>): Promise<ResponseOf<A>> => {
      const { handle } = byKey.get(api.key)!
      const full = api.request.create(request as never) as RequestOf<Api>
      const response = await handleOwn<Api>(env, api, ownIdentity, (context) => handle(services, full, context))
      return api.response.create(response as ResponseInputOf<Api>) as ResponseOf<A>
    }
  }

  /** This node leads the quorum. It first prepares the metadata, and then decides. */
  onLeadership(epoch: number, silent?: SilentLeader): void {
    const { machine, config } = this.options
    const write = (records: readonly MetadataRecord[]) => void this.controller.write(records)
    // From here on decisions are made.
    this.controller.onLeadership(epoch, silent)
    // An unfinished transaction of another controller would hide all later records.
    if (machine.head.openTransaction !== undefined)
      write([
        {
          type: "AbortTransactionRecord",
          value: { reason: "the controller that started the request is no longer active" },
        },
      ])
    if (machine.head.offset < 0) return void write(this.#firstRecords())
    // A node without a broker sends no heartbeat with its minimum.
    const minimum = givenSettings(config.values).filter(({ name }) => name === minInsyncReplicas)
    const records = remember(machine.head, config.nodeId, minimum)
    if (records.length > 0) write([...records, ...elrRecords(machine.head, records)])
  }

  #firstRecords(): MetadataRecord[] {
    const { bootstrapRecords, config, quorum } = this.options
    return [
      ...(bootstrapRecords ??
        bootstrapFeatures.map((value): MetadataRecord => ({ type: "FeatureLevelRecord", value: { ...value } }))),
      ...this.options.initialUsers,
      // Set for the whole cluster from the start, as in Kafka with eligible leader replicas (KIP-966).
      // Without a value in the settings, Ottla ignores this record. Apache Kafka uses it if it takes over the cluster.
      clusterSetting(
        minInsyncReplicas,
        config.values.get(minInsyncReplicas) ?? `${minIsrFor(automaticMinIsr, quorum.voters.ids.length)}`,
      ),
      clusterSetting(isMinimumGiven, String(config.values.has(minInsyncReplicas))),
    ]
  }
}
