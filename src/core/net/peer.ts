/**
 * The interface for sending requests to another node, and the errors with which they fail.
 *
 * `peer-connection.ts` implements it. A failed request is not repeated: the caller decides whether and when to retry.
 */
import type { Api, RequestInputOf, ResponseOf } from "../protocol/message.js"

export interface PeerAddress {
  readonly host: string
  readonly port: number
}

/**
 * `refused`: the machine is running, but no process listens there. `unreachable`: there is no connection for another
 * reason. `closed`: the connection was closed before the response. The process may have ended; another request shows
 * this. `timed out`: there was no response in time, and the peer may have carried out the request. `unsupported`: the
 * peer does not support this API, or only versions that cannot contain this request. `malformed`: the response is
 * invalid. `denied`: TLS or the login has failed, and another attempt with the same settings will fail too.
 */
export type PeerErrorCode = "refused" | "unreachable" | "closed" | "timed out" | "unsupported" | "malformed" | "denied"

/** Why a connection is denied. Kafka has the names about SASL. ILLEGAL_SASL_STATE: the peer uses no SASL. */
export type Denial = "TLS_FAILED" | "SASL_AUTHENTICATION_FAILED" | "UNSUPPORTED_SASL_MECHANISM" | "ILLEGAL_SASL_STATE"

export class PeerError extends Error {
  override name = "PeerError"
  /** No part of the request was sent, so the peer has not carried it out. */
  isUnsent = false
  constructor(
    readonly code: PeerErrorCode,
    message: string,
    /** Only for `denied`. */
    readonly denial?: Denial,
  ) {
    super(message)
  }

  get isAboutTls(): boolean {
    return this.denial === "TLS_FAILED"
  }
}

/** A request, or a function that creates it for a version, for APIs whose versions need different formats. */
export type PeerRequest<A extends Api> = RequestInputOf<A> | ((version: number) => RequestInputOf<A>)

export interface PeerAnswer<A extends Api> {
  readonly response: ResponseOf<A>
  readonly version: number
  /**
   * Allows the memory of the response to be reused. Its bytes and records are views of this memory. Call it once, when
   * they are no longer in use.
   */
  release(): void
}

export interface Peer {
  readonly address: PeerAddress
  /** Whether the last attempt to connect was accepted. */
  readonly isAccepted?: boolean
  /**
   * Sends a request in the highest version that both sides support, and connects first if necessary. Several requests
   * may be in flight, and the peer responds in order. Rejects with PeerError only. A request that times out closes the
   * connection, so all other requests in flight fail too. For records, `timeoutMs` is the time without progress.
   */
  request<A extends Api>(
    api: A,
    request: PeerRequest<A>,
    options: { readonly timeoutMs: number },
  ): Promise<PeerAnswer<A>>
  /** Closes the connection. Current and later requests are rejected as `closed`. */
  close(): void
}

/**
 * Creates a connection to an address. Each part of a node has its own connections, so that a large response to one does
 * not delay the others.
 */
export type ConnectPeer = (address: PeerAddress) => Peer
