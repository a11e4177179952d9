/**
 * Computes the keys and proofs of SCRAM (RFC 5802), for clients and brokers.
 *
 * As in Kafka's clients and librdkafka, a password is used as UTF-8 without SASLprep. Otherwise a password that one of
 * them has set could fail here.
 */
import { createHash, createHmac, pbkdf2Sync, timingSafeEqual } from "node:crypto"

export const scramMechanisms = {
  "SCRAM-SHA-256": { name: "SCRAM-SHA-256", code: 1, hash: "sha256", keyBytes: 32 },
  "SCRAM-SHA-512": { name: "SCRAM-SHA-512", code: 2, hash: "sha512", keyBytes: 64 },
} as const

export type ScramMechanism = (typeof scramMechanisms)[keyof typeof scramMechanisms]

export const scramMechanismOf = (nameOrCode: string | number): ScramMechanism | undefined =>
  Object.values(scramMechanisms).find(({ name, code }) => name === nameOrCode || code === nameOrCode)

/** Kafka's range. The smallest number is also the default. */
export const iterationsMin = 4096
export const iterationsMax = 16_384

/** What a broker stores instead of a password. */
export interface ScramCredential {
  readonly salt: Buffer
  readonly iterations: number
  readonly storedKey: Buffer
  readonly serverKey: Buffer
}

export const hmac = ({ hash }: ScramMechanism, key: Uint8Array, text: string): Buffer =>
  createHmac(hash, key).update(text).digest()

export const digest = ({ hash }: ScramMechanism, bytes: Uint8Array): Buffer => createHash(hash).update(bytes).digest()

export const xor = (a: Buffer, b: Buffer): Buffer => Buffer.from(a.map((byte, index) => byte ^ (b[index] ?? 0)))

/** The time does not depend on the position of the first difference. */
export const isSameKey = (a: Uint8Array, b: Uint8Array): boolean => a.length === b.length && timingSafeEqual(a, b)

/** Takes a few milliseconds. */
export const saltPassword = (
  mechanism: ScramMechanism,
  password: string,
  salt: Uint8Array,
  iterations: number,
): Buffer => pbkdf2Sync(password, salt, iterations, mechanism.keyBytes, mechanism.hash)

export function scramKeys(
  mechanism: ScramMechanism,
  saltedPassword: Uint8Array,
): { clientKey: Buffer; storedKey: Buffer; serverKey: Buffer } {
  const clientKey = hmac(mechanism, saltedPassword, "Client Key")
  return {
    clientKey,
    storedKey: digest(mechanism, clientKey),
    serverKey: hmac(mechanism, saltedPassword, "Server Key"),
  }
}

export function scramCredential(
  mechanism: ScramMechanism,
  password: string,
  salt: Buffer,
  iterations = iterationsMin,
): ScramCredential {
  const { storedKey, serverKey } = scramKeys(mechanism, saltPassword(mechanism, password, salt, iterations))
  return { salt, iterations, storedKey, serverKey }
}

/** Returns a salt that looks like those of Kafka's tools: 130 bits in base 36. `random` has at least 17 bytes. */
export const saltOf = (random: Buffer): Buffer =>
  Buffer.from((BigInt(`0x${random.toString("hex")}`) % 2n ** 130n).toString(36))

export const escapeName = (name: string): string => name.replaceAll("=", "=3D").replaceAll(",", "=2C")

export const unescapeName = (text: string): string => text.replaceAll("=2C", ",").replaceAll("=3D", "=")
