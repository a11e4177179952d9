/** Starts a secured broker for librdkafka's suite, and gives the suite its credentials in all formats. */
import { createPrivateKey, X509Certificate } from "node:crypto"
import { readFileSync } from "node:fs"
import { type Login, password, rdkafkaSettings, startSecuredBroker } from "../security/other-clients/secured-broker.js"

export interface SecuredSetup {
  readonly bootstrap: string
  readonly clientSettings: Readonly<Record<string, string>>
  readonly environment: Readonly<Record<string, string>>
  stop(): Promise<void>
}

export async function startSecured(
  system: "ottla" | "kafka",
  login: Login,
  settings: Readonly<Record<string, string>>,
): Promise<SecuredSetup> {
  // Test 0097 expects the refusal of a certificate during the handshake. With TLS 1.3 it fails on Apache Kafka too.
  const versions = login === "certificate" && { "ssl.enabled.protocols": "TLSv1.2" }
  const broker = await startSecuredBroker(system, { "connections.max.reauth.ms": "10000", ...versions, ...settings })
  const { file, provider, stop } = broker
  const der = (name: string) => file(`${name}.der`, new X509Certificate(readFileSync(file(`${name}.pem`))).raw)
  const key = createPrivateKey(readFileSync(file("app.key"))).export({ type: "pkcs8", format: "der" })
  const environment = {
    SSL_pkcs: file("app.p12"),
    SSL_password: password,
    SSL_pub_pem: file("app.pem"),
    SSL_pub_der: der("app"),
    SSL_priv_pem: file("app.key"),
    SSL_priv_der: file("key.der", key),
    SSL_all_cas_pem: file("ca.pem"),
    SSL_ca_der: der("ca"),
    VALID_OIDC_URL: `${provider.url}/token`,
    EXPIRED_TOKEN_OIDC_URL: `${provider.url}/expired`,
    INVALID_OIDC_URL: `${provider.url}/invalid`,
  }
  return {
    bootstrap: broker.bootstrap(login),
    clientSettings: { ...rdkafkaSettings(broker, login), "ssl.key.password": password },
    environment,
    stop,
  }
}
