/**
 * Admin requests that set, describe and delete the SCRAM credentials of users (KIP-554).
 *
 * The password itself is not sent. A request can change only one credential of a user, so each mechanism has its own.
 */
import { Errors } from "../../core/protocol/errors.js"
import type { RequestInputOf } from "../../core/protocol/message.js"
import { alterUserScramCredentials } from "../../core/protocol/messages/alter-user-scram-credentials.js"
import { describeUserScramCredentials } from "../../core/protocol/messages/describe-user-scram-credentials.js"
import {
  iterationsMax,
  iterationsMin,
  type ScramMechanism,
  saltOf,
  scramMechanismOf,
  scramMechanisms,
} from "../../core/security/sasl/scram.js"
import { saltInBackground } from "../../core/security/sasl/scram-client.js"
import { BrokerError, ConfigError } from "../errors.js"
import { numberOption } from "../options/options.js"
import { type Call, type CallOptions, outcome, type Result, type Routing, results } from "../cluster/routing.js"
import { refuseUnknownOptions } from "../options/unknown-options.js"

export type ScramMechanismName = "scram-sha-256" | "scram-sha-512"

export interface UserSelection {
  readonly name: string
  /** Default: both mechanisms. */
  readonly mechanism?: ScramMechanismName | undefined
}

export interface NewUser extends UserSelection {
  readonly password: string
  /** From 4096 (default) to 16,384. */
  readonly iterations?: number | undefined
}

export interface UserDescription {
  readonly credentials: readonly { readonly mechanism: ScramMechanismName; readonly iterations: number }[]
}

const saltRandomBytes = 17

function mechanismsOf({ name, mechanism }: UserSelection): ScramMechanism[] {
  if (typeof name !== "string" || name === "") throw new ConfigError("name: a user needs one")
  if (mechanism === undefined) return Object.values(scramMechanisms)
  const known = scramMechanismOf(String(mechanism).toUpperCase())
  if (known === undefined) throw new ConfigError(`mechanism: ${mechanism} is neither scram-sha-256 nor scram-sha-512`)
  return [known]
}

function alter(
  routing: Routing,
  name: string,
  request: RequestInputOf<typeof alterUserScramCredentials>,
  call: Call,
): Promise<void> {
  return routing.one(call, async () => {
    const [result] = (await routing.controller(alterUserScramCredentials, request, call)).results
    return outcome(result?.errorCode ?? Errors.UNKNOWN_SERVER_ERROR, `user ${name}`, undefined, result?.errorMessage)
  })
}

export async function setUser(routing: Routing, user: NewUser, options: CallOptions = {}): Promise<void> {
  refuseUnknownOptions("a user", user, { name: true, password: true, mechanism: true, iterations: true })
  const { name, password } = user
  const mechanisms = mechanismsOf(user)
  if (typeof password !== "string" || password === "") throw new ConfigError("password: it is missing or empty")
  const iterations = numberOption("iterations", user.iterations, iterationsMin, iterationsMin, iterationsMax)
  const { env } = routing.cluster
  const call = routing.begin(options)
  for (const mechanism of mechanisms) {
    const salt = saltOf(env.random.bytes(saltRandomBytes))
    const saltedPassword = await saltInBackground(env, mechanism, password, salt, iterations)
    const upsertions = [{ name, mechanism: mechanism.code, iterations, salt, saltedPassword }]
    await alter(routing, name, { deletions: [], upsertions }, call)
  }
}

export async function deleteUser(routing: Routing, user: UserSelection, options: CallOptions = {}): Promise<void> {
  refuseUnknownOptions("a user", user, { name: true, mechanism: true }, ["credentials", "password", "iterations"])
  const { name } = user
  const mechanisms = mechanismsOf(user)
  const call = routing.begin(options)
  let missing = 0
  for (const { code } of mechanisms)
    try {
      await alter(routing, name, { deletions: [{ name, mechanism: code }], upsertions: [] }, call)
    } catch (error) {
      const isMissing = error instanceof BrokerError && error.errorCode === Errors.RESOURCE_NOT_FOUND
      if (!isMissing || ++missing === mechanisms.length) throw error
    }
}

export async function describeUsers(
  routing: Routing,
  names?: readonly string[],
  options: CallOptions = {},
): Promise<Result<{ readonly name: string }, UserDescription>[]> {
  const listing = routing.begin(options)
  // A broker returns all users for an empty list.
  if (names?.length === 0) return []
  const users = names === undefined ? null : [...new Set(names)].map((name) => ({ name }))
  const found = await routing.one(listing, async (call) => {
    const answer = await routing.any(describeUserScramCredentials, { users }, call)
    const byName = new Map(answer.results.map((each) => [each.user, each]))
    return outcome(answer.errorCode, "the users cannot be read", byName, answer.errorMessage)
  })
  const items = (names ?? [...found.keys()].sort()).map((name) => ({ name }))
  const outcomes = items.map(({ name }) => {
    const { errorCode = Errors.RESOURCE_NOT_FOUND, errorMessage, credentialInfos = [] } = found.get(name) ?? {}
    const credentials = credentialInfos
      .toSorted((a, b) => a.mechanism - b.mechanism)
      .map(({ mechanism, iterations }) => ({
        mechanism: (scramMechanismOf(mechanism)?.name.toLowerCase() ?? "unknown") as ScramMechanismName,
        iterations,
      }))
    return outcome(errorCode, `user ${name}`, { credentials }, errorMessage)
  })
  return results(items, outcomes)
}
