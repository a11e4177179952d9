/**
 * Reads the keys and certificates of a key store or trust store.
 *
 * The content decides the format, not `ssl.keystore.type`: its default is JKS, but keytool writes PKCS12, also into
 * files named `*.jks`.
 */
import { createPrivateKey, type KeyObject, type PrivateKeyInput, X509Certificate } from "node:crypto"
import { shellWord } from "../../base/shell-word.js"
import { decodeText, NotUtf8Error } from "../../base/text-encoding.js"
import { SecuritySettingError } from "../settings.js"
import { type BinaryStore, StoreProblem } from "./binary-store.js"
import { Der, tags } from "./der.js"
import { isJks, readJks } from "./jks.js"

/** The content of a file, or the value of a setting. */
export interface StoreSource {
  readonly setting: string
  readonly path?: string
  readonly bytes: Buffer
}

export interface StoreContent {
  readonly certificates: readonly X509Certificate[]
  /** Those that count in a trust store. Default: all. */
  readonly trusted?: readonly X509Certificate[] | undefined
  /** They can be encrypted. */
  readonly keys: readonly PrivateKeyInput[]
}

export const storeError = ({ setting, path }: Omit<StoreSource, "bytes">, problem: string): SecuritySettingError =>
  new SecuritySettingError(`${setting}${path === undefined ? "" : `=${path}`}: ${problem}`)

export async function readStore(source: StoreSource, password: string | undefined): Promise<StoreContent> {
  const { bytes, setting } = source
  const isAsn1 = bytes[0] === tags.sequence && (bytes[1]! >= 0x80 || bytes[2] === tags.integer)
  const pkcs12 = isAsn1 ? await import("./pkcs12.js") : undefined
  try {
    if (isJks(bytes)) return contentOf(readJks(bytes, password))
    if (pkcs12 === undefined) return readPem(decodeText(bytes))
    const isCertificate = bytes[1] !== 0x80 && new Der(bytes).at(0).tag === tags.sequence
    return contentOf(isCertificate ? { certificates: [bytes], keys: [] } : pkcs12.readPkcs12(bytes, password))
  } catch (error) {
    if (error instanceof NotUtf8Error)
      throw storeError(source, "the content is damaged, or not PEM, PKCS12 or JKS; if it is PEM, save it as UTF-8")
    if (!(error instanceof StoreProblem))
      throw storeError(source, "the content is incomplete, damaged, or not PEM, PKCS12 or JKS")
    if (error.problem === "algorithm")
      throw storeError(source, `the file has a rare algorithm, such as RC4, or a secret key. ${conversion(source)}`)
    throw storeError(
      source,
      `${setting.replace(/\w+$/, "password")} is ${password === undefined ? "missing" : "wrong"}`,
    )
  }
}

function conversion({ path = "" }: StoreSource): string {
  const target = `${path.replace(/\.jks$/i, "")}.p12`
  const command = `keytool -importkeystore -srckeystore ${shellWord(path)} -destkeystore ${shellWord(target)} -deststoretype PKCS12`
  return `Convert it and use the new file: ${command}`
}

/** Errors: `StoreProblem` for an unknown algorithm; any error for a wrong password or a damaged key. */
export async function openKey(input: PrivateKeyInput, passphrase: string): Promise<KeyObject> {
  try {
    return createPrivateKey({ ...input, passphrase })
  } catch (error) {
    // Node.js has neither the old algorithms nor those of Java.
    const { key } = input
    if (typeof key === "string" && !key.includes("ENCRYPTED PRIVATE KEY")) throw error
    const der = new Der(typeof key === "string" ? Buffer.from(key.replace(/-----.*/g, ""), "base64") : (key as Buffer))
    const { decrypt } = await import("./password-encryption.js")
    return createPrivateKey({ key: decrypt(der.at(0), der.at(1).content, passphrase), format: "der", type: "pkcs8" })
  }
}

function contentOf({ certificates, trusted, keys }: BinaryStore): StoreContent {
  return {
    certificates: certificates.map((der) => new X509Certificate(der)),
    trusted: trusted?.map((der) => new X509Certificate(der)),
    keys: keys.map((key) => ({ key, format: "der", type: "pkcs8" })),
  }
}

/** Line breaks are optional, because a value in a properties file has none. */
function readPem(text: string): StoreContent {
  const certificates: X509Certificate[] = []
  const keys: PrivateKeyInput[] = []
  const [, ...blocks] = text.split("-----BEGIN ")
  for (const block of blocks) {
    const [, label, body = "", rest = ""] = /^([A-Z\d ]+)-----(.*?)-----END \1-----(.*)/s.exec(block) ?? []
    if (label === undefined || /^\s*-{1,5}[BEGIN]*$/.test(rest)) throw new Error("a block has no end")
    // Only encrypted keys in OpenSSL's old format have header lines.
    const lines = body.includes(":") ? body.trim() : body.replace(/\s/g, "").replace(/.{64}(?=.)/g, "$&\n")
    const pem = `-----BEGIN ${label}-----\n${lines}\n-----END ${label}-----\n`
    if (label.endsWith("CERTIFICATE")) certificates.push(new X509Certificate(pem))
    else if (label.endsWith("PRIVATE KEY")) keys.push({ key: pem })
  }
  return { certificates, keys }
}
