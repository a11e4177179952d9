/**
 * Computes the secrets of delegation tokens, and finds a token by its secret.
 *
 * A secret is not stored: it is the HMAC of the token's id under `delegation.token.secret.key`. Source: Kafka's
 * DelegationTokenManager.
 */
import { createHmac } from "node:crypto"
import { emptyImage, type MetadataImage } from "./image.js"
import type { ValueOf } from "./records.js"

export type DelegationToken = ValueOf<"DelegationTokenRecord">

export const isExpired = (token: DelegationToken, nowMs: number): boolean =>
  Math.min(token.expirationTimestamp, token.maxTimestamp) < nowMs

export class TokenSecrets {
  readonly #key: string
  /** The ids of `#indexed` by their secrets in base64. */
  readonly #ids = new Map<string, string>()
  #indexed = emptyImage.tokens

  constructor(key: string) {
    this.#key = key
  }

  of(tokenId: string): Buffer {
    return createHmac("sha512", this.#key).update(tokenId).digest()
  }

  find({ tokens }: MetadataImage, secret: Buffer): DelegationToken | undefined {
    for (const id of tokens.changedKeys(this.#indexed)) {
      if (tokens.has(id)) this.#ids.set(this.of(id).toString("base64"), id)
      else this.#ids.delete(this.of(id).toString("base64"))
    }
    this.#indexed = tokens
    const id = this.#ids.get(secret.toString("base64"))
    return id === undefined ? undefined : tokens.get(id)
  }
}
