/**
 * Reads the security settings of a node: how each listener identifies its clients, how the node identifies itself to
 * other nodes, and which principals need no ACLs.
 *
 * Reads no files. Source: Kafka's KafkaConfig, ChannelBuilders and StandardAuthorizer.
 */
import type { ClientAuth } from "../env/tls.js"
import type { AuthorizationPolicy } from "../security/authorization-policy.js"
import { anonymous, userPrincipal } from "../security/identity.js"
import { parseJaas } from "../security/sasl/jaas.js"
import { SecuritySettingError, type Settings } from "../security/settings.js"
import type { ConfigValues } from "./config-layers.js"
import { listenerPrefix } from "./config-tables.js"
import type { Listeners, SecurityProtocol } from "./listeners.js"

export interface ListenerSecurity {
  readonly name: string
  readonly protocol: SecurityProtocol
  /** Empty: the listener has no SASL. */
  readonly mechanisms: readonly string[]
  readonly clientAuth: ClientAuth
  /** False: a client can be anonymous. */
  readonly authenticates: boolean
}

/** How this node connects to a listener of other nodes. */
export interface LinkSecurity {
  readonly listenerName: string
  readonly protocol: SecurityProtocol
  /** Undefined: the listener has no SASL, or a single node has no login of its own. */
  readonly mechanism: string | undefined
}

export interface SecurityConfig {
  /** The node identifies clients or has settings for ACLs. */
  readonly isSecured: boolean
  /** The listeners of this node by name. */
  readonly listeners: ReadonlyMap<string, ListenerSecurity>
  readonly links: { readonly broker: LinkSecurity; readonly controller: LinkSecurity }
  readonly policy: AuthorizationPolicy
  /**
   * Which certificates are nodes without an ACL. `own`: those with the principal of the node's own certificate.
   * `controllers`: also those for the host of a controller, because `super.users` names no nodes.
   */
  readonly assumedNodes: "none" | "own" | "controllers"
  settingsOf(listenerName: string, mechanism?: string): Settings
}

export const saslMechanisms: readonly string[] = ["PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512", "OAUTHBEARER"]
export const standardAuthorizer = "org.apache.kafka.metadata.authorizer.StandardAuthorizer"

export const hasTls = (protocol: SecurityProtocol): boolean => protocol.endsWith("SSL")
export const hasSasl = (protocol: SecurityProtocol): boolean => protocol.startsWith("SASL")

/** The name of a setting for one listener, or for one mechanism of it. */
export const listenerSetting = (listenerName: string, mechanism: string | undefined, name: string): string =>
  `${listenerPrefix}${listenerName}.${mechanism === undefined ? "" : `${mechanism}.`}`.toLowerCase() + name

/** Classes that decide who a client is. Ottla has the behaviour of Kafka's own ones and cannot run others. */
const classSettings = [
  "principal.builder.class",
  "sasl.server.callback.handler.class",
  "sasl.oauthbearer.jwt.validator.class",
]

interface Input {
  readonly values: ConfigValues
  readonly listeners: Listeners
  readonly isBroker: boolean
  /** The settings name other nodes. */
  readonly hasPeers: boolean
  readonly errors: string[]
  readonly warnings: string[]
}

const settingsIn =
  (values: ConfigValues, listenerName: string, mechanism?: string): Settings =>
  (name) =>
    values.get(listenerSetting(listenerName, mechanism, name)) ??
    values.get(listenerSetting(listenerName, undefined, name)) ??
    values.get(name)

