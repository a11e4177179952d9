/** Tells the operator the next step in adding or removing a node, from the brokers and voters that the cluster has. */
import type { Admin } from "../../../client/admin/admin.js"
import type { ClusterState, QuorumState, VoterState } from "../../../client/admin/cluster-state.js"
import { lagging, some } from "../../../client/admin/diagnosis/health.js"
import { brokerTimeoutMs } from "../../../client/admin/placement/read-state.js"
import { ClientError } from "../../../client/errors.js"
import type { BrokerId } from "../../../core/base/ids.js"
import { brokersOfNode } from "../../../client/admin/placement/nodes.js"
import { brokerIdStride, mayShareNode } from "../../../core/config/node-brokers.js"

const votersSetting = "controller.quorum.voters"
const settingNames = [
  votersSetting,
  "controller.quorum.auto.join.enable",
  "controller.listener.names",
  "process.roles",
  "listeners",
  "advertised.listeners",
  "ottla.machine.id",
  "ssl.keystore.location",
] as const

export interface Member {
  readonly id: BrokerId
  readonly host: string
  readonly isFenced: boolean
  /** Those of its start. Empty if it does not respond, or if ACLs hide them. */
  readonly settings: Partial<Record<(typeof settingNames)[number], string>>
}

type Voter = Pick<VoterState, "id" | "endpoint">

/** The fewest voters that survive the loss of one. */
const safeVotersMin = 3

/** The registered brokers. Empty if they cannot be read, because advice must not prevent a change. */
export async function readMembers(admin: Admin): Promise<Member[]> {
  const options = { timeout: brokerTimeoutMs }
  try {
    const { brokers } = await admin.describeCluster({ includeFenced: true, ...options })
    const running = brokers.filter(({ isFenced }) => !isFenced)
    const resources = running.map(({ id }) => ({ type: "broker", name: String(id), keys: settingNames }) as const)
    const described = await admin.describeConfigs(resources, options)
    return brokers.map(({ id, host, isFenced }) => {
      const own = described.find(({ name }) => name === String(id))
      const configs = own === undefined || own.error !== undefined ? [] : own.configs
      const settings = Object.fromEntries(configs.flatMap(({ name, value }) => (value ? [[name, value]] : [])))
      return { id, host, isFenced, settings }
    })
  } catch (error) {
    if (error instanceof ClientError) return []
    throw error
  }
}

/** Says that the node of this drained broker has replicas on other brokers. Undefined: it has none, and may stop. */
export function replicasOfNode({ brokers, partitions }: ClusterState, id: BrokerId): string | undefined {
  const ids = brokersOfNode(brokers, id).map((broker) => broker.id)
  const holding = ids.filter((each) => partitions.some(({ replicas }) => replicas.includes(each)))
  if (holding.length === 0) return undefined
  return `node ${ids[0]} still has replicas on broker ${holding.join(", ")}. To empty the whole node: ottla cluster drain-node ${ids[0]}`
}

export function afterDrain(members: readonly Member[], state: ClusterState, id: BrokerId): string[] {
  const replicas = replicasOfNode(state, id)
  if (replicas !== undefined) return [replicas]
  const { brokers, quorum } = state
  const own = brokersOfNode(brokers, id)
  const node = own[0]?.id ?? id
  return [
    ...(isVoter(quorum, node) ? asVoter(members, quorum, node) : []),
    `${own.every(({ fenced }) => fenced) ? "next" : "stop it, then"}: ottla cluster remove-node ${node}`,
  ]
}

/** The state is that before the removal. */
export function afterRemovedBroker(
  members: readonly Member[],
  { brokers, quorum }: ClusterState,
  id: BrokerId,
): string[] {
  const others = brokersOfNode(brokers, id).filter((broker) => broker.id !== id)
  if (others.some(({ fenced }) => !fenced)) return []
  const rest = others
    .slice(0, 1)
    .map((first) => `for the other brokers of its node: ottla cluster remove-node ${first.id}`)
  if (isVoter(quorum, id)) return [...asVoter(members, quorum, id), `next: ottla cluster remove-node ${id}`, ...rest]
  return rest.length > 0 ? rest : [mayReturn(id), ...forgetting(members, id)]
}

