/**
 * CreateDelegationToken, RenewDelegationToken, ExpireDelegationToken and DescribeDelegationToken.
 *
 * Anonymous clients and clients that have logged in with a token may use none of them. A token for another user needs
 * CreateTokens on that user. Source: KIP-48, KIP-373; Kafka's KafkaApis and ControllerApis.
 */
import {
  createToken,
  expireToken,
  renewToken,
  type TokenChange,
  type TokenRules,
} from "../../controller/rules/delegation-tokens.js"
import { failure, type Outcome } from "../../controller/rules/outcome.js"
import type { MetadataImage } from "../../metadata/image.js"
import type { DelegationToken } from "../../metadata/token-secrets.js"
import { shortened } from "../../controller/rules/name-length.js"
import { Errors } from "../../../core/protocol/errors.js"
import { createDelegationToken } from "../../../core/protocol/messages/create-delegation-token.js"
import { describeDelegationToken } from "../../../core/protocol/messages/describe-delegation-token.js"
import { expireDelegationToken } from "../../../core/protocol/messages/expire-delegation-token.js"
import { renewDelegationToken } from "../../../core/protocol/messages/renew-delegation-token.js"
import { anonymous, splitPrincipal } from "../../../core/security/identity.js"
import { accessOf } from "../access/access.js"
import {
  controllerHandler,
  type ControllerServices,
  nodeHandler,
  type NodeServices,
  type RequestContext,
} from "../services.js"

interface WirePrincipal {
  readonly principalType: string
  readonly principalName: string
}

const textOf = ({ principalType, principalName }: WirePrincipal): string => `${principalType}:${principalName}`

function wireOf(principal: string): WirePrincipal {
  const { type, name } = splitPrincipal(principal)
  return { principalType: type, principalName: name }
}

function principalsOf({ owner, requester }: Pick<DelegationToken, "owner" | "requester">, version: number) {
  const { type, name } = version >= 3 ? splitPrincipal(requester) : { type: "", name: "" }
  return { ...wireOf(owner), tokenRequesterPrincipalType: type, tokenRequesterPrincipalName: name }
}

function mayUseTokens({ audit }: NodeServices, { identity, api }: RequestContext): boolean {
  if (identity.principal !== anonymous && identity.hasToken !== true) return true
  audit.record("request refused", identity, { api: api.name, reason: "it needs a login without a delegation token" })
  return false
}

async function submit(
  { tokens, controller, audit }: ControllerServices,
  { identity, api }: RequestContext,
  decide: (image: MetadataImage, rules: TokenRules) => Outcome<TokenChange>,
): Promise<Outcome<TokenChange>> {
  if (tokens === undefined) return failure(Errors.DELEGATION_TOKEN_AUTH_DISABLED)
  const outcomes = await controller.submitEach(1, (image) => {
    const result = decide(image, tokens)
    return { results: [result], records: "ok" in result ? [result.ok.record] : [] }
  })
  const outcome = outcomes[0]!
  // Not in `audited-changes.ts`, because these requests name a token only by its secret.
  if ("ok" in outcome) {
    const { tokenId, owner, expirationTimestamp } = outcome.ok.token
    audit.record("changed", identity, { api: api.name, tokenId, owner, expirationTimestamp })
  }
  return outcome
}

