/**
 * Builds the TLS alert that tells the other side why its certificate is refused.
 *
 * Node.js verifies certificates after OpenSSL has finished the handshake, and cannot send an alert. The other side
 * would only see a closed connection, and Kafka's clients would try again without an error. At the time of the
 * verification, the last messages of the handshake are not sent yet. The alert is sent instead of them, so it is the
 * first and only record with its key (RFC 8446, sections 5.2 and 7.3).
 */
import { type CipherGCMTypes, createCipheriv, createHmac } from "node:crypto"
import type { TLSSocket } from "node:tls"

export const alerts = {
  badCertificate: 42,
  unsupportedCertificate: 43,
  certificateExpired: 45,
  certificateUnknown: 46,
  unknownCa: 48,
  internalError: 80,
  certificateRequired: 116,
} as const

export type Side = "client" | "server"

const alertRecord = 21
const encryptedRecord = 23
const fatal = 2
const tagBytes = 16
const nonceBytes = 12

const suites: Readonly<Record<string, { cipher: string; keyBytes: number; hash: string }>> = {
  TLS_AES_128_GCM_SHA256: { cipher: "aes-128-gcm", keyBytes: 16, hash: "sha256" },
  TLS_AES_256_GCM_SHA384: { cipher: "aes-256-gcm", keyBytes: 32, hash: "sha384" },
  TLS_CHACHA20_POLY1305_SHA256: { cipher: "chacha20-poly1305", keyBytes: 32, hash: "sha256" },
}

/** The secret with which the other side decrypts the next record of this side. */
const secretNames = { client: "CLIENT_HANDSHAKE_TRAFFIC_SECRET", server: "SERVER_TRAFFIC_SECRET_0" } as const

export const plainAlert = (alert: number): Buffer => Buffer.of(alertRecord, 3, 3, 0, 2, fatal, alert)

/**
 * Call this before the handshake, and the returned function in the event that ends the handshake. It returns undefined
 * for a client with TLS 1.2, which has already sent all its messages.
 */
export function prepareAlert(socket: TLSSocket, side: Side): (alert: number) => Buffer | undefined {
  let secret: Buffer | undefined
  socket.on("keylog", function keep(line: Buffer) {
    const [name, , value = ""] = line.toString("latin1").trim().split(" ")
    if (name !== secretNames[side]) return
    secret = Buffer.from(value, "hex")
    socket.off("keylog", keep)
  })
  return (alert) => {
    if (secret !== undefined) return encryptedAlert(socket.getCipher().standardName, secret, alert)
    return side === "server" ? plainAlert(alert) : undefined
  }
}

function encryptedAlert(suiteName: string, secret: Buffer, alert: number): Buffer | undefined {
  const suite = suites[suiteName]
  if (suite === undefined) return undefined
  const expand = (label: string, length: number): Buffer =>
    createHmac(suite.hash, secret)
      .update(Buffer.of(0, length, label.length, ...Buffer.from(label), 0, 1))
      .digest()
      .subarray(0, length)
  const content = Buffer.of(fatal, alert, alertRecord)
  const header = Buffer.of(encryptedRecord, 3, 3, 0, content.length + tagBytes)
  const key = expand("tls13 key", suite.keyBytes)
  const cipher = createCipheriv(suite.cipher as CipherGCMTypes, key, expand("tls13 iv", nonceBytes)).setAAD(header)
  return Buffer.concat([header, cipher.update(content), cipher.final(), cipher.getAuthTag()])
}
