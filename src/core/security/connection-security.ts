/** Defines how a client or a node secures a connection that it opens. `net/open-connection.ts` carries it out. */
import type { Connection } from "../env/env.js"

/** The steps of one login. */
export interface SaslExchange {
  /**
   * Returns the next message for the broker, or undefined when the login is complete. `challenge` is the broker's last
   * message, and undefined in the first call.
   */
  next(challenge: Buffer | undefined): Buffer | undefined | Promise<Buffer | undefined>
}

export interface SaslLogin {
  /** Such as `SCRAM-SHA-256`. */
  readonly mechanism: string
  /** Called for each login, also for a repeated one on the same connection. */
  begin(broker: { readonly host: string; readonly port: number }): SaslExchange
}

/** The steps run in this order. */
export interface ConnectionSecurity {
  /** Resolves after the TLS handshake. Rejects with `NetworkError`. */
  readonly encrypt?: ((connection: Connection, host: string) => Promise<Connection>) | undefined
  readonly login?: SaslLogin | undefined
  /** Passes the connection of a node to a client of its HTTP API (RelayClient), which then logs in itself. */
  readonly relay?:
    | { readonly listenerName: string; readonly clientAddress: string; readonly login?: SaslLogin | undefined }
    | undefined
}
