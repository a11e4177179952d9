/**
 * Reads the keys and certificates of a PKCS12 file (RFC 7292).
 *
 * Node.js cannot read trust stores, which have no key. And it would trust the authorities in a key store, which Kafka
 * does not. Import this module only when it is needed, because it loads `node-forge`.
 */
import { type BinaryStore, StoreProblem } from "./binary-store.js"
import { Der } from "./der.js"
import { forge } from "./forge.js"
import { decrypt, verifyMac } from "./password-encryption.js"

const oids = {
  data: "1.2.840.113549.1.7.1",
  keyBag: "1.2.840.113549.1.12.10.1.1",
  encryptedKeyBag: "1.2.840.113549.1.12.10.1.2",
  certificateBag: "1.2.840.113549.1.12.10.1.3",
} as const

const constructedBit = 0x20

/** Some libraries write BER, in which a value can have no length. */
function parse(bytes: Buffer): Der {
  if (bytes[1] !== 0x80) return new Der(bytes)
  return new Der(Buffer.from(forge.asn1.toDer(forge.asn1.fromDer(bytes.toString("latin1"))).getBytes(), "latin1"))
}

/** In BER, a string can consist of pieces. */
const octetsOf = (value: Der): Buffer =>
  value.tag & constructedBit ? Buffer.concat(value.children.map(octetsOf)) : value.content

/** As in Java, the checksum is only verified with a password. Errors: `StoreProblem`; others if the file is damaged. */
export function readPkcs12(bytes: Buffer, password: string | undefined): BinaryStore {
  const file = parse(bytes)
  const body = octetsOf(file.at(1, 1, 0))
  const mac = file.children[2]
  if (mac !== undefined && password !== undefined) verifyMac(mac, body, password)
  const bags = parse(body).children.flatMap((part) => {
    const value = part.at(1, 0)
    if (part.at(0).oid === oids.data) return parse(octetsOf(value)).children
    const decrypted = decrypt(value.at(1, 1), octetsOf(value.at(1, 2)), password ?? "")
    try {
      return parse(decrypted).children
    } catch {
      throw new StoreProblem("password")
    }
  })
  const values = (...types: string[]): Der[] =>
    bags.filter((bag) => types.includes(bag.at(0).oid)).map((bag) => bag.at(1, 0))
  return {
    certificates: values(oids.certificateBag).map((value) => value.at(1, 0).content),
    keys: values(oids.keyBag, oids.encryptedKeyBag).map((value) => value.bytes),
  }
}
