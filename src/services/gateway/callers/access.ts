/** Defines how the gateway connects to a cluster with security for a caller. */
import type { ConnectionSecurity, SaslLogin } from "../../../core/security/connection-security.js"

/** The way to one listener of the brokers. */
export interface BrokerPath {
  readonly bootstrap: readonly string[]
  securityFor(clientAddress: string, login?: SaslLogin): ConnectionSecurity
}

export interface LoginMethod {
  readonly mechanism: string
  readonly path: BrokerPath
}

export interface GatewayAccess {
  /** In the order in which they are tried. */
  readonly methods: readonly LoginMethod[]
  /** For requests without credentials. Undefined: they are refused. */
  readonly anonymous: BrokerPath | undefined
  /**
   * The login with which the schema registry reads and writes its topic. Undefined: it uses that of each caller, who
   * then needs the rights for the topic.
   */
  readonly own?:
    | { readonly bootstrap: readonly string[]; readonly security: ConnectionSecurity | undefined }
    | undefined
  /** Requests without credentials may come from other machines. */
  readonly isInsecure: boolean
}

/** See `GatewayAccess.own`. Without security, no login is needed. */
export const ownAccess = (access: GatewayAccess | undefined, bootstrap: readonly string[]): GatewayAccess["own"] =>
  access === undefined ? { bootstrap, security: undefined } : access.own

export const mechanismOrder: readonly string[] = ["SCRAM-SHA-512", "SCRAM-SHA-256", "PLAIN", "OAUTHBEARER"]
