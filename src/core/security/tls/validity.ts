/** Finds the times at which a certificate, and the authorities that have signed it, expire. */
import { X509Certificate } from "node:crypto"
import type { TlsMaterial } from "../../env/tls.js"
import { certificateWarningMs } from "../../base/thresholds.js"

/** Times are milliseconds since 1970. */
export interface Validity {
  readonly endMs: number
  /** From this time on, operators are warned. */
  readonly warnsMs: number
}

const pemCertificate = /-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g
const authoritiesMax = 8

export function validityOf({ validFrom, validTo }: X509Certificate): Validity {
  const endMs = Date.parse(validTo)
  return { endMs, warnsMs: endMs - certificateWarningMs(endMs - Date.parse(validFrom)) }
}

/**
 * The authority above `own` that expires first. Other trusted certificates do not count, and of two certificates of one
 * authority the later one does, because a trust store often keeps old ones.
 */
export function authorityValidity(own: X509Certificate, { cert, ca = [] }: TlsMaterial): Validity | undefined {
  const known = ([cert, ca].flat().join("\n").match(pemCertificate) ?? [])
    .map((pem) => new X509Certificate(pem))
    .sort((a, b) => Date.parse(b.validTo) - Date.parse(a.validTo))
  const path: Validity[] = []
  for (let signed = own; signed.issuer !== signed.subject && path.length < authoritiesMax;) {
    const issuer = known.find((each) => signed.checkIssued(each))
    if (issuer === undefined) break
    path.push(validityOf(issuer))
    signed = issuer
  }
  return path.sort((a, b) => a.endMs - b.endMs)[0]
}
