/**
 * Decides whether a new node joins a cluster, creates one, waits, or stops with an error. Sends and writes nothing.
 *
 * The input is one round of responses from the controllers in the node's settings. If one of them reports a cluster,
 * the node joins it. Otherwise the controller with the smallest id creates a cluster, in which all of them vote. This
 * needs responses from all of them in the same round, with the same list of controllers. So one list never results in
 * two clusters, also if a node has lost its disk. An address that leads to this node must be its own, not that of a
 * load balancer.
 */
import type { BrokerId, Uuid } from "../../../core/base/ids.js"

export interface Introduction {
  readonly nodeId: BrokerId
  readonly directoryId: Uuid
  /** Of this process. */
  readonly processId: Uuid
  /** Null: none yet. */
  readonly clusterId: string | null
  /** The normalised list of its settings. */
  readonly bootstrapServers: readonly string[]
}

export interface Round {
  /** The setting with the servers. */
  readonly setting: string
  readonly self: Pick<Introduction, "nodeId" | "processId">
  readonly isController: boolean
  /** The normalised list of this node's settings, in order. */
  readonly servers: readonly string[]
  /** The addresses of this node in the list. */
  readonly ownServers: ReadonlySet<string>
  /** The expected node id of each address, if known. */
  readonly idOf: ReadonlyMap<string, BrokerId>
  /** The response of each server, or a text with the reason if there is none. */
  readonly answers: ReadonlyMap<string, Introduction | string>
}

export type FormationDecision =
  | { readonly kind: "join"; readonly clusterId: string }
  | { readonly kind: "found"; readonly members: readonly { readonly server: string; readonly node: Introduction }[] }
  | { readonly kind: "wait"; readonly reason: string }
  /** Waiting would not help, because settings must change. */
  | { readonly kind: "refuse"; readonly reason: string }

export function decideFormation(round: Round): FormationDecision {
  const { setting, self, servers, answers } = round
  const members = servers.flatMap((server) => {
    const node = answers.get(server)
    return node === undefined || typeof node === "string" ? [] : [{ server, node }]
  })
  const double = members.find(({ node }) => node.nodeId === self.nodeId && node.processId !== self.processId)
  if (double !== undefined)
    return refuse(`node.id: the node at ${double.server} also has id ${self.nodeId}: give each node a different id`)
  const clusters = new Map(
    members.flatMap(({ server, node }) => (node.clusterId === null ? [] : [[node.clusterId, server]])),
  )
  if (clusters.size > 1) {
    const those = [...clusters].map(([clusterId, server]) => `${clusterId} at ${server}`).join(", ")
    return refuse(`${setting}: these belong to different clusters: ${those}`)
  }
  for (const clusterId of clusters.keys()) return { kind: "join", clusterId }
  const silent = servers.filter((server) => typeof (answers.get(server) ?? "") === "string")
  if (!round.isController) return wait(`no node of ${setting} belongs to a cluster yet`)
  const wrong = problemOf(round, members)
  if (wrong !== undefined) return refuse(wrong)
  if (silent.length > 0)
    return wait(
      `the first start of a cluster needs all nodes of ${setting}: ${silent.map((server) => `${server} ${answers.get(server) ?? "has not been contacted yet"}`).join("; ")}`,
    )
  if (!members.some(({ node }) => node.processId === self.processId))
    return wait(`this node is not in ${setting}, and the nodes listed there have not created a cluster yet`)
  const founder = Math.min(...members.map(({ node }) => node.nodeId))
  return founder === self.nodeId ? { kind: "found", members } : wait(`node ${founder} will create the cluster`)
}

const wait = (reason: string): FormationDecision => ({ kind: "wait", reason })
const refuse = (reason: string): FormationDecision => ({ kind: "refuse", reason })

function problemOf(
  { setting, self, servers, ownServers, idOf }: Round,
  members: readonly { readonly server: string; readonly node: Introduction }[],
): string | undefined {
  for (const [index, { server, node }] of members.entries()) {
    const configured = node.bootstrapServers
    if (configured.length !== servers.length || configured.some((each) => !servers.includes(each)))
      return `${setting}: node ${node.nodeId} at ${server} has ${configured.join(",")}, this node has ${servers.join(",")}: set the same value on all nodes`
    const expected = idOf.get(server)
    if (expected !== undefined && node.nodeId !== expected)
      return `${setting}: node ${node.nodeId} responds at ${server}: correct its node.id or the address`
    const twin = members.slice(0, index).find((other) => other.node.nodeId === node.nodeId)
    if (twin !== undefined && twin.node.processId === node.processId)
      return `${setting}: ${twin.server} and ${server} are addresses of the same node ${node.nodeId}: list each node once`
    if (twin !== undefined)
      return `node.id: ${twin.server} and ${server} both have id ${node.nodeId}: give each node a different id`
    if (node.processId === self.processId && !ownServers.has(server))
      return `${setting}: ${server} is an address of this node, but its controller listener is advertised with another address: set advertised.listeners to the address in this setting`
  }
  return undefined
}
