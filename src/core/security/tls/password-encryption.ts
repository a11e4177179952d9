/**
 * Decrypts the parts of key stores with a password, and verifies the checksum of PKCS12.
 *
 * Import it only when it is needed, because it loads `node-forge` for RC2.
 * Errors: `StoreProblem`, `DerError`.
 */
import { createDecipheriv, createHash, createHmac, pbkdf2Sync } from "node:crypto"
import { StoreProblem } from "./binary-store.js"
import { type Der, tags } from "./der.js"
import { forge } from "./forge.js"

/** Limits the time for a damaged file. Tools use 2048 to 600,000. */
const iterationsMax = 1_000_000
const pbkdf2Oid = "1.2.840.113549.1.5.12"

const hashes = [
  { name: "sha1", blockBytes: 64, bytes: 20, oids: ["1.3.14.3.2.26", "1.2.840.113549.2.7"] },
  { name: "sha224", blockBytes: 64, bytes: 28, oids: ["2.16.840.1.101.3.4.2.4", "1.2.840.113549.2.8"] },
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

type Scheme = (algorithm: Der, bytes: Buffer, password: string) => Buffer

const schemes: readonly { readonly oids: readonly string[]; readonly decrypt: Scheme }[] = [
  { oids: ["1.2.840.113549.1.5.13"], decrypt: pbes2 },
  { oids: ["1.2.840.113549.1.5.3"], decrypt: md5AndDes },
  { oids: ["1.2.840.113549.1.12.1.3"], decrypt: pkcs12Scheme("des-ede3-cbc", 24) },
  { oids: ["1.2.840.113549.1.12.1.5"], decrypt: pkcs12Scheme("rc2", 16) },
  { oids: ["1.2.840.113549.1.12.1.6"], decrypt: pkcs12Scheme("rc2", 5) },
  { oids: ["1.3.6.1.4.1.42.2.17.1.1"], decrypt: jksScheme },
  { oids: ["1.3.6.1.4.1.42.2.19.1"], decrypt: jceksScheme },
]

/** With a wrong password, the result can also be random bytes. */
export const decrypt: Scheme = (algorithm, bytes, password) =>
  find(schemes, algorithm).decrypt(algorithm, bytes, password)

export function verifyMac(mac: Der, body: Buffer, password: string): void {
  const hash = find(hashes, mac.at(0, 0))
  const source = { hash, password, salt: mac.at(1).content, iterations: iterationsOf(mac.children[2]) }
  const expected = createHmac(hash.name, derive(source, "mac", hash.bytes))
    .update(body)
    .digest()
  if (!expected.equals(mac.at(0, 1).content)) throw new StoreProblem("password")
}

function find<T extends { readonly oids: readonly string[] }>(table: readonly T[], algorithm: Der): T {
  const found = table.find((entry) => entry.oids.includes(algorithm.at(0).oid))
  if (found === undefined) throw new StoreProblem("algorithm")
  return found
}

function iterationsOf(value: Der | undefined): number {
  const iterations = value?.number ?? 1
  if (iterations < 1 || iterations > iterationsMax) throw new StoreProblem("algorithm")
  return iterations
}

const toForge = (bytes: Buffer): ReturnType<typeof forge.util.createBuffer> =>
  forge.util.createBuffer(bytes.toString("latin1"))
const digest = (name: string, ...parts: Buffer[]): Buffer => createHash(name).update(Buffer.concat(parts)).digest()

interface KeySource {
  readonly hash: Hash
  readonly password: string
  readonly salt: Buffer
  readonly iterations: number
}

/** RFC 7292, appendix B.2. */
function derive(
  { hash, password, salt, iterations }: KeySource,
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

function decipher(name: string, key: Buffer, iv: Buffer, bytes: Buffer): Buffer {
  if (name === "rc2") {
    const rc2 = forge.rc2.createDecryptionCipher(key.toString("latin1"), key.length * 8)
    rc2.start(toForge(iv))
    rc2.update(toForge(bytes))
    if (!rc2.finish()) throw new StoreProblem("password")
    return Buffer.from(rc2.output.getBytes(), "latin1")
  }
  const cipher = createDecipheriv(name, key, iv)
  try {
    return Buffer.concat([cipher.update(bytes), cipher.final()])
  } catch {
    throw new StoreProblem("password")
  }
}

function pkcs12Scheme(cipher: string, keyBytes: number): Scheme {
  return (algorithm, bytes, password) => {
    const source = {
      hash: sha1,
      password,
      salt: algorithm.at(1, 0).content,
      iterations: iterationsOf(algorithm.at(1, 1)),
    }
    return decipher(cipher, derive(source, "key", keyBytes), derive(source, "iv", 8), bytes)
  }
}

/** RFC 8018, section 6.2. */
function pbes2(algorithm: Der, bytes: Buffer, password: string): Buffer {
  if (algorithm.at(1, 0, 0).oid !== pbkdf2Oid) throw new StoreProblem("algorithm")
  const derivation = algorithm.at(1, 0, 1)
  const hmac = derivation.children.find(({ tag }) => tag === tags.sequence)
  const hash = hmac === undefined ? sha1 : find(hashes, hmac)
  const cipher = find(ciphers, algorithm.at(1, 1))
  const key = pbkdf2Sync(password, derivation.at(0).content, iterationsOf(derivation.at(1)), cipher.keyBytes, hash.name)
  return decipher(cipher.name, key, algorithm.at(1, 1, 1).content, bytes)
}

function repeatedMd5(algorithm: Der, start: Buffer, ...suffix: Buffer[]): Buffer {
  let value = start
  for (let left = iterationsOf(algorithm.at(1, 1)); left > 0; left--) value = digest("md5", value, ...suffix)
  return value
}

/** RFC 8018, section 6.1. Triple DES with three equal keys is DES. */
function md5AndDes(algorithm: Der, bytes: Buffer, password: string): Buffer {
  const derived = repeatedMd5(algorithm, Buffer.concat([Buffer.from(password), algorithm.at(1, 0).content]))
  return decipher("des-ede3-cbc", Buffer.alloc(24, derived.subarray(0, 8)), derived.subarray(8), bytes)
}

/** Java's PBEWithMD5AndTripleDES. */
function jceksScheme(algorithm: Der, bytes: Buffer, password: string): Buffer {
  const salt = algorithm.at(1, 0).content
  const halves = [salt.subarray(0, 4), salt.subarray(4)]
  const derived = Buffer.concat(halves.map((half) => repeatedMd5(algorithm, half, Buffer.from(password))))
  return decipher("des-ede3-cbc", derived.subarray(0, 24), derived.subarray(24), bytes)
}

/** The bytes are a salt, the key combined with a chain of hashes, and a checksum. */
function jksScheme(_: Der, bytes: Buffer, password: string): Buffer {
  const secret = Buffer.from(password, "utf16le").swap16()
  const key = Buffer.from(bytes.subarray(sha1.bytes, -sha1.bytes))
  let mask = bytes.subarray(0, sha1.bytes)
  for (let at = 0; at < key.length; at++) {
    if (at % sha1.bytes === 0) mask = digest("sha1", secret, mask)
    key[at] = key[at]! ^ mask[at % sha1.bytes]!
  }
  if (!digest("sha1", secret, key).equals(bytes.subarray(-sha1.bytes))) throw new StoreProblem("password")
  return key
}
