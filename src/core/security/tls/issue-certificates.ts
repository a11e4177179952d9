/** Creates a certificate authority (CA) and issues certificates with it (RFC 5280). All keys are ECDSA P-256. */
import { createHash, createPublicKey, generateKeyPairSync, type KeyObject, sign, X509Certificate } from "node:crypto"
import { SecuritySettingError } from "../settings.js"
import { Der, encode, encodeOid, sequence, tags } from "./der.js"
import { subjectOf } from "./distinguished-name.js"

/** Both in PEM format. */
export interface KeyAndCertificate {
  readonly cert: string
  readonly key: string
}

export interface CertificateRequest {
  /** The subject is `CN=name`. */
  readonly name: string
  readonly nowMs: number
  readonly days: number
}

export const dayMs = 86_400_000
/** A certificate is valid this long before it is issued, because the clocks of machines differ. */
const clockToleranceMs = 3_600_000

/** The days include the tolerance, because clients limit the whole validity. */
export const expiryMs = (nowMs: number, days: number): number => nowMs - clockToleranceMs + days * dayMs

const oids = {
  commonName: "2.5.4.3",
  ecdsaWithSha256: "1.2.840.10045.4.3.2",
  subjectKeyIdentifier: "2.5.29.14",
  keyUsage: "2.5.29.15",
  subjectAltName: "2.5.29.17",
  basicConstraints: "2.5.29.19",
  authorityKeyIdentifier: "2.5.29.35",
  extendedKeyUsage: "2.5.29.37",
  serverAuth: "1.3.6.1.5.5.7.3.1",
  clientAuth: "1.3.6.1.5.5.7.3.2",
} as const

const yes = encode(tags.boolean, Buffer.of(0xff))
const signsCertificates = encode(tags.bitString, Buffer.of(1, 0x06))
const signsHandshakes = encode(tags.bitString, Buffer.of(7, 0x80))
const dnsNameTag = tags.implicit + 2
const addressTag = tags.implicit + 7

export async function createAuthority(request: CertificateRequest): Promise<KeyAndCertificate> {
  return create(request, undefined, [
    extension("basicConstraints", sequence(yes), "critical"),
    extension("keyUsage", signsCertificates, "critical"),
  ])
}

/**
 * `authority` is a result of `createAuthority`. A certificate without hosts is only for a client, because its name
 * would otherwise count as a host name.
 */
export async function issueCertificate(
  authority: KeyAndCertificate,
  request: CertificateRequest & { readonly hosts: readonly string[] },
): Promise<KeyAndCertificate> {
  const isServer = request.hosts.length > 0
  const usages = isServer ? [oids.serverAuth, oids.clientAuth] : [oids.clientAuth]
  return create(request, authority, [
    extension("basicConstraints", sequence(), "critical"),
    extension("keyUsage", signsHandshakes, "critical"),
    extension("extendedKeyUsage", sequence(...usages.map(encodeOid))),
    extension(
      "authorityKeyIdentifier",
      sequence(encode(tags.implicit, keyId(publicBytes(createPublicKey(authority.cert))))),
    ),
    ...(isServer ? [extension("subjectAltName", sequence(...request.hosts.map(alternativeName)))] : []),
  ])
}

function create(
  { name, nowMs, days }: CertificateRequest,
  authority: KeyAndCertificate | undefined,
  extensions: readonly Buffer[],
): KeyAndCertificate {
  const { publicKey, privateKey } = generateKeyPairSync("ec", {
    namedCurve: "P-256",
    publicKeyEncoding: { type: "spki", format: "der" },
    privateKeyEncoding: { type: "pkcs8", format: "pem" },
  })
  const id = keyId(publicKey)
  const algorithm = sequence(encodeOid(oids.ecdsaWithSha256))
  const subject = sequence(
    encode(tags.set, sequence(encodeOid(oids.commonName), encode(tags.utf8String, Buffer.from(name)))),
  )
  const version3 = encode(tags.explicit, encode(tags.integer, Buffer.of(2)))
  // The key is new, so its id is a unique and random number.
  const serialNumber = encode(tags.integer, Buffer.of(1), id.subarray(0, 16))
  const body = sequence(
    version3,
    serialNumber,
    algorithm,
    authority === undefined ? subject : subjectOf(new X509Certificate(authority.cert).raw).bytes,
    sequence(time(nowMs - clockToleranceMs), time(expiryMs(nowMs, days))),
    subject,
    publicKey,
    encode(tags.explicit + 3, sequence(...extensions, extension("subjectKeyIdentifier", encode(tags.octetString, id)))),
  )
  const signature = encode(tags.bitString, Buffer.of(0), sign("sha256", body, authority?.key ?? privateKey))
  return { cert: new X509Certificate(sequence(body, algorithm, signature)).toString(), key: privateKey }
}

const extension = (name: keyof typeof oids, value: Buffer, critical?: "critical"): Buffer =>
  sequence(encodeOid(oids[name]), ...(critical ? [yes] : []), encode(tags.octetString, value))

const publicBytes = (key: KeyObject): Buffer => key.export({ type: "spki", format: "der" })

const keyId = (publicKey: Buffer): Buffer =>
  createHash("sha1").update(new Der(publicKey).at(1).content.subarray(1)).digest()

function time(ms: number): Buffer {
  const text = new Date(ms).toISOString().replace(/[-:T]|\.\d+/g, "")
  return text < "2050"
    ? encode(tags.utcTime, Buffer.from(text.slice(2)))
    : encode(tags.generalizedTime, Buffer.from(text))
}

function alternativeName(host: string): Buffer {
  if (/^[\da-f:.]+$/i.test(host) && URL.canParse(`http://[${host}]`)) {
    const [left = "", right = ""] = new URL(`http://[${host}]`).hostname
      .slice(1, -1)
      .split("::")
      .map((half) => half.replace(/(\w+):?/g, (_, group: string) => group.padStart(4, "0")))
    return encode(addressTag, Buffer.from(left.padEnd(32 - right.length, "0") + right, "hex"))
  }
  const isHost = /^(\*\.)?\w[\w-]*(\.[\w-]+)*$/.test(host) && URL.canParse(`http://${host}`)
  if (!isHost || new URL(`http://${host}`).hostname !== host.toLowerCase())
    throw new SecuritySettingError(`${JSON.stringify(host)} is not a host name or an IP address`)
  return /^[\d.]+$/.test(host)
    ? encode(addressTag, Buffer.from(host.split(".").map(Number)))
    : encode(dnsNameTag, Buffer.from(host))
}
