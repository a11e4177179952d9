import assert from "node:assert/strict"
import { test } from "node:test"
import { redirectionProblem } from "../../../core/config/mirror-configs.js"
import { createNodeEnv } from "../../../core/env/node/index.js"
import { parseJaas } from "../../../core/security/sasl/jaas.js"
import { providerTls } from "../../../core/security/sasl/provider-tls.js"
import { portableSettings } from "./source.js"

const setting = "sasl.jaas.config"
const jaas = (options: string): string => `OAuthBearerLoginModule required ${options};`

test("a mirror gets the content of the stores for its identity provider, not their paths", async () => {
  const env = createNodeEnv()
  const url = "https://127.0.0.1:1/token"
  const given = jaas(String.raw`clientId=a clientSecret="b\"\\n" ssl.enabled.protocols="TLSv1.3"
    ssl.truststore.location="src/core/security/tls/testdata/keytool-trust.jks"
    ssl.keystore.location="src/core/security/tls/testdata/keytool-keys.jks" ssl.key.password=another`)
  const properties = new Map([
    ["security.protocol", "SASL_PLAINTEXT"],
    ["sasl.mechanism", "OAUTHBEARER"],
    ["sasl.oauthbearer.token.endpoint.url", url],
    [setting, given],
  ])
  const stored = (await portableSettings(env, properties))[setting]!
  assert.doesNotMatch(stored, /location|another/)
  assert.equal(parseJaas(stored).options.get("clientSecret"), 'b"\\n')
  assert.deepEqual(await providerTls(env, url, () => stored)!(), await providerTls(env, url, () => given)!())
})

test("a stored client secret must be given again when the authority of its provider changes", () => {
  const secret = ["sasl.oauthbearer.client.secret", "s"] as const
  const trust = [setting, jaas("ssl.truststore.certificates=x")] as const
  assert.ok(redirectionProblem(new Map([secret]), new Map([trust])))
  assert.ok(redirectionProblem(new Map([secret, trust]), new Map([[setting, null]])))
  assert.equal(redirectionProblem(new Map([secret]), new Map([secret, trust])), undefined)
  assert.equal(redirectionProblem(new Map([secret]), new Map([[setting, jaas("scope=a")]])), undefined)
})
