/** Gives the nodes of a secured cluster their ids and ports. Errors: UsageError. */
import { isIPv6 } from "node:net"
import { isLoopbackHost } from "../../../core/config/http-listeners.js"
import { UsageError } from "../../command/errors.js"

export interface PlannedNode {
  readonly id: number
  readonly host: string
  /** The first of its ports. */
  readonly port: number
  readonly isController: boolean
}

/** In the order of their ports. */
const listenerNames = ["CLIENT", "CONTROLLER", "BROKER", "HTTPS"] as const
export type ListenerName = (typeof listenerNames)[number]

const firstPort = 9092
/** Leaves room for the ports of `ottla server start --brokers`. */
const nodePortStride = 100
const portMax = 65_536 - listenerNames.length
const controllersMax = 3

export const addressOf = ({ host, port }: PlannedNode, listener: ListenerName): string =>
  `${isIPv6(host) ? `[${host}]` : host}:${port + listenerNames.indexOf(listener)}`

export const addressesOf = (nodes: readonly PlannedNode[], listener: ListenerName): string =>
  nodes.map((node) => addressOf(node, listener)).join(",")

/** The value of `controller.quorum.voters`. */
export const votersOf = (nodes: readonly PlannedNode[]): string =>
  nodes.flatMap((node) => (node.isController ? [`${node.id}@${addressOf(node, "CONTROLLER")}`] : [])).join(",")

/** A node listens on all addresses, because its name can have another address on its own machine than on others. */
export const boundAddressOf = (node: PlannedNode, listener: ListenerName): string =>
  addressOf(isLoopbackHost(node.host) ? node : { ...node, host: isIPv6(node.host) ? "::" : "0.0.0.0" }, listener)

export function planNodes(hosts: string): PlannedNode[] {
  const nodes: PlannedNode[] = []
  for (const text of hosts.split(","))
    nodes.push({ ...nextNode(nodes, text.trim()), isController: nodes.length < controllersMax })
  return nodes
}

export function nextNode(nodes: readonly PlannedNode[], text: string): PlannedNode {
  const [, name = text, given] = /^\[(.+)\](?::(\d+))?$/.exec(text) ?? /^([^:]+):(\d+)$/.exec(text) ?? []
  const host = name.toLowerCase()
  if (/^(0\.0\.0\.0|::)?$|\*/.test(host))
    throw new UsageError(
      `${JSON.stringify(text)} is not a host; give the name or IP address at which clients reach the node`,
    )
  const isLocal = isLoopbackHost(host)
  const unreachable = nodes.find((node) => isLoopbackHost(node.host) !== isLocal)
  if (unreachable !== undefined)
    throw new UsageError(
      `${unreachable.host} and ${host} cannot be in one cluster: other machines cannot reach a loopback address`,
    )
  const taken = nodes.filter((node) => isLocal || node.host === host).map(({ port }) => port)
  const port = Number(given ?? (taken.length === 0 ? firstPort : Math.max(...taken) + nodePortStride))
  if (port < 1 || port > portMax) throw new UsageError(`${text}: the port must be from 1 to ${portMax}`)
  if (nodes.some((node) => node.host === host && Math.abs(node.port - port) < listenerNames.length))
    throw new UsageError(
      `${text}: each node needs ${listenerNames.length} ports in a row, and another node has one of them`,
    )
  return { id: Math.max(0, ...nodes.map(({ id }) => id)) + 1, host, port, isController: false }
}