/** Adds a sentence to `errors` or `warnings` for each problem. The result is valid only if there are no errors. */
export function resolveSecurity(input: Input): SecurityConfig {
  const { values, listeners, isBroker, hasPeers, errors, warnings } = input
  const own = new Map(listeners.listeners.map(({ name, protocol }) => [name, listenerSecurity(input, name, protocol)]))
  checkPrefixes(input)
  const links = {
    broker: linkSecurity(
      input,
      listeners.interBrokerListenerName,
      "sasl.mechanism.inter.broker.protocol",
      hasPeers && isBroker,
    ),
    controller: linkSecurity(
      input,
      listeners.controllerListenerNames[0] ?? "CONTROLLER",
      "sasl.mechanism.controller.protocol",
      hasPeers,
    ),
  }
  if (isBroker) checkProtocol(input, links.broker)
  const ownPrincipals = new Set(Object.values(links).flatMap((link) => loginPrincipal(input, link) ?? []))
  const named = (values.get("super.users") ?? "")
    .split(";")
    .map((each) => each.trim())
    .filter((each) => each !== "")
  for (const principal of named) {
    if (!principal.includes(":"))
      errors.push(`super.users: ${principal} is not TYPE:NAME, for example User:${principal}`)
    if (/,\s*User:/.test(principal))
      warnings.push(`super.users: ${principal} is one principal; separate several with ;`)
  }
  const identifies = [...own.values()].some(({ authenticates, clientAuth }) => authenticates || clientAuth !== "none")
  const authorizer = values.get("authorizer.class.name")
  const isStandard = authorizer === standardAuthorizer
  const allowsWithoutAcl = values.get("allow.everyone.if.no.acl.found") === "true"
  // A node that is only a controller decides for the users of brokers, whatever its own listeners are.
  const isOpenAnyway = isBroker && !identifies && (allowsWithoutAcl || named.includes(anonymous))
  if (authorizer && !isStandard)
    (isOpenAnyway ? warnings : errors).push(
      `authorizer.class.name: ${authorizer} is not available; use ${standardAuthorizer}`,
    )
  const isImplied = authorizer === undefined
  const assumedNodes = !isImplied ? "none" : named.length === 0 && hasPeers ? "controllers" : "own"
  if (isImplied && identifies && named.length === 0)
    warnings.push(
      `super.users is not set: authenticated clients may do only what ACLs allow${hasPeers ? ", and a certificate for the host of a controller counts as a node" : ""}. Name the administrators and nodes in super.users, or allow everything with an empty authorizer.class.name`,
    )
  const open = [...own.values()].filter(({ authenticates }) => !authenticates).map(({ name }) => name)
  if (isImplied && (identifies || named.length > 0) && open.length > 0)
    warnings.push(
      `anonymous clients may do everything on the listeners ${open.join(", ")}. Require SASL or ssl.client.auth=required there, or set authorizer.class.name=${standardAuthorizer}`,
    )
  return {
    isSecured: identifies || isStandard || named.length > 0,
    listeners: own,
    links,
    assumedNodes,
    policy: {
      isEnforced: isStandard || isImplied,
      isConfigured: isStandard || (isImplied && (identifies || named.length > 0)),
      superUsers: new Set(isImplied ? [...named, ...ownPrincipals, anonymous] : named),
      allowsWithoutAcl,
    },
    settingsOf: (listenerName, mechanism) => settingsIn(values, listenerName, mechanism),
  }
}

/** Warns of settings whose prefix fits no listener. Kafka ignores them too. */
function checkPrefixes({ values, listeners, warnings }: Input): void {
  const known = [...new Set([...listeners.protocols.keys(), ...listeners.controllerListenerNames])]
  for (const name of values.keys()) {
    if (!name.startsWith(listenerPrefix)) continue
    if (name !== name.toLowerCase()) warnings.push(`${name} has no effect; write it in lower case`)
    else if (!known.some((listener) => name.startsWith(listenerSetting(listener, undefined, ""))))
      warnings.push(`${name} has no effect, because it names none of the listeners ${known.join(", ")}`)
  }
}

/** Refuses a listener between brokers that lacks the TLS or the login of `security.inter.broker.protocol`. */
function checkProtocol({ values, hasPeers, errors, warnings }: Input, link: LinkSecurity): void {
  const wanted = (values.get("security.inter.broker.protocol") ?? "PLAINTEXT") as SecurityProtocol
  if ((!hasTls(wanted) || hasTls(link.protocol)) && (!hasSasl(wanted) || hasSasl(link.protocol))) return
  const problems = hasPeers ? errors : warnings
  problems.push(
    `security.inter.broker.protocol is ${wanted}, but the listener between brokers, ${link.listenerName}, has ${link.protocol}; set inter.broker.listener.name to an advertised listener with ${wanted}, or remove the setting`,
  )
}

