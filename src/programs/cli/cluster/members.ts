/** `ottla cluster remove-broker`, `add-controller` and `remove-controller`. Each has a --dry-run. */
import type { ClusterState } from "../../../client/admin/cluster-state.js"
import { lagging, some } from "../../../client/admin/diagnosis/health.js"
import { nameOf, readQuorum, readState } from "../../../client/admin/placement/read-state.js"
import type { BrokerId } from "../../../core/base/ids.js"
import { CommandError, NotFoundError, UsageError } from "../errors.js"
import {
  afterAddedVoter,
  afterRemovedBroker,
  afterRemovedVoter,
  becomingController,
  controllerListenerOf,
  readMembers,
} from "./next-steps.js"
import type { CommandResult, Session } from "./session.js"

export function expectBroker(state: ClusterState, id: BrokerId): void {
  const ids = state.brokers.map((broker) => broker.id)
  if (!ids.includes(id)) throw new NotFoundError(`there is no broker ${id}; there are ${ids.join(", ")}`)
}

/** Removes the registration of a broker that is stopped and has no partitions. */
export async function removeBroker(
  { admin }: Session,
  flags: { readonly dryRun: boolean },
  id: BrokerId,
): Promise<CommandResult> {
  const state = await readState(admin)
  expectBroker(state, id)
  const holds = state.partitions.filter(({ replicas }) => replicas.includes(id))
  if (holds.length > 0)
    throw new CommandError(
      `broker ${id} has ${some(holds.length, "partition")} (${holds.slice(0, 3).map(nameOf).join(", ")}): move them first with \`ottla cluster drain ${id}\``,
    )
  if (state.brokers.some((broker) => broker.id === id && !broker.fenced))
    throw new CommandError(`broker ${id} is running: stop it first, otherwise it registers again`)
  const next = afterRemovedBroker(await readMembers(admin), state.quorum, id)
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
    const isFixed = !(await admin.describeFeatures()).some(({ name, level }) => name === "kraft.version" && level > 0)
    const upgrade = "the voters are fixed, so first run `kafka-features.sh upgrade --feature kraft.version=1`"
    throw new CommandError(`node ${id} is not a controller: ${isFixed ? upgrade : change}`)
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
  if (voters.length === 1) throw new CommandError(`node ${id} is the only voter and cannot be removed`)
  const late = lagging(quorum)
  const left = voters.filter((each) => each.id !== id)
  const ready = left.filter((each) => !late.includes(each.id)).length
  const majority = Math.floor(left.length / 2) + 1
  if (ready < majority)
    throw new CommandError(
      `without node ${id} the quorum has ${left.length} voters and needs ${majority}, but only ${ready} are ready: start ${late.filter((each) => each !== id).join(", ") || "another voter"} first`,
    )
  const directoryId = flags.directory ?? voter.directoryId
  const next = afterRemovedVoter(await readMembers(admin), quorum, id)
  if (!flags.dryRun) await admin.removeVoter({ id, directoryId })
  return {
    data: { removed: id, directoryId, dryRun: flags.dryRun },
    text: [`node ${id} ${flags.dryRun ? "would not be" : "is not"} a voter any more`, ...next],
  }
}
