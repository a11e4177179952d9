/**
 * Parses `listeners`, `advertised.listeners` and related settings, and checks the rules between them.
 *
 * An address is written as `NAME://host:port`. Source: Kafka's SocketServerConfigs, KafkaConfig.
 */
import { isLoopbackHost } from "./http-listeners.js"

export type SecurityProtocol = "PLAINTEXT" | "SSL" | "SASL_PLAINTEXT" | "SASL_SSL"

export interface ListenerEndpoint {
  /** In upper case. */
  readonly name: string
  readonly protocol: SecurityProtocol
  /** Without brackets. Empty: all interfaces. */
  readonly host: string
  readonly port: number
}

export interface Listeners {
  /** Addresses of all sockets, for clients and controllers. */
  readonly listeners: readonly ListenerEndpoint[]
  /** Addresses that clients and other brokers use, without those of controllers. */
  readonly advertised: readonly ListenerEndpoint[]
  /** Addresses that other nodes use for this controller, if they differ from `listeners`. */
  readonly advertisedControllers: readonly ListenerEndpoint[]
  readonly controllerListenerNames: readonly string[]
  readonly interBrokerListenerName: string
  /** By listener name, also for listeners that only other nodes have. */
  readonly protocols: ReadonlyMap<string, SecurityProtocol>
}

export interface ListenerSettings {
  readonly listeners: readonly string[]
  /** Undefined: the same as `listeners`. */
  readonly advertised: readonly string[] | undefined
  readonly protocolMap: string
  /** The map is set explicitly, so nothing is added to it. */
  readonly protocolMapIsSet: boolean
  readonly controllerListenerNames: readonly string[]
  /** This node is a controller with configured names of its listeners. */
  readonly controllersListenHere: boolean
  readonly interBrokerListenerName: string | undefined
  readonly interBrokerProtocol: string
}

const protocols: readonly SecurityProtocol[] = ["PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL"]
const endpointPattern = /^([A-Za-z0-9_.-]+):\/\/(?:\[([0-9a-fA-F:.%]+)\]|([^:[\]/\s]*)):(\d{1,5})$/
const ipv4Pattern = /^\d{1,3}(?:\.\d{1,3}){3}$/

/** Whether the host stands for all interfaces: it is empty, or an IP address of zeros. */
export const isWildcardHost = (host: string): boolean => /^[0.:]*$/.test(host)

/** 0: the host is not an IP address. */
export const ipVersionOf = (host: string): 0 | 4 | 6 => (host.includes(":") ? 6 : ipv4Pattern.test(host) ? 4 : 0)

/** Adds a sentence to `errors` for each problem. The result is valid only if there are none. */
export function resolveListeners(settings: ListenerSettings, errors: string[]): Listeners {
  const protocolOf = readProtocolMap(settings, errors)
  const controllerNames = settings.controllerListenerNames.map((name) => name.toUpperCase())
  const listeners = readEndpoints("listeners", settings.listeners, protocolOf, errors)
  checkPorts(listeners, errors)
  if (settings.controllersListenHere) checkControllerNames(controllerNames, listeners, errors)

  const given = settings.advertised
  const isControllers = ({ name }: ListenerEndpoint) => controllerNames.includes(name)
  const configured = given === undefined ? [] : readEndpoints("advertised.listeners", given, protocolOf, errors)
  const advertised = (given === undefined ? listeners : configured).filter((endpoint) => !isControllers(endpoint))
  const names = new Set(listeners.map(({ name }) => name))
  if (given !== undefined) {
    for (const { name, host } of configured) {
      if (!names.has(name))
        errors.push(`advertised.listeners: ${name} is not one of listeners (${[...names].join(", ")})`)
      // As in Kafka, an empty host stands for the name of the machine.
      if (host !== "" && isWildcardHost(host)) {
        errors.push(
          `advertised.listeners: ${name} has no host that a client can connect to; write a host name or an address`,
        )
      }
    }
  }

  const byProtocol = listenerWith(settings.interBrokerProtocol, advertised)
  const interBrokerListenerName = (
    settings.interBrokerListenerName ??
    byProtocol?.name ??
    advertised[0]?.name ??
    "PLAINTEXT"
  ).toUpperCase()
  if (
    settings.interBrokerListenerName !== undefined &&
    advertised.length > 0 &&
    !advertised.some(({ name }) => name === interBrokerListenerName)
  ) {
    const known = advertised.map(({ name }) => name).join(", ")
    errors.push(
      `inter.broker.listener.name: ${interBrokerListenerName} is not one of the advertised listeners (${known})`,
    )
  }
  return {
    listeners,
    advertised,
    advertisedControllers: configured.filter(isControllers),
    controllerListenerNames: controllerNames,
    interBrokerListenerName,
    protocols: protocolOf,
  }
}

