/** Describes the brokers, the quorum and the health of a cluster. The rules are those of `ottla cluster health`. */
import {
  type ClusterState,
  type QuorumState,
  quorumStateOf,
  type VoterState,
} from "../../../../client/admin/cluster-state.js"
import { dataCheckText, diagnoseCluster, type NodeProblem } from "../../../../client/admin/diagnosis/cluster-health.js"
import { warningsOf } from "../../../../client/admin/diagnosis/cluster-warnings.js"
import type { Problem } from "../../../../client/admin/diagnosis/health.js"
import {
  allows,
  answerMsMax,
  metadataOf,
  quickAdmin,
  type TopicMetadata,
} from "../../../../client/admin/diagnosis/inquirer.js"
import { readState } from "../../../../client/admin/placement/read-state.js"
import { ClientError } from "../../../../client/errors.js"
import type { OperationName } from "../../../../core/security/acl.js"
import { registryTopic } from "../../../mirror/translated/registry.js"
import { stalledTranslatedMirrors } from "../../../mirror/warnings.js"
import type { UserClients } from "../../handler.js"
import type { Broker, ClusterSummary, HealthProblem, Quorum, QuorumNode } from "../../shared/cluster.js"
import { clusterAllows, isInternal } from "../brokers.js"
import { sentence } from "../requests.js"
import { resultsTopicsAmong } from "../results-topics.js"
import { partitionStates } from "./partition-states.js"

const namedTopicsMax = 10

type ReadQuorum = QuorumState | { readonly reason: string; readonly isSilent?: true }

/** The part of the cluster that a user may see. */
interface VisibleState extends ClusterState {
  readonly clusterId: string
  readonly topics: readonly TopicMetadata[]
  readonly read: ReadQuorum
}

/** Errors: ClientError. */
export async function summaryOf(user: UserClients): Promise<ClusterSummary> {
  const health = await diagnoseCluster(user.admin, () => readVisible(user), answerMsMax)
  const { clusterId, topics, read } = health.state
  const silent = health.problems.flatMap((each) => ("node" in each && each.kind === "silent-broker" ? each.node : []))
  const hasQuorum = "voters" in read
  const brokers = brokersOf(health.state, silent)
  const found = health.problems
    .filter(({ kind }) => kind !== "fenced-broker")
    .filter(({ kind }) => kind !== "no-quorum" || hasQuorum || "isSilent" in read)
  const problems = [
    ...brokerProblems(brokers),
    ...found.map((each) => ("node" in each ? nodeProblemOf(each, true, brokers) : problemOf(each))),
    ...health.warnings.map((each) => ({ ...nodeProblemOf(each, false, brokers), isWarning: true as const })),
  ]
  const checked = dataCheckText(health.dataChecks)
  const resultsTopics = await resultsTopicsAmong(user, topics)
  const own = topics.filter((topic) => !isInternal(topic) && !resultsTopics.has(topic.name!))
  return {
    clusterId,
    brokers,
    topics: own.length,
    partitions: own.reduce((sum, topic) => sum + topic.partitions.length, 0),
    quorum: hasQuorum ? quorumOf(read) : "isSilent" in read ? "The metadata quorum does not respond." : read.reason,
    problems: problems.sort((a, b) => Number(b.isSevere) - Number(a.isSevere)),
    balancer:
      health.balancer === undefined || health.warnings.some(({ kind }) => kind === "balancer")
        ? null
        : sentence(health.balancer),
    dataCheck: checked === undefined ? null : sentence(checked),
  }
}

/** It reads the settings of all brokers and topics, so a page asks less often than for the summary. */
export async function clusterWarnings(user: UserClients): Promise<string[] | null> {
  const [{ topics }, ...rights] = await Promise.all([
    metadataOf(user, null, true),
    clusterAllows(user, "describe"),
    clusterAllows(user, "describeConfigs"),
  ])
  const may = (topic: TopicMetadata, operation: OperationName) => allows(topic.topicAuthorizedOperations, operation)
  if (rights.includes(false) || !topics.every((each) => may(each, "describeConfigs"))) return null
  const admin = quickAdmin(user)
  const state = await readState(admin, { acceptHidden: true })
  const seesMirrors = topics.some((each) => each.name === registryTopic && may(each, "read"))
  const mirrors = seesMirrors ? await stalledTranslatedMirrors(user.client, state) : []
  return [...(await warningsOf(admin, state)), ...mirrors].map((text) => `Warning: ${text}`)
}

