/** Secures the connections that a node opens to brokers and to controllers, with the settings of their listeners. */
import { hasTls, type LinkSecurity } from "../../../core/config/security.js"
import type { ServerConfig } from "../../../core/config/server-config.js"
import type { Env } from "../../../core/env/env.js"
import type { ConnectionOptions } from "../../../core/net/open-connection.js"
import { PeerConnection } from "../../../core/net/peer-connection.js"
import type { ConnectPeer, PeerError } from "../../../core/net/peer.js"
import type { ConnectionSecurity } from "../../../core/security/connection-security.js"
import { saslLoginOf } from "../../../core/security/sasl/login-settings.js"
import { ListenerCertificates } from "./listener-certificates.js"

/** Time between log lines about refused connections. */
const complaintIntervalMs = 5000

export class NodeLinks {
  private constructor(
    /** Undefined: the listener is PLAINTEXT. */
    readonly broker: ConnectionSecurity | undefined,
    readonly controller: ConnectionSecurity | undefined,
    readonly close: () => void,
  ) {}

  /** Errors: SecuritySettingError. */
  static async open(
    env: Env,
    { security, isBroker }: ServerConfig,
    certificates = new ListenerCertificates(env, security),
  ): Promise<NodeLinks> {
    const secure = async ({
      listenerName,
      protocol,
      mechanism,
    }: LinkSecurity): Promise<ConnectionSecurity | undefined> => {
      if (protocol === "PLAINTEXT") return undefined
      const settings = security.settingsOf(listenerName, mechanism)
      const store = hasTls(protocol) ? await certificates.open(listenerName) : undefined
      const verify = settings("ssl.endpoint.identification.algorithm") === "" ? "chain" : "host"
      return {
        encrypt: store && ((connection, host) => store.context.connect(connection, { host, verify })),
        login: mechanism === undefined ? undefined : saslLoginOf(env, mechanism, settings),
      }
    }
    try {
      const { broker, controller } = security.links
      return new NodeLinks(isBroker ? await secure(broker) : undefined, await secure(controller), () =>
        certificates.close(),
      )
    } catch (error) {
      certificates.close()
      throw error
    }
  }
}

/** Logs failures of TLS and SASL, because the parts of a node repeat failed requests without a message. */
export function peersWith(options: ConnectionOptions): ConnectPeer {
  if (options.security === undefined) return (address) => new PeerConnection(address, options)
  const { clock, log } = options.env
  let complainedMs = Number.NEGATIVE_INFINITY
  const complain = ({ code, message }: PeerError): void => {
    if (code !== "denied" || clock.monotonicMs() - complainedMs < complaintIntervalMs) return
    complainedMs = clock.monotonicMs()
    log.log("warn", "the authentication with another node has failed", { reason: message })
  }
  return (address) => {
    const peer = new PeerConnection(address, options)
    return {
      address,
      get isAccepted() {
        return peer.isAccepted
      },
      request(api, request, limits) {
        const answer = peer.request(api, request, limits)
        answer.catch(complain)
        return answer
      },
      close: () => peer.close(),
    }
  }
}
