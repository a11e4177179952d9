/** Finds the problems of a cluster in its metadata and in the reports of its nodes, for commands and the console. */
import { durationText } from "../../../core/base/format.js"
import { dataCheckAges } from "../../../core/protocol/messages/describe-conditions.js"
import type { Admin } from "../admin.js"
import type { ClusterState } from "../cluster-state.js"
import { healthOf, type Problem } from "./health.js"
import { surveyNodes } from "./node-survey.js"

/** A problem of one node. Its text names the node and the remedy. */
export interface NodeProblem extends Omit<Problem, "kind"> {
  /** `silent-broker`, or the kind of a condition. Newer nodes can have more kinds. */
  readonly kind: string
  readonly node: number
}

export interface DataCheck {
  readonly node: number
  /** Time since its last complete check began. Null: none is complete yet. */
  readonly ageMs: number | null
}

export interface ClusterHealth<State> {
  readonly state: State
  /** Empty: the cluster is healthy. */
  readonly problems: readonly (NodeProblem | Problem)[]
  /** Resources that are near their end. */
  readonly warnings: readonly NodeProblem[]
  /** What the balancer does, and why. Undefined: it is off, or its broker does not respond. */
  readonly balancer: string | undefined
  /** The brokers that check their stored records. */
  readonly dataChecks: readonly DataCheck[]
}

/**
 * `readState` reads with `admin`, which then asks the broker with the newest metadata. A broker that does not respond
 * within `timeoutMs` is a problem. Errors: ClientError, and those of `readState`.
 */
export async function diagnoseCluster<State extends ClusterState>(
  admin: Admin,
  readState: (admin: Admin) => Promise<State>,
  timeoutMs: number,
): Promise<ClusterHealth<State>> {
  const { reports, silent } = await surveyNodes(admin, timeoutMs)
  const state = await readState(admin)
  const problems: NodeProblem[] = []
  const warnings: NodeProblem[] = []
  for (const [node, { conditions }] of [...reports].sort(([a], [b]) => a - b))
    for (const { kind, isReached, text, remedy, brokerId } of conditions) {
      const list = isReached ? problems : warnings
      list.push(nodeProblem(kind, brokerId >= 0 ? brokerId : node, text, remedy))
    }
  for (const { id, fenced } of state.brokers) {
    if (fenced || !silent.has(id)) continue
    const text = `the broker does not respond (${silent.get(id)})`
    problems.push(nodeProblem("silent-broker", id, text, "check its process, its log and the network to it"))
  }
  const doing = [...reports.values()].find(({ balancer }) => balancer !== "")?.balancer
  const balancer = doing === undefined ? undefined : `the balancer ${doing}`
  const dataChecks = [...reports]
    .filter(([, { dataCheckAgeMs }]) => dataCheckAgeMs !== dataCheckAges.notChecked)
    .map(([node, { dataCheckAgeMs }]) => ({ node, ageMs: dataCheckAgeMs < 0 ? null : dataCheckAgeMs }))
    .sort((a, b) => a.node - b.node)
  return { state, problems: [...healthOf(state), ...problems], warnings, balancer, dataChecks }
}

/** Names the oldest check. Undefined: no broker reports one. */
export function dataCheckText(checks: readonly DataCheck[]): string | undefined {
  const waiting = checks.filter(({ ageMs }) => ageMs === null).map(({ node }) => node)
  if (waiting.length > 0)
    return `the first check of the stored records is not complete on ${waiting.length === 1 ? "node" : "nodes"} ${waiting.join(", ")}`
  const [oldest] = [...checks].sort((a, b) => b.ageMs! - a.ageMs!)
  return (
    oldest &&
    `the last complete check of the stored records began ${durationText(oldest.ageMs!)} ago (node ${oldest.node})`
  )
}

const nodeProblem = (kind: string, node: number, text: string, remedy: string): NodeProblem => ({
  kind,
  node,
  text: `node ${node}: ${text}. Remedy: ${remedy}`,
  affected: [String(node)],
})
