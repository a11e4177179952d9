/** Checks the option `http` of a stream application. The server itself is loaded only if the option is set. */
import { ConfigError } from "../../client/errors.js"
import { numberOption } from "../../client/options/options.js"
import { resolveHttpAllowed } from "../../core/config/http-allowed.js"
import { isLoopbackHost } from "../../core/config/http-listeners.js"
import { refuseUnknownOptions } from "../../client/options/unknown-options.js"

export interface HttpOptions {
  /** 0 chooses a free port. */
  readonly port: number
  /** Default: "127.0.0.1". */
  readonly host?: string
  /**
   * Callers send it as `Authorization: Bearer TOKEN`. All processes need the same. It is required unless `host` is a
   * loopback address. false: everyone who reaches the port may read the stores.
   */
  readonly token?: string | false
  /** Host names in requests, such as that of a proxy. */
  readonly allowedHosts?: readonly string[]
  /** Web pages that may read, such as "https://app.example.com". */
  readonly allowedOrigins?: readonly string[]
}

export type HttpSettings = ReturnType<typeof httpSettingsOf>

export const settingNames = { hosts: "http.allowedHosts", origins: "http.allowedOrigins" }
const tokenPattern = /^[\x21-\x7e]{16,1024}$/

/** Errors: ConfigError. */
export function httpSettingsOf(options: HttpOptions, applicationServer: string | undefined) {
  if (options?.port === undefined) throw new ConfigError("http: it needs a port, as in http: { port: 8080 }")
  refuseUnknownOptions("http", options, {
    port: true,
    host: true,
    token: true,
    allowedHosts: true,
    allowedOrigins: true,
  })
  const { host = "127.0.0.1", token, allowedHosts = [], allowedOrigins = [] } = options
  const port = numberOption("http.port", options.port, 0, 0, 65535)
  if (typeof host !== "string" || host === "") throw new ConfigError("http.host: it is not a name or an IP address")
  if (token === undefined && !isLoopbackHost(host))
    throw new ConfigError(
      `http.token: other machines can reach ${host} and read all stores. Set a token, or false to allow it`,
    )
  if (token !== undefined && token !== false && (typeof token !== "string" || !tokenPattern.test(token)))
    throw new ConfigError("http.token: it needs 16 to 1,024 ASCII characters without spaces")
  if (applicationServer === undefined && (host === "0.0.0.0" || host === "::"))
    throw new ConfigError(
      `applicationServer: with http.host ${host}, set the host:port at which other processes reach this one`,
    )
  if (!Array.isArray(allowedHosts) || !Array.isArray(allowedOrigins))
    throw new ConfigError("http: allowedHosts and allowedOrigins are arrays of texts")
  const errors: string[] = []
  const allowed = resolveHttpAllowed(allowedHosts, allowedOrigins, errors)
  if (errors.length > 0)
    throw new ConfigError(
      errors[0]!.replace(/^ottla\.http\.allowed\.(hosts|origins)/, (_, kind: "hosts") => settingNames[kind]),
    )
  return { host, port, token: token === false ? undefined : token, allowed }
}
