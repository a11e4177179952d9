/**
 * Computes the secrets of delegation tokens, and indexes the tokens by secret and by owner.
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
  readonly #counts = new Map<string, number>()
  #indexed = emptyImage.tokens

  constructor(key: string) {
    this.#key = key
  }

  of(tokenId: string): Buffer {
    return createHmac("sha512", this.#key).update(tokenId).digest()
  }

  find({ tokens }: MetadataImage, secret: Buffer): DelegationToken | undefined {
    this.#index(tokens)
    const id = this.#ids.get(secret.toString("base64"))
    return id === undefined ? undefined : tokens.get(id)
  }

  countOf({ tokens }: MetadataImage, owner: string): number {
    this.#index(tokens)
    return this.#counts.get(owner) ?? 0
  }

  #index(tokens: MetadataImage["tokens"]): void {
    for (const id of tokens.changedKeys(this.#indexed)) {
      if (tokens.has(id)) this.#ids.set(this.of(id).toString("base64"), id)
      else this.#ids.delete(this.of(id).toString("base64"))
      const { owner } = tokens.get(id) ?? this.#indexed.get(id)!
      const count = (this.#counts.get(owner) ?? 0) + Number(tokens.has(id)) - Number(this.#indexed.has(id))
      if (count > 0) this.#counts.set(owner, count)
      else this.#counts.delete(owner)
    }
    this.#indexed = tokens
  }
}
