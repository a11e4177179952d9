/**
 * Parses `controller.quorum.voters` and `controller.quorum.bootstrap.servers`, and checks that they fit the roles and
 * listeners of the node. Source: Kafka's QuorumConfig, KafkaConfig.validateValues; KIP-595, KIP-853.
 */
import type { Listeners } from "./listeners.js"

export interface QuorumServer {
  readonly host: string
  readonly port: number
}

export interface QuorumVoter extends QuorumServer {
  readonly id: number
}

export interface QuorumConfig {
  /**
   * The voters of the settings, by id. Empty: a node that is controller and broker forms its own quorum, and others ask
   * the bootstrap servers.
   */
  readonly voters: readonly QuorumVoter[]
  readonly bootstrapServers: readonly QuorumServer[]
}

export interface QuorumSettings {
  readonly nodeId: number
  readonly roles: readonly string[]
  readonly voters: readonly string[]
  readonly bootstrapServers: readonly string[]
  readonly autoJoin: boolean
  readonly listeners: Listeners
}

const serverPattern = /^(?:\[([0-9a-fA-F:.%]+)\]|([^:[\]/\s@]+)):(\d{1,5})$/

/** Adds a sentence to `errors` for each problem. The result is valid only if there are none. */
export function resolveQuorum(settings: QuorumSettings, errors: string[]): QuorumConfig {
  const before = errors.length
  const voters = readVoters(settings.voters, errors)
  const bootstrapServers = settings.bootstrapServers.flatMap((text) => {
    const server = readServer(text)
    if (server === undefined)
      errors.push(`controller.quorum.bootstrap.servers: ${text} is not host:port, for example 127.0.0.1:9093`)
    return server ?? []
  })
  if (errors.length === before) checkRoles(settings, voters, bootstrapServers, errors)
  return { voters, bootstrapServers }
}

function readServer(text: string): QuorumServer | undefined {
  const match = serverPattern.exec(text)
  const port = Number(match?.[3])
  return match === null || port > 65535 ? undefined : { host: match[1] ?? match[2]!, port }
}

function readVoters(texts: readonly string[], errors: string[]): QuorumVoter[] {
  const voters: QuorumVoter[] = []
  for (const text of texts) {
    const at = text.indexOf("@")
    const server = readServer(text.slice(at + 1))
    if (!/^\d{1,9}$/.test(text.slice(0, Math.max(0, at))) || server === undefined) {
      errors.push(`controller.quorum.voters: ${text} is not id@host:port, for example 1@127.0.0.1:9093`)
      continue
    }
    const voter = { id: Number(text.slice(0, at)), ...server }
    if (voters.some(({ id }) => id === voter.id)) errors.push(`controller.quorum.voters: ${voter.id} is listed twice`)
    else if (voters.some(({ host, port }) => host === voter.host && port === voter.port))
      errors.push(`controller.quorum.voters: two voters have the address ${voter.host}:${voter.port}`)
    else voters.push(voter)
  }
  return voters.sort((a, b) => a.id - b.id)
}

function checkRoles(
  settings: QuorumSettings,
  voters: readonly QuorumVoter[],
  bootstrapServers: readonly QuorumServer[],
  errors: string[],
): void {
  const { nodeId, roles, listeners } = settings
  const ids = voters.map(({ id }) => id).join(", ")
  const isVoter = voters.some(({ id }) => id === nodeId)
  const controllerListeners = listeners.listeners.filter(({ name }) => listeners.controllerListenerNames.includes(name))
  if (!roles.includes("controller")) {
    if (isVoter)
      errors.push(
        `controller.quorum.voters lists node ${nodeId} as a voter, but process.roles=${roles.join(",")} does not contain controller; add the role or remove the voter`,
      )
    if (voters.length === 0 && bootstrapServers.length === 0)
      errors.push(
        "controller.quorum.voters: a node that is not a controller needs the addresses of the controllers; set it, or controller.quorum.bootstrap.servers",
      )
    return
  }
  if (settings.autoJoin && voters.length > 0)
    errors.push(
      "controller.quorum.auto.join.enable: with controller.quorum.voters no node can join; remove it and set controller.quorum.bootstrap.servers, or set this to false",
    )
  if (voters.length > 0 && !isVoter)
    errors.push(
      `controller.quorum.voters lists ${ids} but not this node (node.id=${nodeId}), whose process.roles contain controller`,
    )
  if (!roles.includes("broker") && controllerListeners.length < listeners.listeners.length)
    errors.push(
      `listeners: a node that is only a controller may have controller listeners only (controller.listener.names=${listeners.controllerListenerNames.join(",")})`,
    )
  const hasPeers = voters.length > 1 || bootstrapServers.length > 0 || !roles.includes("broker")
  if (hasPeers && controllerListeners.length === 0)
    errors.push(
      `listeners: other nodes must reach this controller; add one of controller.listener.names, for example ${listeners.controllerListenerNames[0] ?? "CONTROLLER"}://127.0.0.1:${voters.find(({ id }) => id === nodeId)?.port ?? 9093}`,
    )
}
