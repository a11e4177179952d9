/** `ottla cluster health`, `brokers` and `quorum`: print the state of a cluster and its problems. */
import type { Admin } from "../../../client/index.js"
import { sizeText, table } from "../../command/text.js"
import type { ClusterState, VoterState } from "../../../client/admin/cluster-state.js"
import { brokerTimeoutMs, readHealth, readQuorum, readState } from "../../../client/admin/placement/read-state.js"
import { dataCheckText } from "../../../client/admin/diagnosis/cluster-health.js"
import { isUnderReplicated, some } from "../../../client/admin/diagnosis/health.js"
import { isCordoned } from "../../../client/admin/placement/cordon.js"
import { CommandError } from "../../command/errors.js"
import type { Session, CommandResult } from "./session.js"
import { nonLeaders } from "./non-leaders.js"
import { warningsOf } from "../../../client/admin/diagnosis/cluster-warnings.js"
import { stalledTranslatedMirrors } from "../../../services/mirror/warnings.js"

/** Partitions or nodes that are listed for each problem. */
const affectedMax = 10

export async function health({ admin, client }: Session): Promise<CommandResult> {
  const { state, problems, warnings: near, balancer, dataChecks } = await readHealth(admin)
  const mirrors = client === undefined ? [] : await stalledTranslatedMirrors(client, state)
  const warnings = [...near.map(({ text }) => text), ...(await warningsOf(admin, state)), ...mirrors]
  const data = {
    healthy: problems.length === 0,
    clusterId: state.clusterId,
    brokers: state.brokers.length,
    partitions: state.partitions.length,
    underReplicatedPartitions: state.partitions.filter(isUnderReplicated).length,
    reassigningPartitions: state.partitions.filter(isMoving).length,
    problems: problems.map(({ kind, text, affected }) => ({ kind, text, affected })),
    warnings,
    balancer: balancer ?? null,
    dataChecks,
  }
  const checked = dataCheckText(dataChecks)
  const moving = data.reassigningPartitions
  const text = [
    `cluster ${state.clusterId}: ${some(state.brokers.length, "broker")}, ${some(state.partitions.length, "partition")}${moving > 0 ? `, ${moving} being reassigned` : ""}${checked === undefined ? "" : `; ${checked}`}`,
    ...problems.map((problem) => {
      const { text, affected } = problem
      if ("node" in problem) return `  ${text}`
      const names = affected.slice(0, affectedMax).join(", ")
      return `  ${text}${affected.length === 0 ? "" : `: ${names}${affected.length > affectedMax ? ", ..." : ""}`}`
    }),
    ...warnings.map((text) => `  warning: ${text}`),
    // A warning of the balancer has the same text.
    ...(balancer === undefined || near.some(({ kind }) => kind === "balancer") ? [] : [`  ${balancer}`]),
    problems.length === 0 ? "healthy" : "not healthy",
  ]
  return { data, text, exitCode: problems.length === 0 ? 0 : 1 }
}

const isMoving = ({ adding, removing }: ClusterState["partitions"][number]): boolean =>
  adding.length > 0 || removing.length > 0

export async function brokers({ admin }: Session): Promise<CommandResult> {
  const state = await readState(admin)
  const replicas = new Map<number, number>()
  for (const id of state.partitions.flatMap((each) => each.replicas)) replicas.set(id, (replicas.get(id) ?? 0) + 1)
  const reading = Promise.all(
    state.brokers.map(async ({ id, host, port, rack, machine, fenced }) => {
      const dirs = fenced ? undefined : await directoriesOf(admin, id)
      return {
        id,
        host,
        port,
        rack,
        machine,
        state: fenced ? "fenced" : dirs === undefined ? "silent" : "serving",
        leaders: state.partitions.filter(({ leader }) => leader === id).length,
        replicas: replicas.get(id) ?? 0,
        outOfSync: state.partitions.filter((each) => each.replicas.includes(id) && !each.isr.includes(id)).length,
        bytes: dirs?.bytes ?? null,
        failedDirectories: dirs?.failed ?? [],
        isCordoned: dirs?.isCordoned ?? null,
      }
    }),
  )
  const [rows, reasons] = await Promise.all([reading, nonLeaders(admin)])
  const text = table(
    ["ID", "ADDRESS", "RACK", "MACHINE", "STATE", "LEADS", "REPLICAS", "OUT OF SYNC", "SIZE"],
    rows.map((row) => [
      String(row.id),
      `${row.host}:${row.port}`,
      row.rack ?? "-",
      row.machine,
      [
        row.state,
        reasons.get(row.id),
        row.isCordoned && "cordoned",
        row.failedDirectories.length > 0 && `${row.failedDirectories.length} failed disks`,
      ]
        .filter(Boolean)
        .join(", "),
      String(row.leaders),
      String(row.replicas),
      String(row.outOfSync),
      row.bytes === null ? "?" : sizeText(row.bytes),
    ]),
  )
  return { data: rows, text }
}

/** Bytes in the log directories of a broker, and the failed ones. Undefined: the broker does not respond. */
async function directoriesOf(admin: Admin, id: number) {
  const [described] = await admin.describeLogDirs([id], { timeout: brokerTimeoutMs })
  if (described === undefined || described.error !== undefined) return undefined
  const bytes = described.directories.flatMap(({ replicas }) => replicas).reduce((sum, each) => sum + each.bytes, 0n)
  const failed = described.directories.filter(({ error }) => error !== undefined).map(({ path }) => path)
  return { bytes: Number(bytes), failed, isCordoned: isCordoned(described.directories) }
}

export async function quorum({ admin }: Session): Promise<CommandResult> {
  const state = await readQuorum(admin)
  if (typeof state === "string") throw new CommandError(state)
  const { leaderId, epoch, highWatermark } = state
  const row = (each: VoterState, role: string) => ({
    id: each.id,
    role: each.id === leaderId ? "leader" : role,
    directoryId: each.directoryId,
    address: each.endpoint === undefined ? null : `${each.endpoint.host}:${each.endpoint.port}`,
    logEndOffset: each.logEndOffset,
    lag: each.lag,
    silentMs: each.silentMs ?? null,
  })
  const rows = [
    ...state.voters.map((each) => row(each, "voter")),
    ...state.observers.map((each) => row(each, "observer")),
  ]
  const text = [
    `leader ${leaderId < 0 ? "none" : leaderId}, epoch ${epoch}, committed up to ${highWatermark}, ${some(state.voters.length, "voter")} (majority ${Math.floor(state.voters.length / 2) + 1})`,
    ...table(
      ["ID", "ROLE", "DIRECTORY", "ADDRESS", "END", "LAG", "LAST FETCH"],
      rows.map((each, index) => [
        String(each.id),
        each.role,
        each.directoryId,
        state.voters[index]?.addresses?.join() || (each.address ?? "-"),
        String(each.logEndOffset),
        String(each.lag),
        each.role === "leader" ? "-" : each.silentMs === null ? "never" : `${Math.round(each.silentMs)}ms ago`,
      ]),
    ),
  ]
  return { data: { leaderId, epoch, highWatermark, nodes: rows }, text }
}
