import assert from "node:assert/strict"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { test } from "node:test"
import { hangMs } from "../../../../verify/harness/until.js"
import { loadServerConfig } from "../../../core/config/server-config.js"
import { createNodeEnv } from "../../../core/env/node/index.js"
import { BufferPool } from "../../../core/base/buffer-pool.js"
import { SharedReceiveBuffer } from "../../../core/net/frame-reader.js"
import { PeerConnection } from "../../../core/net/peer-connection.js"
import { incrementalAlterConfigs } from "../../../core/protocol/messages/incremental-alter-configs.js"
import { createAuthority, issueCertificate } from "../../../core/security/tls/issue-certificates.js"
import { freePort } from "../../../../verify/harness/free-port.js"
import { Client } from "../../../client/index.js"
import { Node } from "../node.js"
import { Errors } from "../../../core/protocol/errors.js"
import { readClusterMetadata } from "../../../core/protocol/messages/read-cluster-metadata.js"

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
      ...{ env, clientId: "test", shared: new SharedReceiveBuffer(), pool: new BufferPool(0) },
      security: { encrypt: (connection, host) => tls.connect(connection, { host, verify: "host" }) },
    })
    const resources = [{ resourceType: 4, resourceName: "1", configs: [{ name, value, configOperation: 0 }] }]
    const answer = await peer
      .request(incrementalAlterConfigs, { resources, validateOnly: false }, { timeoutMs: hangMs })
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

test("without super.users, certificates for the controllers' hosts are nodes and others are not", async (t) => {
  const validity = { nowMs: Date.now(), days: 1 }
  const authority = await createAuthority({ name: "ca", ...validity })
  const [folder, ports] = [mkdtempSync(join(tmpdir(), "ottla-")), [await freePort(), await freePort()]]
  const env = createNodeEnv({ level: "error" })
  // The timers of nodes do not keep the process alive.
  const alive = setInterval(() => {}, 60_000)
  const nodes = await Promise.all(
    ports.map(async (port, id) => {
      const { key, cert } = await issueCertificate(authority, { name: `node-${id}`, hosts: ["127.0.0.1"], ...validity })
      const overrides = {
        "node.id": String(id),
        listeners: `SSL://127.0.0.1:0,CONTROLLER://127.0.0.1:${port}`,
        "listener.security.protocol.map": "SSL:SSL,CONTROLLER:SSL",
        "controller.quorum.voters": ports.map((each, voter) => `${voter}@127.0.0.1:${each}`).join(),
        "log.dirs": join(folder, String(id)),
        "ssl.client.auth": "required",
        "ssl.keystore.key": key,
        "ssl.keystore.certificate.chain": cert,
        "ssl.truststore.certificates": authority.cert,
      }
      return Node.start(env, loadServerConfig({ overrides }).config!, { onFatal: assert.fail })
    }),
  )
  t.after(() => Promise.all(nodes.map((node) => node.stop())).then(() => rmSync(folder, { recursive: true })))
  t.after(() => clearInterval(alive))
  for (const [hosts, expected] of [
    [[], Errors.CLUSTER_AUTHORIZATION_FAILED],
    [["127.0.0.1"], Errors.NONE],
  ] as const) {
    const tls = { ...(await issueCertificate(authority, { name: "other", hosts, ...validity })), ca: authority.cert }
    const address = nodes[0]!.endpoints[0]!
    await using client = new Client({ bootstrap: `127.0.0.1:${address.port}`, tls })
    const peer = client.admin().connectTo(address)
    const { response } = await peer.request(readClusterMetadata, readClusterMetadata.request.create(), {
      timeoutMs: hangMs,
    })
    peer.close()
    assert.equal(response.errorCode, expected)
  }
})
