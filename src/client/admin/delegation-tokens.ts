/** Admin requests that create, describe, renew and expire delegation tokens (KIP-48). */
import type { ResponseOf } from "../../core/protocol/message.js"
import { createDelegationToken as createApi } from "../../core/protocol/messages/create-delegation-token.js"
import { describeDelegationToken as describeApi } from "../../core/protocol/messages/describe-delegation-token.js"
import { expireDelegationToken as expireApi } from "../../core/protocol/messages/expire-delegation-token.js"
import { renewDelegationToken as renewApi } from "../../core/protocol/messages/renew-delegation-token.js"
import { splitPrincipal } from "../../core/security/identity.js"
import { ConfigError } from "../errors.js"
import { type CallOptions, outcome, type Routing } from "../cluster/routing.js"
import { refuseUnknownOptions } from "../options/unknown-options.js"

export interface NewDelegationToken {
  /** Such as `User:alice`. Default: the caller. */
  readonly owner?: string | undefined
  /** Principals that may renew the token, in addition to its owner. */
  readonly renewers?: readonly string[] | undefined
  /** Default and limit: the broker's `delegation.token.max.lifetime.ms`. */
  readonly maxLifetimeMs?: number | undefined
}

export interface DelegationToken {
  /** The user name for a login. */
  readonly tokenId: string
  /** The password for a login, in base64. */
  readonly hmac: string
  readonly owner: string
  readonly requester: string
  readonly renewers: readonly string[]
  readonly issuedMs: number
  readonly expiresMs: number
  /** The token cannot be renewed beyond this time. */
  readonly maxExpiresMs: number
}

export interface TokenPeriodOptions extends CallOptions {
  /** How long the token is valid from now on. */
  readonly periodMs?: number | undefined
}

function encodePrincipal(principal: string): { principalType: string; principalName: string } {
  if (!principal.includes(":")) throw new ConfigError(`principal ${principal}: write it as User:${principal}`)
  const { type, name } = splitPrincipal(principal)
  return { principalType: type, principalName: name }
}

function decodeToken(token: ResponseOf<typeof describeApi>["tokens"][number]): DelegationToken {
  const owner = `${token.principalType}:${token.principalName}`
  const { tokenRequesterPrincipalType: type, tokenRequesterPrincipalName: name } = token
  return {
    tokenId: token.tokenId,
    hmac: Buffer.from(token.hmac).toString("base64"),
    owner,
    requester: name === "" ? owner : `${type}:${name}`,
    renewers: token.renewers.map(({ principalType, principalName }) => `${principalType}:${principalName}`),
    issuedMs: token.issueTimestamp,
    expiresMs: token.expiryTimestamp,
    maxExpiresMs: token.maxTimestamp,
  }
}

export async function createDelegationToken(
  routing: Routing,
  wanted: NewDelegationToken = {},
  options: CallOptions = {},
): Promise<DelegationToken> {
  refuseUnknownOptions("a delegation token", wanted, { owner: true, renewers: true, maxLifetimeMs: true })
  const owner = wanted.owner === undefined ? undefined : encodePrincipal(wanted.owner)
  const renewers = (wanted.renewers ?? []).map(encodePrincipal)
  const request = {
    ownerPrincipalType: owner?.principalType ?? "",
    ownerPrincipalName: owner?.principalName ?? "",
    renewers,
    maxLifetimeMs: wanted.maxLifetimeMs ?? -1,
  }
  return routing.one(routing.begin(options), async (call) => {
    const answer = await routing.any(createApi, request, call)
    const {
      issueTimestampMs: issueTimestamp,
      expiryTimestampMs: expiryTimestamp,
      maxTimestampMs: maxTimestamp,
    } = answer
    const token = decodeToken({ ...answer, renewers, issueTimestamp, expiryTimestamp, maxTimestamp })
    return outcome(answer.errorCode, "the token cannot be created", token)
  })
}

export async function describeDelegationTokens(
  routing: Routing,
  owners?: readonly string[],
  options: CallOptions = {},
): Promise<DelegationToken[]> {
  const request = { owners: owners?.map(encodePrincipal) ?? null }
  return routing.one(routing.begin(options), async (call) => {
    const { errorCode, tokens } = await routing.any(describeApi, request, call)
    return outcome(errorCode, "the tokens cannot be read", tokens.map(decodeToken))
  })
}

export function renewDelegationToken(
  routing: Routing,
  hmac: string,
  { periodMs = -1, ...options }: TokenPeriodOptions = {},
): Promise<{ readonly expiresMs: number }> {
  return routing.one(routing.begin(options, "periodMs"), async (call) => {
    const answer = await routing.any(renewApi, { hmac: Buffer.from(hmac, "base64"), renewPeriodMs: periodMs }, call)
    return outcome(answer.errorCode, "the token cannot be renewed", { expiresMs: answer.expiryTimestampMs })
  })
}

export function expireDelegationToken(
  routing: Routing,
  hmac: string,
  { periodMs = -1, ...options }: TokenPeriodOptions = {},
): Promise<{ readonly expiresMs: number }> {
  return routing.one(routing.begin(options, "periodMs"), async (call) => {
    const answer = await routing.any(
      expireApi,
      { hmac: Buffer.from(hmac, "base64"), expiryTimePeriodMs: periodMs },
      call,
    )
    return outcome(answer.errorCode, "the token cannot be expired", { expiresMs: answer.expiryTimestampMs })
  })
}
