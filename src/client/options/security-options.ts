/** Converts the options `tls` and `sasl` to the steps that secure a connection. */
import { X509Certificate } from "node:crypto"
import { type Env, NetworkError } from "../../core/env/env.js"
import type { Tls, TlsMaterial } from "../../core/env/tls.js"
import type { ConnectionSecurity, SaslLogin } from "../../core/security/connection-security.js"
import { hasFunctions, madeOnChange, presentValues } from "../../core/security/renewal.js"
import { type SaslOptions, saslLogin } from "../../core/security/sasl/logins.js"
import { SecuritySettingError } from "../../core/security/settings.js"
import { ConfigError } from "../errors.js"
import type { Renewable } from "./renewable.js"
import { refuseUnknownOptions } from "./unknown-options.js"
import { optionNames } from "./option-names.js"

/** The names are those of Node's `tls.connect`. */
export interface TlsOptions extends TlsMaterial {
  /** The name that the certificates of all brokers must have. Default: the host of each broker. */
  readonly servername?: string | undefined
  /** False accepts any certificate. Others on the network can then read the connection. Default: true. */
  readonly rejectUnauthorized?: boolean | undefined
  /** Replaces the check of the host name. The chain is still checked. Returns an error to refuse the broker. */
  readonly checkServerIdentity?:
    | ((host: string, certificate: ReturnType<X509Certificate["toLegacyObject"]>) => Error | undefined)
    | undefined
}

export interface SecurityOptions {
  /** Encrypts all connections. `true` trusts the public authorities that Node.js trusts. Default: false. */
  readonly tls?: boolean | TlsOptions | undefined
  /** How the client logs in. Default: no login. */
  readonly sasl?: SaslOptions | undefined
}

type Encrypt = NonNullable<ConnectionSecurity["encrypt"]>

const materialNames = ["ca", "cert", "key", "pfx", "passphrase"] as const

/** After a failure, the source of the certificates is not asked again for this time. */
const retryPauseMs = 1_000

/** The result keeps keys and passwords out of its properties. Errors: ConfigError. */
export function connectionSecurity(env: Env, { tls = false, sasl }: Renewable<SecurityOptions>): ConnectionSecurity {
  try {
    return {
      encrypt: tls === false ? undefined : encryption(env, tls === true ? {} : tls),
      login: sasl === undefined ? undefined : checkedLogin(env, sasl),
    }
  } catch (error) {
    throw error instanceof SecuritySettingError ? new ConfigError(error.message) : error
  }
}

function checkedLogin(env: Env, sasl: NonNullable<Renewable<SecurityOptions>["sasl"]>): SaslLogin {
  const login = saslLogin(env, sasl)
  // A program's own mechanism may have any fields.
  if (!("begin" in sasl))
    refuseUnknownOptions<object>(
      "this login",
      sasl,
      login.mechanism === "OAUTHBEARER" ? optionNames.oauth : optionNames.password,
    )
  return login
}

/** Errors: ConfigError. */
export function checkTls(options: Renewable<TlsOptions>): void {
  if (typeof options !== "object" || options === null) throw new ConfigError("tls: use true, false or an object")
  refuseUnknownOptions("a TLS connection", options, optionNames.tls)
  for (const name of ["ca", "cert", "key"] as const)
    if ([options[name]].flat().some((pem) => typeof pem === "string" && !pem.includes("-----BEGIN ")))
      throw new ConfigError(`tls.${name}: it is not in PEM format. Pass the contents of the file, not its path`)
  if ((options.cert === undefined) !== (options.key === undefined))
    throw new ConfigError("tls: a client certificate needs both cert and key")
}

export const hasTlsFunctions = (options: Renewable<TlsOptions>): boolean => hasFunctions(options, materialNames)

/** Calls the functions of the options, and checks their results. */
export async function presentTls(options: Renewable<TlsOptions>): Promise<TlsOptions> {
  const present = await presentValues<TlsOptions, (typeof materialNames)[number]>("tls", options, materialNames)
  checkTls(present)
  return present
}

function encryption(env: Env, given: Renewable<TlsOptions>): Encrypt {
  checkTls(given)
  const { tls } = env
  if (tls === undefined) throw new ConfigError("tls: the simulated network has no TLS")
  const options = { ...given }
  if (hasTlsFunctions(options)) return renewedEncryption(env, () => presentTls(options))
  let prepared: Promise<Encrypt> | undefined
  return async (connection, host) => (await (prepared ??= prepare(tls, options as TlsOptions)))(connection, host)
}

/**
 * Calls `read` for each connection, and parses the certificates only if they have changed. After a successful
 * handshake, a failure to get usable ones is retried: their files may be in the middle of a change.
 */
export function renewedEncryption({ tls, clock }: Env, read: () => TlsOptions | Promise<TlsOptions>): Encrypt {
  const preparedWith = madeOnChange((options: TlsOptions) => prepare(tls!, options))
  let isProven = false
  let failure: { readonly error: NetworkError; readonly atMs: number } | undefined
  const present = async (): Promise<Encrypt> => {
    if (failure !== undefined && clock.monotonicMs() < failure.atMs + retryPauseMs) throw failure.error
    try {
      return await preparedWith(await read())
    } catch (error) {
      const message = error instanceof Error ? error.message : String(error)
      if (!isProven) throw new Error(message)
      failure = { error: new NetworkError("EAGAIN", message), atMs: clock.monotonicMs() }
      throw failure.error
    }
  }
  return async (connection, host) => {
    const secure = await (await present())(connection, host)
    isProven = true
    return secure
  }
}

async function prepare(tls: Tls, options: TlsOptions): Promise<Encrypt> {
  const { servername, rejectUnauthorized, checkServerIdentity, ...material } = options
  const verify = rejectUnauthorized === false ? "none" : checkServerIdentity === undefined ? "host" : "chain"
  const context = await tls.context(material)
  return async (connection, brokerHost) => {
    const host = servername || brokerHost
    const secure = await context.connect(connection, { host, verify })
    if (verify !== "chain") return secure
    try {
      const problem = checkServerIdentity?.(host, new X509Certificate(secure.peerCertificate!).toLegacyObject())
      if (problem) throw problem
      return secure
    } catch (error) {
      secure.destroy()
      throw error
    }
  }
}
