/** Converts `TlsMaterial` to the options of Node's TLS and HTTPS, with the rules that apply to all connections. */
import { constants } from "node:crypto"
import type { SecureContextOptions } from "node:tls"
import { cipherSuites, type TlsMaterial } from "../tls.js"

const bytes = (value: string | Uint8Array): Buffer => Buffer.from(value)

export function secureContextOptions(material: TlsMaterial): SecureContextOptions {
  const { ca, cert, key, pfx, passphrase } = material
  return {
    // As in Java, each given certificate is trusted, also if it is not a root.
    ...(ca !== undefined && { ca: [ca].flat().map(bytes), allowPartialTrustChain: true }),
    ...(cert !== undefined && { cert: bytes(cert) }),
    ...(key !== undefined && { key: bytes(key) }),
    ...(pfx !== undefined && { pfx: bytes(pfx) }),
    ...(passphrase !== undefined && { passphrase }),
    minVersion: material.minVersion === "TLSv1.3" ? "TLSv1.3" : "TLSv1.2",
    maxVersion: material.maxVersion ?? "TLSv1.3",
    ciphers: material.ciphers ?? cipherSuites.map(({ openssl }) => openssl).join(":"),
    honorCipherOrder: true,
    // Without tickets no session is resumed, so the certificates of each connection are verified.
    secureOptions: constants.SSL_OP_NO_TICKET | constants.SSL_OP_NO_RENEGOTIATION,
    sessionIdContext: "ottla",
  }
}
