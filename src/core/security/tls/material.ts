/** Reads Kafka's `ssl.*` settings of a broker or client, and their files. Errors are `SecuritySettingError`. */
import type { KeyObject, X509Certificate } from "node:crypto"
import { isAbsolute } from "node:path"
import type { Disk, DiskError } from "../../env/env.js"
import { cipherSuites, type TlsMaterial, type TlsVersion } from "../../env/tls.js"
import { SecuritySettingError, type Settings } from "../settings.js"
import { StoreProblem } from "./binary-store.js"
import { openKey, readStore, type StoreSource, storeError } from "./store-formats.js"

/** All public authorities together have about 200 KiB. */
const storeBytesMax = 8 << 20

const settingNames = [
  "ssl.keystore.location",
  "ssl.keystore.password",
  "ssl.keystore.key",
  "ssl.keystore.certificate.chain",
  "ssl.key.password",
  "ssl.truststore.location",
  "ssl.truststore.password",
  "ssl.truststore.certificates",
  "ssl.enabled.protocols",
  "ssl.cipher.suites",
] as const
type SettingName = (typeof settingNames)[number]
type Values = Readonly<Partial<Record<SettingName, string>>>

/** Everything that the material depends on. */
export interface TlsSources {
  readonly values: Values
  readonly key: StoreSource | undefined
  readonly chain: StoreSource | undefined
  readonly trusted: StoreSource | undefined
}

const readProblems: Readonly<Record<string, string>> = {
  ENOENT: "the file does not exist",
  EACCES: "this user may not read the file",
  EISDIR: "this is a folder, not a file",
  EFBIG: `the file has more than ${storeBytesMax} bytes`,
}

/** Key and certificates of the result are PEM without a password. */
export const readTlsMaterial = async (disk: Disk, settings: Settings): Promise<TlsMaterial> =>
  materialOf(await readTlsSources(disk, settings))

export async function readTlsSources(disk: Disk, settings: Settings): Promise<TlsSources> {
  const values: Values = Object.fromEntries(settingNames.map((name) => [name, settings(name) || undefined]))
  const inline = (setting: SettingName): StoreSource | undefined =>
    values[setting] === undefined ? undefined : { setting, bytes: Buffer.from(values[setting]) }
  const read = async (setting: SettingName, alternative: SettingName): Promise<StoreSource | undefined> => {
    const path = values[setting]
    if (path === undefined) return inline(alternative)
    if (values[alternative] !== undefined)
      throw new SecuritySettingError(`set either ${setting} or ${alternative}, not both`)
    if (path.includes("-----BEGIN"))
      throw storeError({ setting }, `this must be a path; use ${alternative} for PEM text`)
    const bytes = await disk.readFile(path, storeBytesMax).catch(({ code }: DiskError) => {
      const where = code === "ENOENT" && !isAbsolute(path) ? " (a relative path starts at the working directory)" : ""
      throw storeError({ setting, path }, (readProblems[code] ?? `cannot read the file (${code})`) + where)
    })
    return { setting, path, bytes }
  }
  if ((values["ssl.keystore.key"] === undefined) !== (values["ssl.keystore.certificate.chain"] === undefined))
    throw new SecuritySettingError("set ssl.keystore.key and ssl.keystore.certificate.chain together")
  return {
    values,
    key: await read("ssl.keystore.location", "ssl.keystore.key"),
    chain: inline("ssl.keystore.certificate.chain"),
    trusted: await read("ssl.truststore.location", "ssl.truststore.certificates"),
  }
}

export const materialOf = async ({ values, key, chain, trusted }: TlsSources): Promise<TlsMaterial> => ({
  ...protocolsOf(values),
  ...(key !== undefined && (await keyAndChain(values, key, chain))),
  ...(trusted !== undefined && { ca: await authorities(values, trusted) }),
})

async function authorities(values: Values, source: StoreSource): Promise<string[]> {
  const store = await readStore(source, values["ssl.truststore.password"])
  const certificates = store.trusted ?? store.certificates
  if (certificates.length === 0) throw storeError(source, "there is no certificate in it")
  return certificates.map(String)
}

async function keyAndChain(values: Values, source: StoreSource, chain: StoreSource | undefined): Promise<TlsMaterial> {
  const store = await readStore(source, values["ssl.keystore.password"])
  const { certificates } = chain === undefined ? store : await readStore(chain, undefined)
  const [input] = store.keys
  if (input === undefined) throw storeError(source, "there is no private key in it")
  if (certificates.length === 0) throw storeError(chain ?? source, "there is no certificate in it")
  const passphrase = values["ssl.key.password"] ?? values["ssl.keystore.password"] ?? ""
  let key: KeyObject
  try {
    key = await openKey(input, passphrase)
  } catch (error) {
    if (error instanceof StoreProblem && error.problem === "algorithm")
      throw storeError(source, "the key has a rare algorithm, such as RC4, or ssl.key.password is wrong")
    if (typeof input.key === "string" && !input.key.includes("ENCRYPTED"))
      throw storeError(source, "the private key is damaged")
    throw storeError(source, `ssl.key.password is ${values["ssl.key.password"] === undefined ? "missing" : "wrong"}`)
  }
  const own = certificates.find((certificate) => certificate.checkPrivateKey(key))
  if (own === undefined) throw storeError(source, "the private key does not belong to the certificate")
  return { key: key.export({ type: "pkcs8", format: "pem" }), cert: chainOf(own, certificates).join("") }
}

/** A store has its certificates in any order, and can have others too. */
function chainOf(own: X509Certificate, certificates: readonly X509Certificate[]): string[] {
  const chain = new Set([own])
  for (const member of chain) for (const issuer of certificates) if (member.checkIssued(issuer)) chain.add(issuer)
  return [...new Set([...chain].map(String))]
}

/** Old versions and weak suites in the lists are ignored, so that existing files work. */
function protocolsOf(values: Values): TlsMaterial {
  const list = (setting: SettingName): string[] | undefined => values[setting]?.split(",").map((name) => name.trim())
  const known: readonly TlsVersion[] = ["TLSv1.2", "TLSv1.3"]
  const versions = known.filter((version) => list("ssl.enabled.protocols")?.includes(version) ?? true)
  if (versions.length === 0) throw new SecuritySettingError("ssl.enabled.protocols must contain TLSv1.2 or TLSv1.3")
  const possible = cipherSuites.filter(({ version }) => versions.includes(version))
  const suites =
    list("ssl.cipher.suites")?.flatMap((name) =>
      possible.filter(({ java, openssl }) => name === java || name === openssl),
    ) ?? possible
  if (suites.length === 0)
    throw new SecuritySettingError(
      `ssl.cipher.suites must contain one of ${possible.map(({ java }) => java).join(", ")}`,
    )
  const used = suites.map(({ version }) => version).sort()
  return { minVersion: used[0], maxVersion: used.at(-1), ciphers: suites.map(({ openssl }) => openssl).join(":") }
}
