import assert from "node:assert/strict"
import { once } from "node:events"
import { mkdtempSync, rmSync, writeFileSync } from "node:fs"
import { createServer } from "node:https"
import type { AddressInfo } from "node:net"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { test } from "node:test"
import { exportJWK, generateKeyPair, SignJWT } from "jose"
import type { Env } from "../../env/env.js"
import { createNodeEnv } from "../../env/node/index.js"
import type { Settings } from "../settings.js"
import { createAuthority, issueCertificate } from "../tls/issue-certificates.js"
import { saslOptionsOf } from "./login-settings.js"
import { openOauthServer } from "./oauth-server.js"
import { type ClientCredentials, TokenEndpoint } from "./token-sources.js"

test("clients and nodes trust an identity provider by the ssl options of sasl.jaas.config", async (t) => {
  const request = { name: "provider", hosts: ["127.0.0.1"], nowMs: Date.now(), days: 1 }
  const authority = await createAuthority({ ...request, name: "ca" })
  const folder = mkdtempSync(join(tmpdir(), "ottla-provider-"))
  t.after(() => rmSync(folder, { recursive: true }))
  writeFileSync(join(folder, "ca.pem"), authority.cert)
  const { publicKey, privateKey } = await generateKeyPair("ES256")
  const jwt = new SignJWT({ sub: "alice" }).setProtectedHeader({ alg: "ES256" })
  const token = await jwt.setIssuedAt().setExpirationTime("1h").sign(privateKey)
  const body = JSON.stringify({ access_token: token, keys: [await exportJWK(publicKey)] })
  const provider = createServer(await issueCertificate(authority, request), ({ url = "", headers }, response) => {
    const location = { "/moved": "/keys", "/loop": "/loop", "/plain": `http://${headers.host}/keys` }[url]
    if (location === undefined) response.end(body)
    else response.writeHead(302, { location }).end()
  })
  await once(provider.listen(0, "127.0.0.1"), "listening")
  t.after(() => provider.close())

  const settingsOf =
    (options: string, path: string): Settings =>
    (name) => {
      if (name.endsWith("endpoint.url")) return `https://127.0.0.1:${(provider.address() as AddressInfo).port}${path}`
      return name === "sasl.jaas.config"
        ? `OAuthBearerLoginModule required clientId=a clientSecret=b ${options};`
        : undefined
    }
  const warnings: unknown[] = []
  const real = createNodeEnv()
  // All redirects share one time limit, which a busy machine can reach before the last one.
  const clock = Object.assign(Object.create(real.clock), { monotonicMs: () => 1e9 })
  const env: Env = {
    ...real,
    clock,
    log: { ...real.log, log: (_level, _text, fields) => void warnings.push(fields?.reason) },
  }
  const tokenWith = (options: string): Promise<string> =>
    new TokenEndpoint(
      env,
      saslOptionsOf(env, "OAUTHBEARER", settingsOf(options, "/token")) as ClientCredentials,
    ).token()
  const login = async (options: string, path: string): Promise<string> => {
    const { server, close } = await openOauthServer(env, settingsOf(options, path))
    const { kind } = await server(Buffer.from(`n,,\x01auth=Bearer ${token}\x01\x01`))
    close()
    return [kind, ...warnings.splice(0)].join(": ")
  }

  const trust = `ssl.truststore.type="PEM" ssl.truststore.location=${JSON.stringify(join(folder, "ca.pem"))}`
  assert.equal(await tokenWith(trust), token)
  for (const path of ["/keys", "/moved"]) assert.equal(await login(trust, path), "accepted")
  for (const path of ["/loop", "/plain"]) assert.match(await login(trust, path), /^refused: .*status 302/)
  await assert.rejects(tokenWith(""), /certificate.*ssl.truststore.location/)
  assert.match(await login("", "/keys"), /^refused: .*certificate.*ssl.truststore.location/)
  await assert.rejects(tokenWith('ssl.truststore.location="none.pem"'), /sasl.jaas.config: .*does not exist/)
})
