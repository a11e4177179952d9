/**
 * Reads the keys and certificates of a key store or trust store.
 *
 * The content decides the format, not `ssl.keystore.type`: its default is JKS, but keytool writes PKCS12, also into
 * files named `*.jks`.
 */
import { type PrivateKeyInput, X509Certificate } from "node:crypto"
import { shellWord } from "../../base/shell-word.js"
import { decodeText } from "../../base/text-encoding.js"
import { SecuritySettingError } from "../settings.js"
import { Der, tags } from "./der.js"
import { Pkcs12Error, readPkcs12 } from "./pkcs12.js"

/** The content of a file, or the value of a setting. */
export interface StoreSource {
  readonly setting: string
  readonly path?: string
  readonly bytes: Buffer
}

export interface StoreContent {
  readonly certificates: readonly X509Certificate[]
  /** They can be encrypted. */
  readonly keys: readonly PrivateKeyInput[]
}

/** By the first four bytes. */
const javaFormats: Readonly<Record<string, string>> = { feedfeed: "JKS", cececece: "JCEKS" }

export const storeError = ({ setting, path }: Omit<StoreSource, "bytes">, problem: string): SecuritySettingError =>
  new SecuritySettingError(`${setting}${path === undefined ? "" : `=${path}`}: ${problem}`)

export function readStore(source: StoreSource, password: string | undefined): StoreContent {
  const { bytes, setting } = source
  const javaFormat = javaFormats[bytes.toString("hex", 0, 4)]
  if (javaFormat !== undefined)
    throw storeError(source, `the format ${javaFormat} is not supported. ${conversion(source)}`)
  try {
    const isBinary = bytes[0] === tags.sequence && (bytes[1]! >= 0x80 || bytes[2] === tags.integer)
    return isBinary ? readBinary(bytes, password) : readPem(decodeText(bytes, "latin1"))
  } catch (error) {
    if (!(error instanceof Pkcs12Error))
      throw storeError(source, "the content is incomplete, damaged, or neither PEM nor PKCS12")
    if (error.problem === "algorithm")
      throw storeError(source, `the file uses an old or rare variant of PKCS12, such as RC2. ${conversion(source)}`)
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

function readBinary(bytes: Buffer, password: string | undefined): StoreContent {
  const isCertificate = bytes[1] !== 0x80 && new Der(bytes).at(0).tag === tags.sequence
  const { certificates, keys } = isCertificate ? { certificates: [bytes], keys: [] } : readPkcs12(bytes, password)
  return {
    certificates: certificates.map((der) => new X509Certificate(der)),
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
