/** Decides how `ottla gateway` and `ottla registry` connect to a cluster with security, from client properties. */
import type { Env } from "../../core/env/env.js"
import { type BrokerPath, type GatewayAccess, mechanismOrder } from "../../services/gateway/callers/access.js"
import { connectionOf } from "../command/connection/connection.js"
import { protocolOf } from "../command/connection/security-properties.js"
import { UsageError } from "../command/errors.js"
import type { GatewayStartOptions } from "./gateway-start.js"
import { propertiesFile, withProvided } from "../command/connection/client-properties.js"

/** `access` is undefined if the brokers need no login and no TLS. Errors: CommandError, ConfigError. */
export async function gatewayAccess(
  env: Env,
  { bootstrapServer, commandConfig, sharedLogin, insecure }: GatewayStartOptions,
  needsOwnLogin: boolean,
): Promise<{ bootstrap: string[]; access: GatewayAccess | undefined }> {
  if (sharedLogin && commandConfig === undefined) throw new UsageError("--shared-login needs --command-config")
  const properties = commandConfig === undefined ? new Map<string, string>() : propertiesFile(commandConfig)
  const protocol = protocolOf(withProvided(process, properties, (name) => name === "security.protocol"))
  const hasSasl = protocol.startsWith("SASL_")
  const hasOwnLogin = !hasSasl || sharedLogin || needsOwnLogin
  if (!hasOwnLogin) {
    properties.set("security.protocol", protocol.slice("SASL_".length))
    for (const name of properties.keys()) if (name.startsWith("sasl.")) properties.delete(name)
  }
  const connection = await connectionOf(process, env, {
    ...(bootstrapServer !== undefined && { bootstrapServer }),
    properties: withProvided(process, properties),
  })
  const bootstrap = connection.bootstrap.split(",")
  if (protocol === "PLAINTEXT") return { bootstrap, access: undefined }
  if (!hasSasl && connection.hasCertificate && !sharedLogin)
    throw new UsageError(
      `all callers would have the rights of the certificate in ${commandConfig}; use a listener with SASL, or allow this with --shared-login`,
    )
  const { security } = connection
  const path: BrokerPath = { bootstrap, securityFor: (_address, login) => ({ encrypt: security.encrypt, login }) }
  return {
    bootstrap,
    access: {
      methods: hasSasl ? mechanismOrder.map((mechanism) => ({ mechanism, path })) : [],
      anonymous: hasSasl && !sharedLogin ? undefined : { bootstrap, securityFor: () => security },
      own: hasOwnLogin ? { bootstrap, security } : undefined,
      isInsecure: insecure,
    },
  }
}
