/** Translates the errors of OpenSSL into messages that name the cause. */
import type { X509Certificate } from "node:crypto"
import { NetworkError } from "../env.js"
import { tlsErrorCode } from "../tls.js"
import { alerts, type Side } from "./tls-alerts.js"

export interface Refusal {
  readonly alert: number
  readonly message: string
}

/** Largest length of a name from the certificate of the other side in a message. */
const nameLengthMax = 300

const shown = (name: string | undefined): string =>
  (name ?? "").replaceAll("\n", ", ").replace(/\p{C}/gu, "?").slice(0, nameLengthMax)

const otherSide = (side: Side): Side => (side === "client" ? "server" : "client")

const notTls = /wrong version number|packet length too long|https? (proxy )?request|unknown protocol/

export const isNotTls = (error: Error): boolean => notTls.test(error.message)

const causes: readonly (readonly [RegExp, (own: Side, peer: Side) => string])[] = [
  [notTls, (own, peer) => `the ${peer} does not use TLS, but this ${own} does; check security.protocol and the port`],
  [/did not return a certificate/, () => "the client has sent no certificate, but ssl.client.auth is required"],
  [/alert certificate required/, () => "the server requires a client certificate"],
  [
    /alert certificate expired/,
    (own, peer) => `the ${peer} reports that the certificate of this ${own} has expired or is not valid yet`,
  ],
  [
    /alert unknown ca/,
    (own, peer) => `the ${peer} does not trust the authority (CA) of the certificate of this ${own}`,
  ],
  [
    /alert unsupported certificate/,
    (own, peer) => `the ${peer} reports that the certificate of this ${own} is not meant for a ${own}`,
  ],
  [
    /alert (bad certificate|certificate unknown)/,
    (own) =>
      own === "server"
        ? "the client has refused the certificate of this server: it is for another host name, not trusted or expired"
        : "the server has refused the client certificate: it is missing, not trusted or expired",
  ],
  [/alert protocol version|unsupported protocol|version too low/, () => "client and server have no common TLS version"],
  [/no shared cipher/, () => "client and server have no common cipher suite"],
  [
    /alert handshake failure/,
    (_, peer) => `the ${peer} has refused the TLS handshake: no common cipher suite, or a missing client certificate`,
  ],
]

/** OpenSSL's messages have the form `thread:error:code:library:function:reason:file:line`. */
const reasonOf = (error: Error): string | undefined => /error:[0-9A-F]+:[^:]*:[^:]*:([^:\n]+)/.exec(error.message)?.[1]

/** Undefined: it is an error of the network. */
export function tlsError(error: Error, own: Side): NetworkError | undefined {
  const reason = reasonOf(error)
  if (reason === undefined) return undefined
  const cause = causes.find(([pattern]) => pattern.test(reason))?.[1]
  return new NetworkError(tlsErrorCode, cause?.(own, otherSide(own)) ?? `TLS has failed: ${reason}`)
}

/** The code is not `tlsErrorCode`, because a server that stops does the same, and the client must then try again. */
export const closedInHandshake = (own: Side): NetworkError =>
  new NetworkError(
    "ECONNRESET",
    own === "client"
      ? "the connection was closed during the TLS handshake; perhaps the server does not use TLS on this port"
      : "the connection was closed during the TLS handshake; perhaps the client does not accept the certificate",
  )

/** `code` is Node's name of the result of OpenSSL's verification. */
export function chainRefusal(code: string, certificate: X509Certificate, own: Side): Refusal {
  const peer = otherSide(own)
  const refusal = (alert: number, cause: string): Refusal => ({
    alert,
    message: `the certificate of the ${peer} (${shown(certificate.subject)}) ${cause}`,
  })
  if (code === "CERT_HAS_EXPIRED")
    return Date.parse(certificate.validTo) <= Date.now()
      ? refusal(alerts.certificateExpired, `has expired on ${certificate.validTo}`)
      : refusal(alerts.certificateExpired, "is from an authority (CA) whose certificate has expired")
  if (code === "CERT_NOT_YET_VALID") return refusal(alerts.certificateExpired, "is not valid yet; check the clocks")
  if (code === "INVALID_PURPOSE")
    return refusal(alerts.unsupportedCertificate, `is not meant for a ${peer}; it needs the key usage ${peer}Auth`)
  if (/ISSUER|SELF_SIGNED|SIGNATURE|UNTRUSTED/.test(code))
    return refusal(alerts.unknownCa, `is from an authority (CA) that is not trusted: ${shown(certificate.issuer)}`)
  return refusal(alerts.certificateUnknown, `is not valid: ${code}`)
}

export const hostRefusal = (host: string, { subjectAltName, subject }: X509Certificate): Refusal => ({
  alert: alerts.badCertificate,
  message: `the certificate of the server is not for the host name ${host}, but for ${shown(subjectAltName ?? subject)}`,
})

export const otherKeyMessage = "the private key does not belong to the certificate"

export function materialError(error: Error): NetworkError {
  const reason = reasonOf(error) ?? error.message
  if (/bad decrypt|mac verify failure|bad password read|interrupted or cancelled/.test(reason))
    return new NetworkError(tlsErrorCode, "the password of the private key is wrong or missing")
  if (/key values mismatch/.test(reason)) return new NetworkError(tlsErrorCode, otherKeyMessage)
  return new NetworkError(tlsErrorCode, `cannot use the key or the certificates: ${reason}`)
}