/** `members` and `quorum` are those before the removal. */
export const afterRemovedNode = (members: readonly Member[], quorum: QuorumState, id: BrokerId): string[] => [
  ...(isVoter(quorum, id) ? withoutVoter(members, quorum, id) : []),
  ...forgetting(members, id),
]

export const mayReturn = (id: BrokerId): string => `node ${id} joins again if it starts: disable its service`

/** `quorum` is that before the removal. */
export function afterRemovedVoter(members: readonly Member[], quorum: QuorumState, id: BrokerId): string[] {
  const member = memberOf(members, id)
  const { [votersSetting]: listed, "controller.quorum.auto.join.enable": joins } = member?.settings ?? {}
  if (listed !== undefined || joins === "true")
    return [
      `node ${id} runs, and its settings make it a voter again: restart it as a broker only, then run this command again. If it leaves for good: ottla cluster drain-node ${id}`,
    ]
  const leaving = member?.isFenced
    ? `ottla cluster remove-node ${id}`
    : `ottla cluster drain-node ${id}, which names the further steps`
  // The settings of a node that is only a controller are not known here.
  const mayRun = members.length > 0 && member === undefined && !lagging(quorum).includes(id)
  return [
    ...(mayRun ? [`if node ${id} runs and lists itself in ${votersSetting}, it becomes a voter again: stop it`] : []),
    ...withoutVoter(members, quorum, id),
    ...(member === undefined ? forgetting(members, id) : [`if node ${id} leaves for good, next: ${leaving}`]),
  ]
}

function withoutVoter(members: readonly Member[], quorum: QuorumState, id: BrokerId): string[] {
  const left = quorum.voters.filter((voter) => voter.id !== id)
  return [
    ...(left.length < safeVotersMin
      ? [`warning: ${fewVoters(left.length, "the quorum has")}`, `to add one, ${newVoter(members, quorum, id)}`]
      : []),
    ...(isFromSecurityInit(members) ? [] : outdatedVoters(members, left, id)),
  ]
}

/** `voters` include the new one. */
export function afterAddedVoter(members: readonly Member[], voters: readonly Voter[]): string[] {
  const count = voters.length
  return [
    ...(count % 2 === 0
      ? [
          `${count} voters survive no more failures than ${count - 1}: add another one, or remove the one that it replaces`,
        ]
      : []),
    ...outdatedVoters(members, voters),
  ]
}

/** What makes this broker a controller. Undefined: it is one, or its roles are unknown. */
export function becomingController(
  members: readonly Member[],
  { voters }: QuorumState,
  id: BrokerId,
): string | undefined {
  const { host = "", settings = {} } = memberOf(members, id) ?? {}
  if (settings["process.roles"]?.includes("controller") !== false) return undefined
  if (isFromSecurityInit(members)) return `run \`ottla security make-controller ${id}\`, and restart the node`
  const address = `${bracketed(host)}:PORT`
  const listener = `${controllerListenerName(settings)}://${address}`
  const isListed = settings[votersSetting] !== undefined
  const lines = [
    "process.roles=broker,controller",
    ...(["listeners", "advertised.listeners"] as const).flatMap((name) =>
      settings[name] === undefined ? [] : [`${name}=${settings[name]},${listener}`],
    ),
    ...(isListed ? [`${votersSetting}=${votersText(voters)},${id}@${address}`] : []),
  ]
  const then = isListed ? "It then becomes a voter by itself" : "Then run this command again"
  return `choose a free PORT, and restart it with ${lines.join(" and ")}. ${then}`
}

/** The controller listener of a node that is also a broker, as NAME://host:port. Undefined: it is unknown. */
export function controllerListenerOf(members: readonly Member[], id: BrokerId): string | undefined {
  const { host = "", settings = {} } = memberOf(members, id) ?? {}
  return `${settings["advertised.listeners"]},${settings.listeners}`
    .split(",")
    .map((listener) => listener.trim())
    .find((listener) => listener.startsWith(`${controllerListenerName(settings)}://`))
    ?.replace(/\/\/(0\.0\.0\.0|\[::\])?:/, `//${bracketed(host)}:`)
}

