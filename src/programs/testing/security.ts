/**
 * Carries out the options `users`, `acls` and `tls` of `createBroker`.
 *
 * Clients use a listener with SASL. The brokers and the harness use a second one without authentication, which exists
 * only in memory. TLS ends at the port, so that faults can read the requests.
 */
import type { NewAcl } from "../../client/admin/acls.js"
import type { Admin } from "../../client/admin/admin.js"
import { ConfigError } from "../../client/errors.js"
import { userPrincipal } from "../../core/security/identity.js"
import { scramMechanisms } from "../../core/security/sasl/scram.js"
import { createAuthority, issueCertificate } from "../../core/security/tls/issue-certificates.js"
import { unknownOptionIn } from "../../client/options/unknown-options.js"

export interface TestUser {
  readonly password: string
  /** The user may do everything. Others may do only what `acls` allow. */
  readonly superUser?: boolean
}

/** In PEM format. */
export interface TestCertificate {
  readonly cert: string
  readonly key: string
  /** The authority that clients trust. Default: `cert`. */
  readonly ca?: string
}

export interface SecurityOptions {
  /** Passwords by user name. Clients must then log in, with PLAIN, SCRAM-SHA-256 or SCRAM-SHA-512. */
  readonly users?: Readonly<Record<string, string | TestUser>>
  /** As for `admin.createAcls`. */
  readonly acls?: readonly NewAcl[]
  /** The port uses TLS. `true`: with a new certificate for 127.0.0.1 and localhost. `port` is 0 by default then. */
  readonly tls?: boolean | TestCertificate
}

export const usersOf = ({ users = {} }: SecurityOptions): ReadonlyMap<string, TestUser> =>
  new Map(Object.entries(users).map(([name, user]) => [name, typeof user === "string" ? { password: user } : user]))

export function securityProblem(options: SecurityOptions): string | undefined {
  const { users, acls, tls } = options
  const example = 'write { alice: "secret", admin: { password: "secret", superUser: true } }'
  if (users !== undefined && (typeof users !== "object" || users === null || Array.isArray(users)))
    return `users: ${example}`
  for (const [name, user] of usersOf(options)) {
    if (typeof user?.password !== "string" || user.password === "") return `users: ${name} has no password; ${example}`
    const unknown = unknownOptionIn(`the user ${name}`, user, { password: true, superUser: true })
    if (unknown !== undefined) return unknown
    if (user.superUser && name.includes(";"))
      return `users: the name of the super user ${name} must not contain a semicolon`
  }
  if (acls !== undefined && !Array.isArray(acls)) return "acls: write an array"
  if (acls !== undefined && users === undefined) return "acls: they apply only to clients that log in; add users"
  if (tls && tls !== true && (!tls.cert || !tls.key)) return "tls: write true, or { cert, key } in PEM format"
  return undefined
}

const quoted = (text: string): string => `"${text.replace(/["\\]/g, "\\$&")}"`

/** The settings of the brokers. */
export function saslSettings(users: ReadonlyMap<string, TestUser>): Record<string, string> {
  const passwords = [...users].map(([name, { password }]) => `${quoted(`user_${name}`)}=${quoted(password)}`)
  const superUsers = [...users].filter(([, { superUser }]) => superUser).map(([name]) => name)
  return {
    "sasl.enabled.mechanisms": ["PLAIN", ...Object.keys(scramMechanisms)].join(),
    "sasl.jaas.config": `PlainLoginModule required ${passwords.join(" ")};`,
    "super.users": ["ANONYMOUS", ...superUsers].map(userPrincipal).join(";"),
    "connection.failed.authentication.delay.ms": "0",
  }
}

/** Errors: ConfigError. */
export async function createUsersAndAcls(admin: Admin, options: SecurityOptions): Promise<void> {
  for (const [name, { password }] of usersOf(options)) await admin.setUser({ name, password })
  for (const { error } of await admin.createAcls(options.acls ?? []))
    if (error !== undefined) throw new ConfigError(`createBroker: acls: ${error.message}`)
}

export async function certificateOf(tls: true | TestCertificate, nowMs: number): Promise<TestCertificate> {
  if (tls !== true) return tls
  const authority = await createAuthority({ name: "Ottla test authority", nowMs, days: 30 })
  const own = await issueCertificate(authority, { name: "broker", hosts: ["127.0.0.1", "localhost"], nowMs, days: 30 })
  return { ...own, ca: authority.cert }
}