const createHandler = controllerHandler(createDelegationToken, async (services, request, context) => {
  const requester = context.identity.principal
  const owner = request.ownerPrincipalName ? `${request.ownerPrincipalType}:${request.ownerPrincipalName}` : requester
  const principals = principalsOf({ owner, requester }, context.version)
  const failed = (errorCode: number, timeMs = -1) => ({
    errorCode,
    ...principals,
    principalType: shortened(principals.principalType),
    principalName: shortened(principals.principalName),
    issueTimestampMs: timeMs,
    expiryTimestampMs: timeMs,
    maxTimestampMs: timeMs,
    tokenId: "",
    hmac: Buffer.alloc(0),
  })
  if (!mayUseTokens(services, context)) return failed(Errors.DELEGATION_TOKEN_REQUEST_NOT_ALLOWED)
  if (owner !== requester && !accessOf(services, context).may("createTokens", "user", owner))
    return failed(Errors.DELEGATION_TOKEN_AUTHORIZATION_FAILED)
  // A token logs in as a user. An owner of another type would avoid the ACLs for the user of this name.
  if ([principals, ...request.renewers].some(({ principalType }) => principalType !== "User"))
    return failed(Errors.INVALID_PRINCIPAL_TYPE)
  const names = { tokenId: services.env.random.uuid(), owner, requester, renewers: request.renewers.map(textOf) }
  const outcome = await submit(services, context, (image, rules) =>
    createToken(image, rules, names, request.maxLifetimeMs, context.nowMs),
  )
  if ("failure" in outcome) return failed(outcome.failure.errorCode, 0)
  const { tokenId, issueTimestamp, expirationTimestamp, maxTimestamp } = outcome.ok.token
  return {
    errorCode: Errors.NONE,
    ...principals,
    issueTimestampMs: issueTimestamp,
    expiryTimestampMs: expirationTimestamp,
    maxTimestampMs: maxTimestamp,
    tokenId,
    hmac: services.tokens!.secrets.of(tokenId),
  }
})

async function changeExpiry(
  services: ControllerServices,
  context: RequestContext,
  decide: typeof renewToken,
  hmac: Buffer,
  periodMs: number,
) {
  if (!mayUseTokens(services, context))
    return { errorCode: Errors.DELEGATION_TOKEN_REQUEST_NOT_ALLOWED, expiryTimestampMs: -1 }
  const request = { hmac, periodMs, principal: context.identity.principal, nowMs: context.nowMs }
  const outcome = await submit(services, context, (image, rules) => decide(image, rules, request))
  return "ok" in outcome
    ? { errorCode: Errors.NONE, expiryTimestampMs: outcome.ok.token.expirationTimestamp }
    : { errorCode: outcome.failure.errorCode, expiryTimestampMs: 0 }
}

export const changeDelegationTokenHandlers = [
  createHandler,
  controllerHandler(renewDelegationToken, (services, { hmac, renewPeriodMs }, context) =>
    changeExpiry(services, context, renewToken, hmac, renewPeriodMs),
  ),
  controllerHandler(expireDelegationToken, (services, { hmac, expiryTimePeriodMs }, context) =>
    changeExpiry(services, context, expireToken, hmac, expiryTimePeriodMs),
  ),
]

export const describeDelegationTokenHandler = nodeHandler(describeDelegationToken, (services, request, context) => {
  if (!mayUseTokens(services, context)) return { errorCode: Errors.DELEGATION_TOKEN_REQUEST_NOT_ALLOWED, tokens: [] }
  if (services.tokens === undefined) return { errorCode: Errors.DELEGATION_TOKEN_AUTH_DISABLED, tokens: [] }
  const { secrets } = services.tokens
  const access = accessOf(services, context)
  const asked = request.owners && new Set(request.owners.map(textOf))
  const isShown = ({ tokenId, owner, requester, renewers }: DelegationToken): boolean => {
    const holders = [owner, requester, ...renewers]
    if (asked !== null && !holders.some((holder) => asked.has(holder))) return false
    return (
      holders.includes(context.identity.principal) ||
      access.allows("describe", "delegationToken", tokenId) ||
      access.allows("describeTokens", "user", owner)
    )
  }
  const tokens = [...services.image().tokens.values()].filter(isShown).map((token) => ({
    ...principalsOf(token, context.version),
    issueTimestamp: token.issueTimestamp,
    expiryTimestamp: token.expirationTimestamp,
    maxTimestamp: token.maxTimestamp,
    tokenId: token.tokenId,
    hmac: secrets.of(token.tokenId),
    renewers: token.renewers.map(wireOf),
  }))
  return { errorCode: Errors.NONE, tokens }
})
