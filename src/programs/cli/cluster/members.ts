/** `ottla cluster remove-node`, `remove-broker`, `add-controller` and `remove-controller`. Each has a --dry-run. */
import type { BrokerState, ClusterState, QuorumState } from "../../../client/admin/cluster-state.js"
import { lagging, some } from "../../../client/admin/diagnosis/health.js"
import { nameOf, readQuorum, readState } from "../../../client/admin/placement/read-state.js"
import type { BrokerId } from "../../../core/base/ids.js"
import { pause } from "../../../core/env/waiting.js"
import { CommandError, NotFoundError, UsageError } from "../../command/errors.js"
import {
  afterAddedVoter,
  afterRemovedBroker,
  afterRemovedNode,
  afterRemovedVoter,
  becomingController,
  controllerListenerOf,
  mayReturn,
  readMembers,
  replicasOfNode,
} from "./next-steps.js"
import type { CommandResult, Session } from "./session.js"
import { brokersOfNode } from "../../../client/admin/placement/nodes.js"

export function expectBroker(state: ClusterState, id: BrokerId): void {
  const ids = state.brokers.map((broker) => broker.id)
  if (!ids.includes(id)) throw new NotFoundError(`there is no broker ${id}; there are ${ids.join(", ")}`)
}

/** Returns the brokers of a node. There are none if it is only a voter. */
export function expectNode({ brokers, quorum }: ClusterState, id: BrokerId): BrokerState[] {
  const own = brokersOfNode(brokers, id)
  const first = own[0]?.id ?? id
  if (first < id) throw new CommandError(`${id} is a broker of node ${first}: give the id of the node`)
  const voters = typeof quorum === "string" ? [] : quorum.voters.map((voter) => voter.id)
  if (own.length > 0 || voters.includes(id)) return own
  const nodes = new Set([...voters, ...brokers.map((broker) => brokersOfNode(brokers, broker.id)[0]!.id)])
  throw new NotFoundError(`there is no node ${id}; there are ${[...nodes].sort((a, b) => a - b).join(", ")}`)
}

function expectNoPartitions(state: ClusterState, ids: readonly BrokerId[], subject: string, command: string): void {
  const holds = state.partitions.filter(({ replicas }) => replicas.some((id) => ids.includes(id)))
  if (holds.length > 0)
    throw new CommandError(
      `${subject} has ${some(holds.length, "partition")} (${holds.slice(0, 3).map(nameOf).join(", ")}): move them first with \`ottla cluster ${command}\``,
    )
}

function expectMajorityWithout(quorum: QuorumState, id: BrokerId): void {
  const { voters } = quorum
  if (voters.length === 1) throw new CommandError(`node ${id} is the only voter and cannot be removed`)
  const late = lagging(quorum)
  const left = voters.filter((each) => each.id !== id)
  const ready = left.filter((each) => !late.includes(each.id)).length
  const majority = Math.floor(left.length / 2) + 1
  if (ready < majority)
    throw new CommandError(
      `without node ${id} the quorum has ${left.length} voters and needs ${majority}, but only ${ready} are ready: start ${late.filter((each) => each !== id).join(", ") || "another voter"} first`,
    )
}

const upgradeAdvice = "the voters are fixed, so first run `kafka-features.sh upgrade --feature kraft.version=1`"

const hasFixedVoters = async (admin: Session["admin"]): Promise<boolean> =>
  !(await admin.describeFeatures()).some(({ name, level }) => name === "kraft.version" && level > 0)

/** A running voter fetches at least twice in this time. */
const stoppedAfterMs = 1000
const lookIntervalMs = 100

/** Whether the voter leads or fetches again. One recent fetch proves nothing, because it may have stopped since. */
async function isVoterRunning({ admin, env }: Session, id: BrokerId): Promise<boolean> {
  let firstFetchMs: number | undefined
  for (let waitedMs = 0; waitedMs <= stoppedAfterMs; waitedMs += lookIntervalMs) {
    const { leaderId, voters } = await admin.describeQuorum()
    const fetchMs = (of: BrokerId): number => voters.find((each) => each.id === of)?.lastFetchTimestamp ?? -1
    if (leaderId === id) return true
    // The leader's own time is the present.
    if (fetchMs(id) < 0 || fetchMs(leaderId) - fetchMs(id) >= stoppedAfterMs) return false
    firstFetchMs ??= fetchMs(id)
    // The leader converts the times for each response, so the same fetch can differ a little.
    if (fetchMs(id) - firstFetchMs > lookIntervalMs) return true
    await pause(env.timers, lookIntervalMs)
  }
  return false
}

