/**
 * Logs in on an outgoing connection with SaslHandshake and SaslAuthenticate (KIP-152), and explains a refusal.
 *
 * The mechanisms are in `security/sasl/`. `open-connection.ts` decides when to log in, and limits the time.
 */
import { refusedLogin, requiresLogin } from "./denial-texts.js"
import { type Clock, NetworkError } from "../env/env.js"
import { Errors, errorName } from "../protocol/errors.js"
import type { Api, RequestInputOf, ResponseOf } from "../protocol/message.js"
import { relayClient } from "../protocol/messages/relay-client.js"
import { saslAuthenticate } from "../protocol/messages/sasl-authenticate.js"
import { saslHandshake } from "../protocol/messages/sasl-handshake.js"
import type { ConnectionSecurity, SaslLogin } from "../security/connection-security.js"
import { SecuritySettingError } from "../security/settings.js"
import { type Denial, type PeerAddress, PeerError } from "./peer.js"

/** Messages of one login. SCRAM has two. */
const messagesMax = 16

/** After a failure, the source of the credentials is not asked again for this time. */
const retryPauseMs = 1_000

/** Logins that a peer has accepted, with their last failure. All connections of a client use the same login. */
const provenLogins = new WeakMap<SaslLogin, { readonly error: NetworkError; readonly atMs: number } | undefined>()

export interface LoginChannel {
  readonly address: PeerAddress
  offers(api: Api): boolean
  /** Rejects with PeerError. */
  ask<A extends Api>(api: A, request: RequestInputOf<A>): Promise<ResponseOf<A>>
}

const nameOf = ({ address }: LoginChannel): string => `${address.host}:${address.port}`

/** `what` may contain text from the peer. */
const denied = (channel: LoginChannel, what: string, denial: Denial = "SASL_AUTHENTICATION_FAILED"): PeerError =>
  new PeerError("denied", `${nameOf(channel)} ${what.replace(/\p{Cc}+/gu, " ")}`, denial)

/** Resolves with the lifetime of the session in milliseconds, or 0 if it has no limit. Rejects with PeerError. */
export async function logIn(channel: LoginChannel, login: SaslLogin, clock: Clock): Promise<number> {
  await chooseMechanism(channel, login.mechanism)
  try {
    const lifetimeMs = await exchangeMessages(channel, login, clock)
    provenLogins.set(login, undefined)
    return lifetimeMs
  } catch (error) {
    if (error instanceof PeerError) throw error
    const what = `needs a login, but ${login.mechanism} has failed: ${error instanceof Error ? error.message : error}`
    // The identity provider may be available again soon.
    if (error instanceof NetworkError) throw new PeerError("unreachable", `${nameOf(channel)} ${what}`)
    throw denied(channel, what)
  }
}

async function chooseMechanism(channel: LoginChannel, mechanism: string): Promise<void> {
  const response = channel.offers(saslAuthenticate) ? await channel.ask(saslHandshake, { mechanism }) : undefined
  if (response === undefined || response.errorCode === Errors.ILLEGAL_SASL_STATE)
    throw denied(channel, "does not use SASL on this port, but a login is configured", "ILLEGAL_SASL_STATE")
  if (response.errorCode !== Errors.NONE)
    throw denied(
      channel,
      `has not enabled the mechanism ${mechanism}; it offers ${response.mechanisms.join(", ")}`,
      "UNSUPPORTED_SASL_MECHANISM",
    )
}

/**
 * Gets the first message, for which a mechanism fetches its credentials. If the login has worked before, an error here
 * becomes a NetworkError and is retried: the source of the credentials is probably away for a while.
 */
async function begin({ address }: LoginChannel, login: SaslLogin, clock: Clock) {
  const last = provenLogins.get(login)
  if (last !== undefined && clock.monotonicMs() < last.atMs + retryPauseMs) throw last.error
  try {
    const exchange = login.begin(address)
    return { exchange, first: await exchange.next(undefined) }
  } catch (error) {
    if (!provenLogins.has(login) || error instanceof SecuritySettingError) throw error
    const passing = new NetworkError("EAGAIN", error instanceof Error ? error.message : String(error))
    provenLogins.set(login, { error: passing, atMs: clock.monotonicMs() })
    throw passing
  }
}

async function exchangeMessages(channel: LoginChannel, login: SaslLogin, clock: Clock): Promise<number> {
  const { exchange, first } = await begin(channel, login, clock)
  let last: ResponseOf<typeof saslAuthenticate> | undefined
  for (let sent = 0; sent <= messagesMax; sent++) {
    const authBytes = last === undefined ? first : await exchange.next(Buffer.from(last.authBytes))
    if (authBytes === undefined) return Number(last?.sessionLifetimeMs ?? 0)
    last = await channel.ask(saslAuthenticate, { authBytes })
    if (last.errorCode !== Errors.NONE)
      throw denied(channel, `${refusedLogin(login.mechanism)}: ${last.errorMessage || errorName(last.errorCode)}`)
  }
  throw new Error(`the login is not complete after ${messagesMax} messages`)
}

/** Passes the connection to a client of the HTTP API. Rejects with PeerError. */
export async function relayTo(
  channel: LoginChannel,
  { listenerName, clientAddress }: NonNullable<ConnectionSecurity["relay"]>,
): Promise<void> {
  const { errorCode } = await channel.ask(relayClient, { listenerName, clientAddress })
  if (errorCode === Errors.LISTENER_NOT_FOUND) throw denied(channel, `has no listener ${listenerName} for this client`)
  if (errorCode !== Errors.NONE) throw denied(channel, "does not accept this process as a node of the cluster")
}

/**
 * Rejects with PeerError if the peer wants a login. Such a broker closes the connection at the first request and gives
 * no reason. But it lists its mechanisms when it is asked for an unknown one.
 */
export async function checkNoLoginIsNeeded(channel: LoginChannel): Promise<void> {
  if (!channel.offers(saslHandshake)) return
  const { errorCode, mechanisms } = await channel.ask(saslHandshake, { mechanism: "NONE" })
  if (errorCode === Errors.UNSUPPORTED_SASL_MECHANISM && mechanisms.length > 0)
    throw denied(channel, requiresLogin(mechanisms))
}
