/** Decides about delegation tokens: creation, renewal and expiry. Source: Kafka's DelegationTokenControlManager. */
import type { MetadataImage } from "../../metadata/image.js"
import type { MetadataRecord } from "../../metadata/records.js"
import { type DelegationToken, isExpired, type TokenSecrets } from "../../metadata/token-secrets.js"
import { Errors } from "../../../core/protocol/errors.js"
import { isTooLong, tooLongMessage } from "./name-length.js"
import { failure, type Outcome } from "./outcome.js"

export interface TokenRules {
  readonly secrets: TokenSecrets
  /** `delegation.token.max.lifetime.ms` */
  readonly lifetimeMsMax: number
  /** `delegation.token.expiry.time.ms` */
  readonly renewalMsMax: number
}

/** Every authenticated client may create tokens, so their number and their size have limits. */
export const tokensMax = 100_000
export const tokensPerOwnerMax = 2000
export const renewersMax = 32
export const renewerCharactersMax = 4096
const removalsPerPass = 1000

export interface TokenChange {
  readonly token: DelegationToken
  readonly record: MetadataRecord
}

const stored = (token: DelegationToken): Outcome<TokenChange> => ({
  ok: { token, record: { type: "DelegationTokenRecord", value: token } },
})
const removal = ({ tokenId }: DelegationToken): MetadataRecord => ({
  type: "RemoveDelegationTokenRecord",
  value: { tokenId },
})
const limited = (askedMs: number, maxMs: number): number => (askedMs > 0 ? Math.min(askedMs, maxMs) : maxMs)

export function createToken(
  image: MetadataImage,
  rules: TokenRules,
  names: Pick<DelegationToken, "tokenId" | "owner" | "requester" | "renewers">,
  lifetimeMs: number,
  nowMs: number,
): Outcome<TokenChange> {
  if ([names.owner, names.requester].some(isTooLong)) return failure(Errors.INVALID_REQUEST, tooLongMessage)
  if (
    image.tokens.size >= tokensMax ||
    rules.secrets.countOf(image, names.owner) >= tokensPerOwnerMax ||
    names.renewers.length > renewersMax ||
    names.renewers.join().length > renewerCharactersMax
  )
    return failure(Errors.POLICY_VIOLATION)
  const maxTimestamp = Math.min(Number.MAX_SAFE_INTEGER, nowMs + limited(lifetimeMs, rules.lifetimeMsMax))
  const expirationTimestamp = Math.min(maxTimestamp, nowMs + rules.renewalMsMax)
  return stored({ ...names, issueTimestamp: nowMs, maxTimestamp, expirationTimestamp })
}

export interface TokenRequest {
  readonly hmac: Buffer
  readonly principal: string
  readonly periodMs: number
  readonly nowMs: number
}

export function renewToken(image: MetadataImage, rules: TokenRules, request: TokenRequest): Outcome<TokenChange> {
  const token = rules.secrets.find(image, request.hmac)
  if (token !== undefined && isExpired(token, request.nowMs)) return failure(Errors.DELEGATION_TOKEN_EXPIRED)
  return expireToken(image, rules, { ...request, periodMs: limited(request.periodMs, rules.renewalMsMax) })
}

/** A negative period removes the token. */
export function expireToken(
  image: MetadataImage,
  rules: TokenRules,
  { hmac, principal, periodMs, nowMs }: TokenRequest,
): Outcome<TokenChange> {
  const token = rules.secrets.find(image, hmac)
  if (token === undefined) return failure(Errors.DELEGATION_TOKEN_NOT_FOUND)
  if (token.owner !== principal && !token.renewers.includes(principal))
    return failure(Errors.DELEGATION_TOKEN_OWNER_MISMATCH)
  if (periodMs < 0) return { ok: { token: { ...token, expirationTimestamp: nowMs }, record: removal(token) } }
  if (isExpired(token, nowMs)) return failure(Errors.DELEGATION_TOKEN_EXPIRED)
  return stored({ ...token, expirationTimestamp: Math.min(token.maxTimestamp, nowMs + periodMs) })
}

export function removeExpiredTokens(
  image: MetadataImage,
  nowMs: number,
): { records: MetadataRecord[]; isMore: boolean } {
  const records: MetadataRecord[] = []
  for (const token of image.tokens.values())
    if (isExpired(token, nowMs) && records.push(removal(token)) === removalsPerPass) break
  return { records, isMore: records.length === removalsPerPass }
}