/** Removes the voter and all brokers of a node that is stopped and has no partitions. The cluster refuses its disks. */
export async function removeNode(
  session: Session,
  { dryRun }: { readonly dryRun: boolean },
  id: BrokerId,
): Promise<CommandResult> {
  const { admin } = session
  const state = await readState(admin)
  const { quorum } = state
  if (typeof quorum === "string") throw new CommandError(quorum)
  const own = expectNode(state, id)
  const brokers = own.map((broker) => broker.id)
  expectNoPartitions(state, [id, ...brokers], `node ${id}`, `drain-node ${id}`)
  const voter = quorum.voters.find((each) => each.id === id)
  if (voter !== undefined) {
    expectMajorityWithout(quorum, id)
    if (await hasFixedVoters(admin)) throw new CommandError(`node ${id} is a voter: ${upgradeAdvice}`)
  }
  if (own.some(({ fenced }) => !fenced) || (voter !== undefined && (await isVoterRunning(session, id)))) {
    const isNeeded = voter !== undefined && quorum.voters.length === 2
    const advice = isNeeded
      ? `the quorum needs both voters, so run \`ottla cluster remove-controller ${id}\` before you stop it`
      : "stop it first"
    throw new CommandError(`node ${id} is running: ${advice}`)
  }
  const next = afterRemovedNode(await readMembers(admin), quorum, id)
  const parts = [...brokers.map((each) => `broker ${each}`), ...(voter === undefined ? [] : [`voter ${id}`])]
  const data = { removed: id, brokers, voter: voter !== undefined, dryRun }
  if (dryRun) return { data, text: [`node ${id} would be removed (${parts.join(", ")})`, ...next] }

  const retired: boolean[] = []
  // A repeated command finds the further brokers through the first one, so that goes last.
  for (const each of [...new Set([id, ...brokers])].reverse()) retired.push(await admin.retireBroker(each))
  // Not earlier, because the controller takes the id of the metadata directory from the list of voters.
  if (voter !== undefined) await admin.removeVoter({ id, directoryId: voter.directoryId })
  const onReturn = retired.every(Boolean)
    ? "disable its service: the cluster refuses it with its old disk. To add it again, set it up like a new node, with empty data directories"
    : `warning: a controller of Apache Kafka cannot refuse a removed node, so ${mayReturn(id)}`
  return { data, text: [`node ${id} is removed (${parts.join(", ")})`, onReturn, ...next] }
}

/** Removes the registration of a broker that is stopped and has no partitions. */
export async function removeBroker(
  { admin }: Session,
  flags: { readonly dryRun: boolean },
  id: BrokerId,
): Promise<CommandResult> {
  const state = await readState(admin)
  expectBroker(state, id)
  expectNoPartitions(state, [id], `broker ${id}`, `drain ${id}`)
  if (state.brokers.some((broker) => broker.id === id && !broker.fenced))
    throw new CommandError(
      `broker ${id} is running: ${replicasOfNode(state, id) ?? "stop it first, otherwise it registers again"}`,
    )
  const next = afterRemovedBroker(await readMembers(admin), state, id)
  if (!flags.dryRun) await admin.unregisterBroker(id)
  return {
    data: { removed: id, dryRun: flags.dryRun },
    text: [`broker ${id} ${flags.dryRun ? "would be" : "is"} removed`, ...next],
  }
}

const addressAdvice = "write the address of its controller listener, such as CONTROLLER://10.0.0.4:9093"

/** Makes a controller that follows the quorum a voter. */
export async function addController(
  { admin }: Session,
  flags: { readonly at?: string; readonly dryRun: boolean },
  id: BrokerId,
): Promise<CommandResult> {
  const given = flags.at === undefined ? undefined : endpointOf(flags.at)
  const quorum = await readQuorum(admin)
  if (typeof quorum === "string") throw new CommandError(quorum)
  if (quorum.voters.some((voter) => voter.id === id)) throw new CommandError(`node ${id} is a voter already`)
  const observer = quorum.observers.find((each) => each.id === id)
  if (observer === undefined)
    throw new NotFoundError(
      `node ${id} does not follow the quorum: start it with controller.quorum.bootstrap.servers first`,
    )
  const members = await readMembers(admin)
  const change = becomingController(members, quorum, id)
  if (change !== undefined) {
    // With fixed voters, a node that lists itself would disagree with the others about the majority.
    throw new CommandError(`node ${id} is not a controller: ${(await hasFixedVoters(admin)) ? upgradeAdvice : change}`)
  }
  const listener = controllerListenerOf(members, id)
  const endpoint = given ?? (listener === undefined ? undefined : endpointOf(listener))
  if (endpoint === undefined) throw new UsageError(`node ${id} needs --at: ${addressAdvice}`)
  if (!flags.dryRun) await admin.addVoter({ id, directoryId: observer.directoryId, endpoint })
  return {
    data: { added: id, directoryId: observer.directoryId, dryRun: flags.dryRun },
    text: [
      `node ${id} ${flags.dryRun ? "would be a voter" : "is a voter"}`,
      ...afterAddedVoter(members, [...quorum.voters, { id, endpoint }]),
    ],
  }
}

function endpointOf(text: string): { name: string; host: string; port: number } {
  const match = /^(?:([A-Za-z0-9_.-]+):\/\/)?(?:\[([^\]]+)\]|([^:/]+)):(\d{1,5})$/.exec(text)
  if (match === null) throw new UsageError(`--at ${text}: ${addressAdvice}`)
  return { name: match[1] ?? "CONTROLLER", host: match[2] ?? match[3]!, port: Number(match[4]) }
}

/** Removes a voter, running or lost. */
export async function removeController(
  { admin }: Session,
  flags: { readonly directory?: string; readonly dryRun: boolean },
  id: BrokerId,
): Promise<CommandResult> {
  const quorum = await readQuorum(admin)
  if (typeof quorum === "string") throw new CommandError(quorum)
  const { voters } = quorum
  const voter = voters.find((each) => each.id === id)
  if (voter === undefined) {
    const ids = voters.map((each) => each.id)
    throw new NotFoundError(`node ${id} is not a voter; the voters are ${ids.join(", ")}`)
  }
  expectMajorityWithout(quorum, id)
  const directoryId = flags.directory ?? voter.directoryId
  const next = afterRemovedVoter(await readMembers(admin), quorum, id)
  if (!flags.dryRun) await admin.removeVoter({ id, directoryId })
  return {
    data: { removed: id, directoryId, dryRun: flags.dryRun },
    text: [`node ${id} ${flags.dryRun ? "would not be" : "is not"} a voter any more`, ...next],
  }
}