async function readVisible(user: UserClients): Promise<VisibleState> {
  const [{ clusterId, brokers }, { topics }, mayDescribe] = await Promise.all([
    user.admin.describeCluster({ includeFenced: true, timeout: answerMsMax }),
    metadataOf(user, null, user.hasSecurity),
    clusterAllows(user, "describe"),
  ])
  const read = mayDescribe ? await readQuorum(user) : { reason: "The quorum needs Describe on the cluster." }
  return {
    clusterId,
    brokers: brokers.map((each) => ({ ...each, machine: `broker ${each.id}`, fenced: each.isFenced })),
    partitions: await partitionStates(user, topics, "voters" in read),
    quorum: "voters" in read ? read : read.reason,
    topics,
    read,
  }
}

async function readQuorum({ admin }: UserClients): Promise<ReadQuorum> {
  try {
    return quorumStateOf(await admin.describeQuorum({ timeout: answerMsMax }))
  } catch (error) {
    if (!(error instanceof ClientError)) throw error
    if (error.code === "UNSUPPORTED_VERSION" || error.code === "CLUSTER_AUTHORIZATION_FAILED")
      return { reason: "These brokers do not describe a metadata quorum. They may use ZooKeeper." }
    return { reason: "check that more than half of the controllers are running", isSilent: true }
  }
}

function brokersOf({ brokers: listed, partitions }: ClusterState, silent: readonly number[]): Broker[] {
  const brokers = new Map<number, { -readonly [K in keyof Broker]: Broker[K] }>()
  const counts = { leaders: 0, replicas: 0 }
  for (const { id, host, port, rack, fenced } of listed) {
    // Without a quorum, no controller fences a broker that has stopped.
    const state = fenced ? "fenced" : silent.includes(id) ? "silent" : "running"
    brokers.set(id, { id, state, address: addressOf({ host, port }), rack, ...counts })
  }
  for (const { leader, replicas } of partitions)
    for (const id of replicas) {
      if (!brokers.has(id)) brokers.set(id, { id, state: "missing", address: null, rack: null, ...counts })
      brokers.get(id)!.replicas++
      if (id === leader) brokers.get(id)!.leaders++
    }
  return [...brokers.values()].sort((a, b) => a.id - b.id)
}

const addressOf = ({ host, port }: { readonly host: string; readonly port: number }): string =>
  `${host.includes(":") ? `[${host}]` : host}:${port}`

/** Brokers before Apache Kafka 4.0 do not list fenced brokers, so both states are one problem. */
function brokerProblems(brokers: readonly Broker[]): HealthProblem[] {
  const ids = brokers.filter(({ state }) => state === "fenced" || state === "missing").map(({ id }) => id)
  if (ids.length === 0) return []
  const text =
    ids.length === 1
      ? `Broker ${ids[0]} does not serve clients. It has stopped, or cannot reach the controller.`
      : `Brokers ${ids.join(", ")} do not serve clients. They have stopped, or cannot reach the controller.`
  return [{ isSevere: false, text, brokers: ids, topics: [], topicCount: 0, isOfQuorum: false }]
}

function nodeProblemOf({ node, text }: NodeProblem, isSevere: boolean, brokers: readonly Broker[]): HealthProblem {
  const isBroker = brokers.some(({ id }) => id === node)
  return {
    isSevere,
    text: sentence(text),
    brokers: isBroker ? [node] : [],
    topics: [],
    topicCount: 0,
    isOfQuorum: !isBroker,
  }
}

function problemOf({ kind, text, affected }: Problem): HealthProblem {
  const isOfQuorum = kind === "no-quorum" || kind === "quorum-lag"
  const topics = isOfQuorum ? [] : [...new Set(affected.map((name) => name.slice(0, name.lastIndexOf("-"))))]
  return {
    isSevere: kind === "no-quorum" || kind === "leaderless" || kind === "under-min-isr",
    text: sentence(kind === "quorum-lag" ? `${text}: ${affected.join(", ")}` : text),
    brokers: [],
    topics: topics
      .sort()
      .sort((a, b) => Number(a.startsWith("__")) - Number(b.startsWith("__")))
      .slice(0, namedTopicsMax),
    topicCount: topics.length,
    isOfQuorum,
  }
}

function quorumOf({ leaderId, epoch, highWatermark, voters, observers }: QuorumState): Quorum {
  const nodeOf = ({ id, endpoint, logEndOffset, lag, silentMs }: VoterState, role: QuorumNode["role"]): QuorumNode => ({
    id,
    role,
    address: endpoint === undefined ? null : addressOf(endpoint),
    endOffset: logEndOffset < 0 ? null : logEndOffset,
    lag: logEndOffset < 0 ? null : lag,
    silentMs: silentMs ?? null,
  })
  return {
    leader: leaderId < 0 ? null : leaderId,
    epoch,
    highWatermark,
    nodes: [
      ...voters.map((each) => nodeOf(each, each.id === leaderId ? "leader" : "voter")),
      ...observers.map((each) => nodeOf(each, "observer")),
    ],
  }
}