function listenerSecurity(
  { values, errors, warnings }: Input,
  name: string,
  protocol: SecurityProtocol,
): ListenerSecurity {
  const settings = settingsIn(values, name)
  const wanted = hasSasl(protocol) ? (settings("sasl.enabled.mechanisms")?.split(",").filter(Boolean) ?? []) : []
  const mechanisms = wanted.filter((mechanism) => saslMechanisms.includes(mechanism))
  const others = wanted.filter((mechanism) => !mechanisms.includes(mechanism)).join(", ")
  if (hasSasl(protocol) && mechanisms.length === 0)
    errors.push(
      `sasl.enabled.mechanisms: the listener ${name} needs at least one of ${saslMechanisms.join(", ")}${others && `; ${others} is not available`}`,
    )
  else if (others !== "") warnings.push(`sasl.enabled.mechanisms: ${others} is not available on the listener ${name}`)
  // Kafka asks a principal builder also for clients without a login.
  const withoutLogin = values.get("authorizer.class.name") ? ["principal.builder.class"] : []
  for (const setting of protocol === "PLAINTEXT" ? withoutLogin : classSettings) {
    const classes = [undefined, ...mechanisms].map((mechanism) => settingsIn(values, name, mechanism)(setting))
    const foreign = classes.find((each) => each && !each.startsWith("org.apache.kafka.common.security."))
    if (foreign)
      errors.push(`${setting}: the Java class ${foreign} cannot run in Ottla; remove it from the listener ${name}`)
  }
  // As in Kafka, a listener with SASL asks for certificates only if the setting has its prefix.
  const asked = hasSasl(protocol)
    ? values.get(listenerSetting(name, undefined, "ssl.client.auth"))
    : settings("ssl.client.auth")
  const clientAuth = hasTls(protocol) ? ((asked ?? "none") as ClientAuth) : "none"
  return { name, protocol, mechanisms, clientAuth, authenticates: hasSasl(protocol) || clientAuth === "required" }
}

function linkSecurity(input: Input, listenerName: string, setting: string, isNeeded: boolean): LinkSecurity {
  const { values, listeners, errors } = input
  const protocol = listeners.protocols.get(listenerName) ?? "PLAINTEXT"
  const mechanism = values.get(setting) ?? ""
  if (hasSasl(protocol)) {
    const settings = settingsIn(values, listenerName, mechanism)
    const isOwn = listeners.listeners.some(({ name }) => name === listenerName)
    const offered = saslMechanisms.filter(
      (each) => !isOwn || settings("sasl.enabled.mechanisms")?.split(",").includes(each),
    )
    const hasLogin =
      mechanism === "OAUTHBEARER"
        ? settings("sasl.oauthbearer.token.endpoint.url") !== undefined
        : /\busername\s*=/.test(settings("sasl.jaas.config") ?? "")
    if (offered.includes(mechanism) && hasLogin) return { listenerName, protocol, mechanism }
    const missing =
      mechanism === "OAUTHBEARER"
        ? "sasl.oauthbearer.token.endpoint.url"
        : `username and password in ${listenerSetting(listenerName, mechanism, "sasl.jaas.config")}`
    const remedy = offered.includes(mechanism) ? `set ${missing}` : `set it to one of ${offered.join(", ")}`
    if (isNeeded)
      errors.push(`${setting}: this node must log in to the listener ${listenerName} of other nodes; ${remedy}`)
  }
  return { listenerName, protocol, mechanism: undefined }
}

function loginPrincipal({ values, errors }: Input, { listenerName, mechanism }: LinkSecurity): string | undefined {
  const text = mechanism && settingsIn(values, listenerName, mechanism)("sasl.jaas.config")
  if (!text) return undefined
  try {
    const name = parseJaas(text, listenerSetting(listenerName, mechanism, "sasl.jaas.config")).options.get("username")
    return name === undefined ? undefined : userPrincipal(name)
  } catch (error) {
    if (!(error instanceof SecuritySettingError)) throw error
    errors.push(error.message)
    return undefined
  }
}
