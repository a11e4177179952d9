/**
 * Decides whether a new node joins a cluster, creates one, waits, or stops with an error. Sends and writes nothing.
 *
 * The input is one round of responses from the controllers in the node's settings. If one of them reports a cluster,
 * the node joins it. Otherwise the controller with the smallest id creates a cluster, in which all of them vote. This
 * needs responses from all of them in the same round, with the same list of controllers. So one list never results in
 * two clusters, also if a node has lost its disk. A single address must be this node's own, because behind a load
 * balancer each node could find itself. In a list of voters, each node may call itself localhost.
 */
import type { BrokerId, Uuid } from "../../../core/base/ids.js"
import type { PeerAddress } from "../../../core/net/peer.js"
import { isLocalHost } from "../announced-address.js"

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

/** The address in an entry of a normalised list. Undefined: it is not the entry of voter `id`. */
function addressOfVoter(entry: string, id: BrokerId): PeerAddress | undefined {
  const match = /^(\d+)@(.*):(\d+)$/.exec(entry)
  return match !== null && Number(match[1]) === id ? { host: match[2]!, port: Number(match[3]) } : undefined
}

/** Whether `own` is a local address that voter `id` uses for itself, and `other` is an entry of the same voter. */
function standsFor(own: string, other: string, id: BrokerId): boolean {
  const address = addressOfVoter(own, id)
  return address !== undefined && isLocalHost(address.host) && addressOfVoter(other, id) !== undefined
}

/** The address of a voter for other machines, if one of the nodes has it in its list. */
export function remoteAddress(nodes: readonly Introduction[], id: BrokerId): PeerAddress | undefined {
  return nodes
    .flatMap(({ bootstrapServers }) => bootstrapServers.flatMap((entry) => addressOfVoter(entry, id) ?? []))
    .find(({ host }) => !isLocalHost(host))
}

function problemOf(
  { setting, self, servers, ownServers, idOf }: Round,
  members: readonly { readonly server: string; readonly node: Introduction }[],
): string | undefined {
  for (const [index, { server, node }] of members.entries()) {
    const configured = node.bootstrapServers
    const matches = (theirs: string): boolean =>
      servers.some(
        (ours) => ours === theirs || standsFor(ours, theirs, self.nodeId) || standsFor(theirs, ours, node.nodeId),
      )
    if (configured.length !== servers.length || !configured.every(matches))
      return `${setting}: node ${node.nodeId} at ${server} has ${configured.join(",")}, this node has ${servers.join(",")}: set the same value on all nodes`
    const expected = idOf.get(server)
    if (expected !== undefined && node.nodeId !== expected)
      return `${setting}: node ${node.nodeId} responds at ${server}: correct its node.id or the address`
    const twin = members.slice(0, index).find((other) => other.node.nodeId === node.nodeId)
    if (twin !== undefined && twin.node.processId === node.processId)
      return `${setting}: ${twin.server} and ${server} are addresses of the same node ${node.nodeId}: list each node once`
    if (twin !== undefined)
      return `node.id: ${twin.server} and ${server} both have id ${node.nodeId}: give each node a different id`
    if (servers.length === 1 && node.processId === self.processId && !ownServers.has(server))
      return `${setting}: ${server} is an address of this node, but its controller listener is advertised with another address: set advertised.listeners to the address in this setting`
  }
  return undefined
}
