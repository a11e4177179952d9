/**
 * Defines the interface that encrypts a `Connection` with TLS 1.2 or 1.3.
 *
 * Errors are `NetworkError`. The code is `tlsErrorCode` if TLS itself has failed, and the message then names the cause.
 */
import type { Connection } from "./env.js"

export const tlsErrorCode = "ETLS"

export type TlsVersion = "TLSv1.2" | "TLSv1.3"

/** The suites with forward secrecy and AEAD, in the order of preference. */
export const cipherSuites: readonly { java: string; openssl: string; version: TlsVersion }[] = [
  { java: "TLS_AES_128_GCM_SHA256", openssl: "TLS_AES_128_GCM_SHA256", version: "TLSv1.3" },
  { java: "TLS_AES_256_GCM_SHA384", openssl: "TLS_AES_256_GCM_SHA384", version: "TLSv1.3" },
  { java: "TLS_CHACHA20_POLY1305_SHA256", openssl: "TLS_CHACHA20_POLY1305_SHA256", version: "TLSv1.3" },
  { java: "TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256", openssl: "ECDHE-ECDSA-AES128-GCM-SHA256", version: "TLSv1.2" },
  { java: "TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256", openssl: "ECDHE-RSA-AES128-GCM-SHA256", version: "TLSv1.2" },
  { java: "TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384", openssl: "ECDHE-ECDSA-AES256-GCM-SHA384", version: "TLSv1.2" },
  { java: "TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384", openssl: "ECDHE-RSA-AES256-GCM-SHA384", version: "TLSv1.2" },
  {
    java: "TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256",
    openssl: "ECDHE-ECDSA-CHACHA20-POLY1305",
    version: "TLSv1.2",
  },
  { java: "TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256", openssl: "ECDHE-RSA-CHACHA20-POLY1305", version: "TLSv1.2" },
]

type Pem = string | Uint8Array

/** Keys and certificates of one side. The names are those of Node's `tls.createSecureContext`. */
export interface TlsMaterial {
  /** Trusted certificates. Absent: a client trusts the public authorities of Node.js, and a server trusts none. */
  readonly ca?: Pem | readonly Pem[] | undefined
  /** The own certificate, followed by its chain. */
  readonly cert?: Pem | undefined
  readonly key?: Pem | undefined
  /** Key and certificates as PKCS12. */
  readonly pfx?: Uint8Array | undefined
  /** Of `key` or `pfx`. */
  readonly passphrase?: string | undefined
  readonly minVersion?: TlsVersion | undefined
  readonly maxVersion?: TlsVersion | undefined
  /** OpenSSL's names, separated by colons. Absent: all `cipherSuites`. */
  readonly ciphers?: string | undefined
}

export type ClientAuth = "none" | "requested" | "required"

export interface ServerCheck {
  /** The name or address that the certificate must have. A name is also sent to the server (SNI). */
  readonly host: string
  /** `host`: the chain and the host. `chain`: only the chain. */
  readonly verify: "host" | "chain" | "none"
}

export interface SecureConnection extends Connection {
  /** The verified certificate of the other side in DER format. Undefined: it has sent none. */
  readonly peerCertificate: Buffer | undefined
}

/**
 * Both methods take a connection on which `receive` was not called, and resolve after the handshake. They close the
 * connection if they fail. They have no time limit: `destroy` of the given connection rejects them.
 */
export interface TlsContext {
  /**
   * Calls `turn` when the first message of the client is complete, and computes the response after the returned
   * promise. Only the TCP connections of Node.js do that.
   */
  accept(
    connection: Connection,
    clientAuth: ClientAuth,
    turn?: () => Promise<void> | undefined,
  ): Promise<SecureConnection>
  connect(connection: Connection, check: ServerCheck): Promise<SecureConnection>
}

export interface Tls {
  /**
   * Rejects if the material is damaged, the password is wrong, or the key does not belong to the certificate.
   * `isServer`: also if this runtime cannot serve TLS.
   */
  context(material: TlsMaterial, isServer?: boolean): Promise<TlsContext>
}
