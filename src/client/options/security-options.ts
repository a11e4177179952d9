/** Converts the options `tls` and `sasl` to the steps that secure a connection. */
import { X509Certificate } from "node:crypto"
import type { Env } from "../../core/env/env.js"
import type { TlsContext, TlsMaterial } from "../../core/env/tls.js"
import type { ConnectionSecurity } from "../../core/security/connection-security.js"
import { type SaslOptions, saslLogin } from "../../core/security/sasl/logins.js"
import { SecuritySettingError } from "../../core/security/settings.js"
import { ConfigError } from "../errors.js"
import { refuseUnknownOptions } from "./option-names.js"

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

/** The result keeps keys and passwords out of its properties. Errors: ConfigError. */
export function connectionSecurity(env: Env, { tls = false, sasl }: SecurityOptions): ConnectionSecurity {
  try {
    return {
      encrypt: tls === false ? undefined : encryption(env, tls === true ? {} : tls),
      login: sasl === undefined ? undefined : saslLogin(env, sasl),
    }
  } catch (error) {
    throw error instanceof SecuritySettingError ? new ConfigError(error.message) : error
  }
}

/** Errors: ConfigError. */
export function checkTls(options: TlsOptions): void {
  if (typeof options !== "object" || options === null) throw new ConfigError("tls: use true, false or an object")
  refuseUnknownOptions("TLS connection", options)
  for (const name of ["ca", "cert", "key"] as const)
    if ([options[name]].flat().some((pem) => typeof pem === "string" && !pem.includes("-----BEGIN ")))
      throw new ConfigError(`tls.${name}: it is not in PEM format. Pass the contents of the file, not its path`)
  if ((options.cert === undefined) !== (options.key === undefined))
    throw new ConfigError("tls: a client certificate needs both cert and key")
}

function encryption({ tls }: Env, options: TlsOptions): ConnectionSecurity["encrypt"] {
  checkTls(options)
  if (tls === undefined) throw new ConfigError("tls: the simulated network has no TLS")
  const { servername, rejectUnauthorized, checkServerIdentity, ...material } = options
  const verify = rejectUnauthorized === false ? "none" : checkServerIdentity === undefined ? "host" : "chain"
  let context: Promise<TlsContext> | undefined
  return async (connection, brokerHost) => {
    const host = servername || brokerHost
    context ??= tls.context(material)
    const secure = await (await context).connect(connection, { host, verify })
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
