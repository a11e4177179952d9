/**
 * Decides how the HTTP API of a node with security connects to the brokers.
 *
 * It connects to the listener between brokers as the node, and passes each connection to its caller (RelayClient). A
 * single node may have no identity of its own. Then callers connect to their listener directly, from the node's
 * address.
 */
import { X509Certificate } from "node:crypto"
import { isLoopbackHost } from "../../core/config/http-listeners.js"
import { hasSasl, hasTls, type ListenerSecurity } from "../../core/config/security.js"
import type { ServerConfig } from "../../core/config/server-config.js"
import type { Env } from "../../core/env/env.js"
import { type BrokerPath, type GatewayAccess, mechanismOrder } from "../../services/gateway/callers/access.js"
import { ListenerCertificates } from "../node/security/listener-certificates.js"
import { NodeLinks } from "../node/security/node-links.js"
import type { ConnectionSecurity } from "../../core/security/connection-security.js"
import { anonymous } from "../../core/security/identity.js"
import type { CertificateStore } from "../../core/security/tls/certificate-store.js"

export interface OpenAccess extends GatewayAccess {
  close?(): void
}

const brokerListeners = ({ security, listeners }: ServerConfig): ListenerSecurity[] =>
  [...security.listeners.values()].filter(({ name }) => !listeners.controllerListenerNames.includes(name))

/**
 * The listener between brokers and those on loopback are used only if there is no other, because their users may be
 * meant for nodes or for this machine.
 */
function loginListeners(config: ServerConfig): ListenerSecurity[] {
  const all = brokerListeners(config).filter(
    ({ protocol, clientAuth }) => hasSasl(protocol) && clientAuth !== "required",
  )
  const ofClients = all.filter(({ name }) => all.length === 1 || name !== config.listeners.interBrokerListenerName)
  const remote = ofClients.filter(({ name }) =>
    config.listeners.listeners.some((each) => each.name === name && !isLoopbackHost(each.host)),
  )
  return remote.length > 0 ? remote : ofClients
}

function canRelay({ security: { links, listeners, policy } }: ServerConfig): boolean {
  const { listenerName, protocol, mechanism } = links.broker
  if (hasSasl(protocol)) return mechanism !== undefined
  return listeners.get(listenerName)?.clientAuth !== "none" || !policy.isEnforced || policy.superUsers.has(anonymous)
}

/** Why other machines must not reach the HTTP API, even with TLS. Undefined: they may. */
export function remoteDanger(config: ServerConfig): string | undefined {
  if (loginListeners(config).length === 0) return "there is no authentication; add a listener with SASL"
  if (canRelay(config)) return undefined
  return `ACLs would not get the addresses of callers, because this node has no identity on its listener ${config.listeners.interBrokerListenerName}; give it a certificate (ssl.client.auth) or a login (sasl.mechanism.inter.broker.protocol, sasl.jaas.config)`
}

/** Undefined: the node has no security. Errors: SecuritySettingError. */
export async function nodeAccess(
  env: Env,
  config: ServerConfig,
  addressesOf: (listenerName: string) => string[],
  isInsecure: boolean,
  changedSetting?: (name: string) => string | undefined,
): Promise<OpenAccess | undefined> {
  const listeners = brokerListeners(config)
  if (!config.security.policy.isConfigured && listeners.every(({ protocol }) => protocol === "PLAINTEXT"))
    return undefined
  const certificates = new ListenerCertificates(env, config.security, changedSetting)
  const links = canRelay(config) ? await NodeLinks.open(env, config, certificates) : undefined
  const paths = new Map<string, BrokerPath>()
  for (const { name, protocol } of listeners) {
    const encrypt =
      links === undefined && hasTls(protocol) ? withoutIdentity(env, await certificates.open(name)) : undefined
    paths.set(name, {
      bootstrap: addressesOf(links === undefined ? name : config.listeners.interBrokerListenerName),
      securityFor: (clientAddress, login) =>
        links === undefined
          ? { encrypt, login }
          : { ...links.broker, relay: { listenerName: name, clientAddress, login } },
    })
  }
  // Behind a proxy on this machine, every stranger has a loopback address.
  const { isEnforced, superUsers, allowsWithoutAcl } = config.security.policy
  const isRestricted = isEnforced && !superUsers.has(anonymous) && !allowsWithoutAcl
  const allowsAnonymous = isInsecure || isRestricted || loginListeners(config).length === 0
  const open = listeners.find(({ authenticates }) => allowsAnonymous && !authenticates)
  return {
    methods: mechanismOrder.flatMap((mechanism) =>
      loginListeners(config)
        .filter(({ mechanisms }) => mechanisms.includes(mechanism))
        // All listeners have the same SCRAM users.
        .slice(0, mechanism.startsWith("SCRAM") ? 1 : undefined)
        .map(({ name }) => ({ mechanism, path: paths.get(name)! })),
    ),
    anonymous: open && paths.get(open.name),
    own: links && { bootstrap: addressesOf(config.listeners.interBrokerListenerName), security: links.broker },
    isInsecure,
    close: () => certificates.close(),
  }
}

/** Trusts the listener's authorities and its own certificate. It does not send the certificate, which is the node's. */
function withoutIdentity(env: Env, store: CertificateStore): ConnectionSecurity["encrypt"] {
  return async (connection, host) => {
    const own = new X509Certificate(store.certificate!).toString()
    const { ca = [] } = store.material
    const context = await env.tls!.context({ ca: [own, ca].flat() })
    return context.connect(connection, { host, verify: ca.length === 0 ? "chain" : "host" })
  }
}
