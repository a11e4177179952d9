/**
 * Restarts nodes one after another, each only while the cluster can work without it.
 *
 * The operator's command (`--restart`) restarts the node. If the connection to the node does not break, the node was
 * not restarted, and this is an error. Brokers on one machine are restarted together.
 * Invariant: no node is restarted while the cluster has a problem, or if stopping the node would cause one. Only
 *            `acceptUnavailability` permits the second case.
 */
import type { BrokerId } from "../../../core/base/ids.js"
import { pause } from "../../../core/env/waiting.js"
import { type PeerAddress, PeerError } from "../../../core/net/peer.js"
import { apiVersions } from "../../../core/protocol/messages/api-versions.js"
import { describeError } from "../../../client/connections/unreachable-addresses.js"
import { type Admin, ClientError } from "../../../client/index.js"
import { CommandError } from "../../command/errors.js"
import type { ClusterState } from "../../../client/admin/cluster-state.js"
import { readHealth, readState } from "../../../client/admin/placement/read-state.js"
import { healthOf, lossOf } from "../../../client/admin/diagnosis/health.js"
import { version } from "../../command/version.js"
import type { Session } from "./session.js"

/** Nodes that stop and start together. */
export interface Step {
  /** The node for which the command runs. */
  readonly id: BrokerId
  readonly ids: readonly BrokerId[]
  readonly address: PeerAddress
}

export interface RestartOptions {
  /** Only these; undefined: all. */
  readonly only: readonly BrokerId[] | undefined
  /** Restarts the node. Rejects with CommandError if that fails. */
  readonly restart: (step: Step) => Promise<void>
  /** Time limit for a node to stop, and to be in sync again. */
  readonly timeoutMs: number
  /** Also restart nodes whose absence makes partitions or the quorum unavailable. */
  readonly acceptUnavailability: boolean
}

const lookIntervalMs = 500
/** Time limit for a node to accept a connection and respond. */
const responseMsMax = 10_000

export async function rollingRestart(
  admin: Admin,
  options: RestartOptions,
  progress: Pick<Session, "env" | "say">,
): Promise<readonly BrokerId[]> {
  const { env, say } = progress
  const present = await readState(admin)
  // Refuses unknown nodes early. Nodes that are only controllers are known only while the quorum responds.
  if (typeof present.quorum !== "string") stepsOf(present, options.only)
  const first = await untilHealthy(admin, options, progress, "before anything is restarted")
  const steps = stepsOf(first, options.only)
  for (const [index, step] of steps.entries()) {
    const state = await readState(admin)
    const unsafe = lossOf(state, new Set(step.ids))
    if (unsafe.length > 0 && !options.acceptUnavailability)
      throw new CommandError(
        `${nodes(step.ids)} is needed: ${unsafe.join("; ")}. Increase the replication factor, or add --accept-unavailability`,
      )
    say(`restarting ${nodes(step.ids)} (${index + 1} of ${steps.length})`)
    const began = env.clock.monotonicMs()
    await restartOne(admin, step, options, progress)
    await untilHealthy(admin, options, progress, `after the restart of ${nodes(step.ids)}`, first)
    say(`${nodes(step.ids)} is in sync again after ${((env.clock.monotonicMs() - began) / 1000).toFixed(1)} s`)
  }
  if (steps.length > 0) await admin.electLeaders()
  return steps.flatMap(({ ids }) => ids)
}

