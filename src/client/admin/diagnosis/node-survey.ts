/** Asks every node of a cluster whether it responds, how new its metadata is, and which resources are short. */
import type { BrokerId } from "../../../core/base/ids.js"
import { type PeerAddress, PeerError } from "../../../core/net/peer.js"
import { Errors } from "../../../core/protocol/errors.js"
import type { ResponseOf } from "../../../core/protocol/message.js"
import { describeCluster } from "../../../core/protocol/messages/describe-cluster.js"
import { describeConditions } from "../../../core/protocol/messages/describe-conditions.js"
import type { BrokerConnection } from "../../connections/broker-connection.js"
import type { Cluster } from "../../cluster/cluster.js"
import { describeError } from "../../connections/unreachable-addresses.js"
import type { Admin } from "../admin.js"
import type { BrokerDescription } from "../cluster.js"
import { allows } from "./inquirer.js"

type Report = ResponseOf<typeof describeConditions>

export interface NodeSurvey {
  /** Nodes of Apache Kafka have no report. Nor has any for a user without the permission. */
  readonly reports: Map<BrokerId, Report>
  /** Unfenced brokers that do not respond, each with the reason. */
  readonly silent: Map<BrokerId, string>
}

/** Most fenced brokers have stopped. Those that run may know why they are fenced. */
const fencedTimeoutMs = 1000

/**
 * Afterwards `admin` prefers the broker with the newest metadata. `timeoutMs` is for each request.
 * Errors: ClientError if no broker responds.
 */
export async function surveyNodes(admin: Admin, timeoutMs: number): Promise<NodeSurvey> {
  const { cluster } = admin
  const survey: NodeSurvey = { reports: new Map(), silent: new Map() }
  const list = async () => (await admin.describeCluster({ includeFenced: true, timeout: timeoutMs })).brokers
  const askAll = (brokers: readonly BrokerDescription[]) =>
    Promise.all(brokers.map((broker) => askBroker(cluster, broker, timeoutMs, survey)))
  const listed = await list()
  await askAll(listed)
  const [newest] = listed
    .filter(({ id, isFenced }) => !isFenced && survey.reports.has(id))
    .sort((a, b) => survey.reports.get(b.id)!.metadataOffset - survey.reports.get(a.id)!.metadataOffset)
  if (newest === undefined) return survey
  cluster.prefer(newest.id)
  // The first list may have come from a broker with old metadata.
  const asked = new Set(listed.map(stateOf))
  await askAll((await list()).filter((broker) => !asked.has(stateOf(broker))))
  const others = survey.reports.get(newest.id)!.voters.filter(({ nodeId }) => !survey.reports.has(nodeId))
  for (const { nodeId } of others)
    await withConnection(cluster, newest, (connection) => addReport(connection, nodeId, timeoutMs, survey))
  return survey
}

const stateOf = ({ id, host, port, isFenced }: BrokerDescription): string => [id, host, port, isFenced].join()

async function askBroker(
  cluster: Cluster,
  broker: BrokerDescription,
  limitMs: number,
  survey: NodeSurvey,
): Promise<void> {
  const timeoutMs = broker.isFenced ? fencedTimeoutMs : limitMs
  const error = await withConnection(cluster, broker, async (connection) => {
    const probe = { includeClusterAuthorizedOperations: true, includeFencedBrokers: false, asksForLoad: true }
    const { response } = await connection.request(describeCluster, probe, { timeoutMs })
    if (response.isOttla && allows(response.clusterAuthorizedOperations, "describe"))
      await addReport(connection, broker.id, timeoutMs, survey)
  })
  if (error === undefined || error.code === "unsupported" || broker.isFenced) survey.silent.delete(broker.id)
  else survey.silent.set(broker.id, reasonOf(error, broker))
}

const reasonOf = (error: PeerError, address: PeerAddress): string =>
  error.code === "closed"
    ? `${address.host}:${address.port}: it closes connections, and may have too many, or no file descriptors`
    : describeError(error, address)

async function addReport(
  connection: BrokerConnection,
  nodeId: BrokerId,
  timeoutMs: number,
  survey: NodeSurvey,
): Promise<void> {
  const { response } = await connection.request(describeConditions, { nodeId }, { timeoutMs })
  if (response.errorCode === Errors.NONE) survey.reports.set(nodeId, response)
}

/** Returns the error of `ask`. The client must not learn a fenced broker, because other requests would go there too. */
async function withConnection(
  cluster: Cluster,
  { id, host, port, isFenced }: BrokerDescription,
  ask: (connection: BrokerConnection) => Promise<void>,
): Promise<PeerError | undefined> {
  if (!isFenced) cluster.learn([{ nodeId: id, host, port }])
  const connection = isFenced ? cluster.connect({ host, port }) : cluster.broker(id, "health")!
  try {
    await ask(connection)
    return undefined
  } catch (error) {
    if (!(error instanceof PeerError)) throw error
    return error
  } finally {
    if (isFenced) connection.close()
  }
}
