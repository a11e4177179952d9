/** Parses the header Authorization (RFC 7617, RFC 6750) and converts it to SASL logins. Only brokers verify it. */
import { Buffer } from "node:buffer"
import { createHash } from "node:crypto"
import type { PasswordOptions, SaslOptions } from "../../../core/security/sasl/logins.js"

export interface Credentials {
  /** A digest that is equal for credentials with the same rights: a token and its renewals, or one password. */
  readonly owner: string
  /** Like `owner`, but it does not depend on a password. So it stays the same after a change, and others may see it. */
  readonly identity: string
  readonly user: string | undefined
  /** Wall-clock time. Infinite if it is not known. */
  readonly expiresMs: number
  /** The logins to try with a mechanism. */
  loginsFor(mechanism: string): SaslOptions[]
}

/** Claims that differ between renewals of a token. The last three are those of Microsoft Entra. */
const changingClaims = new Set(["exp", "iat", "nbf", "jti", "auth_time", "sid", "session_state", "uti", "aio", "rh"])

export const digestOf = (text: string): string => createHash("sha256").update(text).digest("base64")

/** Undefined: the header is malformed or has another scheme. */
export function parseCredentials(header: string): Credentials | undefined {
  const [, scheme, value] = /^(basic|plain|bearer) +([\w.~+/-]+=*)$/i.exec(header) ?? []
  if (value === undefined) return undefined
  const form = passwordForms[scheme!.toLowerCase()]
  return form === undefined ? bearer(value) : withPassword(Buffer.from(value, "base64").toString(), form)
}

/** By scheme. Basic cannot have a colon in the name of a user, so Plain has the message of SASL's PLAIN (RFC 4616). */
const passwordForms: Readonly<Record<string, RegExp>> = {
  basic: /^([^:\0]+):([^\0]+)$/,
  plain: /^\0([^\0]+)\0([^\0]+)$/,
}

function withPassword(text: string, form: RegExp): Credentials | undefined {
  const [, username, password] = form.exec(text) ?? []
  if (username === undefined || password === undefined) return undefined
  const mayBeToken = /^[\w-]{22}:[A-Za-z0-9+/]{86}==$/.test(text)
  return {
    owner: digestOf(`basic ${text}`),
    identity: `basic ${username}`,
    user: username,
    expiresMs: Number.POSITIVE_INFINITY,
    loginsFor(name) {
      if (name === "OAUTHBEARER") return []
      const login = { mechanism: name.toLowerCase() as PasswordOptions["mechanism"], username, password }
      return mayBeToken && name !== "PLAIN" ? [{ ...login, isDelegationToken: true }, login] : [login]
    },
  }
}

function bearer(token: string): Credentials {
  const { sub, exp, lasting } = claimsOf(token)
  const user = typeof sub === "string" ? sub : undefined
  const owner = digestOf(`bearer ${user === undefined ? token : lasting}`)
  return {
    owner,
    identity: owner,
    user,
    expiresMs: typeof exp === "number" ? exp * 1000 : Number.POSITIVE_INFINITY,
    loginsFor: (name) => (name === "OAUTHBEARER" ? [{ mechanism: "oauthbearer", token }] : []),
  }
}

/** Empty: the token is not a JWT. */
function claimsOf(token: string): { sub?: unknown; exp?: unknown; lasting?: string } {
  try {
    const claims = JSON.parse(Buffer.from(token.split(".")[1] ?? "", "base64url").toString())
    const names = Object.keys(claims).filter((name) => !changingClaims.has(name))
    return {
      sub: claims.sub,
      exp: claims.exp,
      lasting: JSON.stringify(names.sort().map((name) => [name, claims[name]])),
    }
  } catch {
    return {}
  }
}