/** Returns when the process of the node has ended, which closes the connection to it, and the next one responds. */
async function restartOne(
  admin: Admin,
  step: Step,
  { restart, timeoutMs }: RestartOptions,
  progress: Pick<Session, "env" | "say">,
): Promise<void> {
  const connection = admin.connectTo(step.address)
  /** Returns the reason if the node does not respond. */
  const problem = async (): Promise<string | undefined> => {
    const request = { clientSoftwareName: "ottla", clientSoftwareVersion: version }
    try {
      const { release } = await connection.request(apiVersions, request, { timeoutMs: responseMsMax })
      release()
      return undefined
    } catch (error) {
      if (!(error instanceof PeerError)) throw error
      return describeError(error, step.address)
    }
  }
  try {
    const reason = await problem()
    if (reason !== undefined) throw new CommandError(`${nodes(step.ids)} cannot be reached from here: ${reason}`)
    await restart(step)
    const isStopped = () => !connection.isOpen
    const remedy = "check that the command of --restart restarts it"
    await until(progress, timeoutMs, isStopped, `${nodes(step.ids)} did not stop: ${remedy}`)
    const responds = async () => (await problem()) === undefined
    await until(progress, timeoutMs, responds, `${nodes(step.ids)} did not return; no other node is restarted`)
  } finally {
    connection.close()
  }
}

/**
 * Brokers of one machine are one process. The leader of the quorum comes last, so that the leadership moves only once.
 */
export function stepsOf(state: ClusterState, only: readonly BrokerId[] | undefined): Step[] {
  const machines = new Map<string, Step & { ids: BrokerId[] }>()
  for (const { id, host, port, machine } of state.brokers) {
    const step = machines.get(machine) ?? { id, ids: [], address: { host, port } }
    step.ids.push(id)
    machines.set(machine, step)
  }
  const steps: Step[] = [...machines.values()]
  const { quorum } = state
  if (typeof quorum !== "string")
    for (const { id, endpoint } of quorum.voters)
      if (endpoint !== undefined && !steps.some(({ ids }) => ids.includes(id)))
        steps.push({ id, ids: [id], address: endpoint })
  const unknown = (only ?? []).filter((id) => !steps.some(({ ids }) => ids.includes(id)))
  if (unknown.length > 0) throw new CommandError(`the cluster has no node ${unknown.join(", ")}`)
  const leads = ({ ids }: Step) => Number(typeof quorum !== "string" && ids.includes(quorum.leaderId))
  return steps
    .filter(({ ids }) => only === undefined || ids.some((id) => only.includes(id)))
    .sort((a, b) => leads(a) - leads(b) || a.id - b.id)
}

const nodes = (ids: readonly BrokerId[]): string => `node${ids.length === 1 ? "" : "s"} ${ids.join(", ")}`

/** Returns the healthy state. */
async function untilHealthy(
  admin: Admin,
  { timeoutMs }: RestartOptions,
  { env, say }: Pick<Session, "env" | "say">,
  when: string,
  before?: ClusterState,
): Promise<ClusterState> {
  const endMs = env.clock.monotonicMs() + timeoutMs
  let lastPrinted = ""
  for (;;) {
    let problems: string[]
    let state: ClusterState | undefined
    try {
      // The conditions of nodes do not count, because a restart is part of many remedies.
      state = (await readHealth(admin)).state
      problems = healthOf(state).map(({ text }) => text)
      const missing = (before?.brokers ?? []).filter(({ id }) => !state!.brokers.some((broker) => broker.id === id))
      if (missing.length > 0) problems.push(`${nodes(missing.map(({ id }) => id))} missing`)
    } catch (error) {
      if (!(error instanceof ClientError)) throw error
      problems = [error.message]
    }
    if (state !== undefined && problems.length === 0) return state
    if (env.clock.monotonicMs() >= endMs)
      throw new CommandError(`${when} the cluster is not healthy: ${problems.join("; ")}`)
    const text = problems.join("; ")
    if (text !== lastPrinted) say(`waiting: ${text}`)
    lastPrinted = text
    await pause(env.timers, lookIntervalMs)
  }
}

async function until(
  { env }: Pick<Session, "env" | "say">,
  timeoutMs: number,
  condition: () => boolean | Promise<boolean>,
  otherwise: string,
): Promise<void> {
  const endMs = env.clock.monotonicMs() + timeoutMs
  while (!(await condition())) {
    if (env.clock.monotonicMs() >= endMs) throw new CommandError(otherwise)
    await pause(env.timers, lookIntervalMs)
  }
}
