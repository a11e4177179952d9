/**
 * Reads the keys and certificates of a PKCS12 file (RFC 7292).
 *
 * Node.js cannot read trust stores, which have no key. And it would trust the authorities in a key store, which Kafka
 * does not.
 */
import { createDecipheriv, createHash, createHmac, pbkdf2Sync } from "node:crypto"
import { Der, tags } from "./der.js"

export class Pkcs12Error extends Error {
  override name = "Pkcs12Error"
  constructor(readonly problem: "password" | "algorithm") {
    super(problem)
  }
}

/** In DER format. The keys are PKCS8, and usually still encrypted. */
export interface Pkcs12Content {
  readonly certificates: Buffer[]
  readonly keys: Buffer[]
}

/** Limits the time for a damaged file. Tools use 2048 to 600,000. */
const iterationsMax = 1_000_000

const oids = {
  data: "1.2.840.113549.1.7.1",
  pbes2: "1.2.840.113549.1.5.13",
  pbkdf2: "1.2.840.113549.1.5.12",
  sha1And3Des: "1.2.840.113549.1.12.1.3",
  keyBag: "1.2.840.113549.1.12.10.1.1",
  encryptedKeyBag: "1.2.840.113549.1.12.10.1.2",
  certificateBag: "1.2.840.113549.1.12.10.1.3",
} as const

const hashes = [
  { name: "sha1", blockBytes: 64, bytes: 20, oids: ["1.3.14.3.2.26", "1.2.840.113549.2.7"] },
  { name: "sha256", blockBytes: 64, bytes: 32, oids: ["2.16.840.1.101.3.4.2.1", "1.2.840.113549.2.9"] },
  { name: "sha384", blockBytes: 128, bytes: 48, oids: ["2.16.840.1.101.3.4.2.2", "1.2.840.113549.2.10"] },
  { name: "sha512", blockBytes: 128, bytes: 64, oids: ["2.16.840.1.101.3.4.2.3", "1.2.840.113549.2.11"] },
] as const
type Hash = (typeof hashes)[number]
const [sha1] = hashes

const ciphers = [
  { name: "aes-128-cbc", keyBytes: 16, oids: ["2.16.840.1.101.3.4.1.2"] },
  { name: "aes-192-cbc", keyBytes: 24, oids: ["2.16.840.1.101.3.4.1.22"] },
  { name: "aes-256-cbc", keyBytes: 32, oids: ["2.16.840.1.101.3.4.1.42"] },
  { name: "des-ede3-cbc", keyBytes: 24, oids: ["1.2.840.113549.3.7"] },
] as const

const purposes = { key: 1, iv: 2, mac: 3 } as const

/** As in Java, the checksum is only verified with a password. Errors: `Pkcs12Error`, `DerError`. */
export function readPkcs12(bytes: Buffer, password: string | undefined): Pkcs12Content {
  // A value without a length is BER, which some libraries write.
  if (bytes[1] === 0x80) throw new Pkcs12Error("algorithm")
  const file = new Der(bytes)
  const body = file.at(1, 1, 0)
  const mac = file.children[2]
  if (mac !== undefined && password !== undefined) verifyMac(mac, body.content, password)
  const bags = body.at(0).children.flatMap((part) => {
    const value = part.at(1, 0)
    if (part.at(0).oid === oids.data) return value.at(0).children
    return decryptBags(value.at(1, 1), value.at(1, 2).content, password ?? "")
  })
  const values = (...types: string[]): Der[] =>
    bags.filter((bag) => types.includes(bag.at(0).oid)).map((bag) => bag.at(1, 0))
  return {
    certificates: values(oids.certificateBag).map((value) => value.at(1, 0).content),
    keys: values(oids.keyBag, oids.encryptedKeyBag).map((value) => value.bytes),
  }
}

function find<T extends { readonly oids: readonly string[] }>(table: readonly T[], algorithm: Der): T {
  const found = table.find((entry) => entry.oids.includes(algorithm.at(0).oid))
  if (found === undefined) throw new Pkcs12Error("algorithm")
  return found
}

function iterationsOf(value: Der | undefined): number {
  const iterations = value?.number ?? 1
  if (iterations < 1 || iterations > iterationsMax) throw new Pkcs12Error("algorithm")
  return iterations
}

function verifyMac(mac: Der, body: Buffer, password: string): void {
  const hash = find(hashes, mac.at(0, 0))
  const key = derive(
    { hash, password, salt: mac.at(1).content, iterations: iterationsOf(mac.children[2]) },
    "mac",
    hash.bytes,
  )
  if (!createHmac(hash.name, key).update(body).digest().equals(mac.at(0, 1).content)) throw new Pkcs12Error("password")
}

function decryptBags(algorithm: Der, bytes: Buffer, password: string): Der[] {
  const decipher = createDecipheriv(...cipherOf(algorithm.at(0).oid, algorithm.at(1), password))
  try {
    return new Der(Buffer.concat([decipher.update(bytes), decipher.final()])).children
  } catch {
    throw new Pkcs12Error("password")
  }
}

function cipherOf(oid: string, parameters: Der, password: string): [name: string, key: Buffer, iv: Buffer] {
  if (oid === oids.sha1And3Des) {
    const source = { hash: sha1, password, salt: parameters.at(0).content, iterations: iterationsOf(parameters.at(1)) }
    return ["des-ede3-cbc", derive(source, "key", 24), derive(source, "iv", 8)]
  }
  if (oid !== oids.pbes2 || parameters.at(0, 0).oid !== oids.pbkdf2) throw new Pkcs12Error("algorithm")
  const derivation = parameters.at(0, 1)
  const hmac = derivation.children.find(({ tag }) => tag === tags.sequence)
  const hash = hmac === undefined ? sha1 : find(hashes, hmac)
  const cipher = find(ciphers, parameters.at(1))
  const key = pbkdf2Sync(password, derivation.at(0).content, iterationsOf(derivation.at(1)), cipher.keyBytes, hash.name)
  return [cipher.name, key, parameters.at(1, 1).content]
}

/** Derives bytes from a password as in appendix B.2 of the RFC. */
function derive(
  { hash, password, salt, iterations }: { hash: Hash; password: string; salt: Buffer; iterations: number },
  purpose: keyof typeof purposes,
  length: number,
): Buffer {
  const { blockBytes } = hash
  const inBlocks = (bytes: Buffer): Buffer => Buffer.alloc(Math.ceil(bytes.length / blockBytes) * blockBytes, bytes)
  const input = Buffer.concat([inBlocks(salt), inBlocks(Buffer.from(`${password}\0`, "utf16le").swap16())])
  const pieces: Buffer[] = []
  while (pieces.length * hash.bytes < length) {
    let piece: Buffer = Buffer.concat([Buffer.alloc(blockBytes, purposes[purpose]), input])
    for (let round = 0; round < iterations; round++) piece = createHash(hash.name).update(piece).digest()
    pieces.push(piece)
    for (let start = 0; start < input.length; start += blockBytes) {
      let carry = 1
      for (let at = blockBytes - 1; at >= 0; at--) {
        carry += input[start + at]! + piece[at % piece.length]!
        input[start + at] = carry & 0xff
        carry >>= 8
      }
    }
  }
  return Buffer.concat(pieces, length)
}
