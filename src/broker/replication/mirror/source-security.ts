/** Creates the TLS and the login for connections to the source of a mirror, from the mirror's settings. */
import { type MirrorSettings, mirrorText } from "../../../core/config/mirror-configs.js"
import type { Env } from "../../../core/env/env.js"
import type { ConnectionSecurity } from "../../../core/security/connection-security.js"
import { saslLoginOf } from "../../../core/security/sasl/login-settings.js"
import type { Settings } from "../../../core/security/settings.js"

export interface SourceSecurity {
  /** Undefined: the source is PLAINTEXT. */
  readonly security: ConnectionSecurity | undefined
  /** Stops watching the files of certificates. */
  close(): void
}

/** Files are read on this broker. Errors: SecuritySettingError. */
export async function openSourceSecurity(env: Env, mirror: string, values: MirrorSettings): Promise<SourceSecurity> {
  const protocol = mirrorText(values, "security.protocol")
  if (protocol === "PLAINTEXT") return { security: undefined, close() {} }
  const settings: Settings = (name) => values.get(name)?.trim()
  const login = protocol.startsWith("SASL")
    ? saslLoginOf(env, mirrorText(values, "sasl.mechanism"), settings)
    : undefined
  if (!protocol.endsWith("SSL")) return { security: { login }, close() {} }
  const { CertificateStore } = await import("../../../core/security/tls/certificate-store.js")
  const store = await CertificateStore.open(env, settings, { name: `mirror ${mirror}`, needsKey: false })
  const verify = settings("ssl.endpoint.identification.algorithm") === "" ? "chain" : "host"
  return {
    security: { login, encrypt: (connection, host) => store.context.connect(connection, { host, verify }) },
    close: () => store.close(),
  }
}