function asVoter(members: readonly Member[], quorum: QuorumState, id: BrokerId): string[] {
  const left = quorum.voters.length - 1
  if (left >= safeVotersMin) return [`node ${id} is also a voter; ${left} voters remain without it`]
  return [
    `node ${id} is also a voter; ${fewVoters(left, "without it the quorum would have")}`,
    `first ${newVoter(members, quorum, id)}`,
  ]
}

const fewVoters = (count: number, beginning: string): string =>
  count === 0 ? `${beginning} none` : `${beginning} only ${some(count, "voter")}, and the loss of one stops the cluster`

/** Suggests a node that does not fail together with a voter. */
function newVoter(members: readonly Member[], quorum: QuorumState, leaving: BrokerId): string {
  const machineOf = (id: BrokerId) => memberOf(members, id)?.settings["ottla.machine.id"] ?? id
  const taken = new Set(quorum.voters.map(({ id }) => machineOf(id)))
  const late = lagging({ ...quorum, voters: quorum.observers })
  // The quorum lists the stopped brokers of the leaving node as observers for a while.
  const isGone = (id: BrokerId) => mayShareNode(id, leaving) && memberOf(members, id)?.isFenced === true
  const [id] = quorum.observers
    .map(({ id }) => id)
    .filter((id) => id !== leaving && !isGone(id) && !late.includes(id) && !taken.has(machineOf(id)))
    .sort((a, b) => a - b)
  const isGenerated = isFromSecurityInit(members)
  if (id === undefined)
    return isGenerated
      ? "add a node that is a controller: ottla security add-node HOST --controller"
      : "start another node, and make it a voter: ottla cluster add-controller ID"
  const isOnlyBroker = becomingController(members, quorum, id) !== undefined
  return `make another node a voter: ottla ${isGenerated && isOnlyBroker ? "security make" : "cluster add"}-controller ${id}`
}

/** A node with an empty disk finds the cluster only through this setting. */
function outdatedVoters(members: readonly Member[], voters: readonly Voter[], leaving?: BrokerId): string[] {
  const sorted = (ids: readonly number[]) => [...ids].sort().join()
  const outdated = members.filter(({ id, settings }) => {
    const listed = settings[votersSetting]?.split(",").map((voter) => Number.parseInt(voter, 10))
    return id !== leaving && listed !== undefined && sorted(listed) !== sorted(voters.map(({ id }) => id))
  })
  if (outdated.length === 0) return []
  const ids = outdated.filter((member) => !isFurtherBroker(members, member)).map(({ id }) => id)
  const nodes = `${ids.length === 1 ? "node" : "nodes"} ${ids.join(", ")}`
  return [`for the next start of ${nodes}, set ${votersSetting}=${votersText(voters)}`]
}

const isFurtherBroker = (members: readonly Member[], { id, settings }: Member): boolean =>
  settings["ottla.machine.id"] !== undefined &&
  settings["ottla.machine.id"] === memberOf(members, id - brokerIdStride)?.settings["ottla.machine.id"]

const forgetting = (members: readonly Member[], id: BrokerId): string[] =>
  isFromSecurityInit(members) ? [`next, in the folder of the cluster: ottla security remove-node ${id}`] : []

const isFromSecurityInit = (members: readonly Member[]): boolean =>
  members.some(({ settings }) => settings["ssl.keystore.location"] === "node.pem")

const isVoter = (quorum: QuorumState | string, id: BrokerId): quorum is QuorumState =>
  typeof quorum !== "string" && quorum.voters.some((voter) => voter.id === id)

const memberOf = (members: readonly Member[], id: BrokerId): Member | undefined =>
  members.find((member) => member.id === id)

const controllerListenerName = (settings: Member["settings"]): string =>
  settings["controller.listener.names"]?.split(",")[0]?.trim() ?? "CONTROLLER"

const bracketed = (host: string): string => (host.includes(":") ? `[${host}]` : host)

const votersText = (voters: readonly Voter[]): string =>
  [...voters]
    .sort((a, b) => a.id - b.id)
    .map(({ id, endpoint }) => `${id}@${endpoint ? `${bracketed(endpoint.host)}:${endpoint.port}` : "HOST:PORT"}`)
    .join(",")