/**
 * Prefers the listener that is named like the protocol, which is the one that Kafka uses. A loopback address does not
 * replace an address that other machines can reach.
 */
function listenerWith(wanted: string, advertised: readonly ListenerEndpoint[]): ListenerEndpoint | undefined {
  const first = advertised.find(({ protocol }) => protocol === wanted)
  const named = advertised.find(({ name, protocol }) => protocol === wanted && name === wanted)
  if (first === undefined || named === undefined) return first
  return isLoopbackHost(named.host) && !isLoopbackHost(first.host) ? first : named
}

function readProtocolMap(settings: ListenerSettings, errors: string[]): ReadonlyMap<string, SecurityProtocol> {
  const found = new Map<string, SecurityProtocol>()
  for (const pair of settings.protocolMap.split(",")) {
    if (pair.trim() === "") continue
    const [name, protocol, ...more] = pair.split(":").map((part) => part.trim().toUpperCase())
    if (!name || more.length > 0 || !protocols.includes(protocol as SecurityProtocol)) {
      errors.push(
        `listener.security.protocol.map: ${pair.trim()} is not NAME:PROTOCOL with one of ${protocols.join(", ")}`,
      )
    } else if (found.has(name)) errors.push(`listener.security.protocol.map: ${name} is listed twice`)
    else found.set(name, protocol as SecurityProtocol)
  }
  // As in Kafka, a controller listener needs no entry unless the map is set.
  if (!settings.protocolMapIsSet) {
    for (const name of settings.controllerListenerNames) {
      if (!found.has(name.toUpperCase())) found.set(name.toUpperCase(), "PLAINTEXT")
    }
  }
  return found
}

function readEndpoints(
  setting: string,
  texts: readonly string[],
  protocolOf: ReadonlyMap<string, SecurityProtocol>,
  errors: string[],
): ListenerEndpoint[] {
  const found: ListenerEndpoint[] = []
  for (const text of texts) {
    const match = endpointPattern.exec(text)
    const port = Number(match?.[4])
    if (match === null || port > 65535) {
      errors.push(`${setting}: ${text} is not NAME://host:port, for example PLAINTEXT://127.0.0.1:9092`)
      continue
    }
    const name = match[1]!.toUpperCase()
    const protocol = protocolOf.get(name)
    if (protocol === undefined) {
      errors.push(
        `${setting}: no security protocol for ${name}; add ${name}:PLAINTEXT to listener.security.protocol.map`,
      )
    } else if (found.some((other) => other.name === name)) errors.push(`${setting}: ${name} is listed twice`)
    else found.push({ name, protocol, host: match[2] ?? match[3]!, port })
  }
  return found
}

/**
 * Any listener that is not a controller listener serves clients, so a misspelt name would open the controller's port to
 * them. A node with one listener has no such port.
 */
function checkControllerNames(
  names: readonly string[],
  listeners: readonly ListenerEndpoint[],
  errors: string[],
): void {
  const missing = names.filter((wanted) => !listeners.some(({ name }) => name === wanted))
  if (missing.length === 0 || listeners.length < 2) return
  const known = listeners.map(({ name }) => name).join(", ")
  errors.push(`controller.listener.names: ${missing.join(", ")} is not one of listeners (${known})`)
}

/** As in Kafka, two listeners may have the same port only if one has an IPv4 address and the other an IPv6 address. */
function checkPorts(listeners: readonly ListenerEndpoint[], errors: string[]): void {
  const byPort = new Map<number, ListenerEndpoint[]>()
  for (const each of listeners) if (each.port !== 0) byPort.set(each.port, [...(byPort.get(each.port) ?? []), each])
  for (const [port, same] of byPort) {
    const families = same.map(({ host }) => ipVersionOf(host)).sort()
    if (same.length === 1 || families.join() === "4,6") continue
    const names = same.map(({ name }) => name).join(" and ")
    errors.push(
      `listeners: ${names} have the same port ${port}; give each its own port, or give one an IPv4 address and the other an IPv6 address`,
    )
  }
}
