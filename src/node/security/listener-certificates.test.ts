import assert from "node:assert/strict"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { test } from "node:test"
import { loadServerConfig } from "../../config/server-config.js"
import { createNodeEnv } from "../../env/node/index.js"
import { FramePool } from "../../net/frame-pool.js"
import { SharedReceiveBuffer } from "../../net/frame-reader.js"
import { PeerConnection } from "../../net/peer-connection.js"
import { incrementalAlterConfigs } from "../../protocol/messages/incremental-alter-configs.js"
import { createAuthority, issueCertificate } from "../../security/tls/issue-certificates.js"
import { Node } from "../node.js"

test("a changed store is checked before it is accepted, and applies from the first connection after a restart", async (t) => {
  const validity = { nowMs: Date.now(), days: 1 }
  const [old, next] = [
    await createAuthority({ name: "old", ...validity }),
    await createAuthority({ name: "next", ...validity }),
  ]
  const issue = (authority: typeof old, name: string) =>
    issueCertificate(authority, { name, hosts: ["127.0.0.1"], ...validity })
  const [own, folder] = [await issue(old, "node"), mkdtempSync(join(tmpdir(), "ottla-"))]
  const { config } = loadServerConfig({
    overrides: {
      listeners: "SSL://127.0.0.1:0",
      "log.dirs": folder,
      "ssl.client.auth": "required",
      "ssl.keystore.key": own.key,
      "ssl.keystore.certificate.chain": own.cert,
      "ssl.truststore.certificates": old.cert,
      "super.users": "User:CN=admin",
    },
  })
  const env = createNodeEnv({ level: "error" })
  const start = () => Node.start(env, config!, { onFatal: assert.fail })
  let node = await start()
  t.after(() => node.stop().then(() => rmSync(folder, { recursive: true })))
  const set = async (authority: typeof old, user: string, name: string, value: string) => {
    const tls = await env.tls!.context({ ...(await issue(authority, user)), ca: old.cert })
    const peer = new PeerConnection(node.endpoints[0]!, {
      ...{ env, clientId: "test", shared: new SharedReceiveBuffer(), pool: new FramePool(0) },
      security: { encrypt: (connection, host) => tls.connect(connection, { host, verify: "host" }) },
    })
    const resources = [{ resourceType: 4, resourceName: "1", configs: [{ name, value, configOperation: 0 }] }]
    const answer = await peer
      .request(incrementalAlterConfigs, { resources, validateOnly: false }, { timeoutMs: 30_000 })
      .finally(() => peer.close())
    return String(answer.response.responses[0]!.errorMessage)
  }
  const name = "listener.name.ssl.ssl.truststore.certificates"
  assert.match(await set(old, "admin", name, "damaged"), /^listener SSL: /)
  assert.match(await set(old, "stranger", name, "damaged"), /authorization failed/)
  assert.match(await set(old, "admin", "ssl.truststore.certificates", next.cert), /listener prefix/)
  assert.equal(await set(old, "admin", name, next.cert), "null")
  await node.stop()
  node = await start()
  await assert.rejects(set(old, "admin", name, next.cert), { name: "PeerError" })
  assert.equal(await set(next, "admin", name, next.cert), "null")
})
