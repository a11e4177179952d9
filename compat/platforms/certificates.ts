/** Checks that TLS accepts a trusted server and no untrusted certificate, with the runtime that runs this file. */
import assert from "node:assert/strict"
import { createNodeEnv } from "../../src/core/env/node/index.js"
import { NodeTlsContext } from "../../src/core/env/node/tls-context.js"
import type { ClientAuth, TlsMaterial } from "../../src/core/env/tls.js"
import { createAuthority, dayMs, issueCertificate } from "../../src/core/security/tls/issue-certificates.js"
import { CertificateStore } from "../../src/core/security/tls/certificate-store.js"
import { createBroker } from "../../src/programs/testing/index.js"

const env = createNodeEnv()
const { network } = env
const host = "127.0.0.1"
const request = { name: "node", hosts: [host], nowMs: Date.now(), days: 1 }
const authority = await createAuthority({ ...request, name: "ca" })
const good = await issueCertificate(authority, request)
const untrusted: Record<string, TlsMaterial> = {
  expired: await issueCertificate(authority, { ...request, nowMs: Date.now() - 2 * dayMs }),
  foreign: await issueCertificate(await createAuthority({ ...request, name: "other" }), request),
}
const contextOf = (material: TlsMaterial): NodeTlsContext => new NodeTlsContext({ ...material, ca: authority.cert })

async function handshake(server: TlsMaterial, client: TlsMaterial, clientAuth: ClientAuth): Promise<void> {
  let accept!: (accepted: Promise<unknown>) => void
  const accepted = new Promise((resolve) => (accept = resolve))
  const { port } = await network.listen({ host, port: 0 }, (plain) =>
    accept(contextOf(server).accept(plain, clientAuth)),
  )
  await Promise.all([
    accepted,
    contextOf(client).connect(await network.connect({ host, port }), { host, verify: "host" }),
  ])
}

await handshake(good, {}, "none")
if ("deno" in process.versions) {
  const settings: Record<string, string> = { "ssl.keystore.key": good.key, "ssl.keystore.certificate.chain": good.cert }
  const open = (needsKey: boolean) => CertificateStore.open(env, (name) => settings[name], { name: "test", needsKey })
  await open(false)
  await assert.rejects(open(true), /Deno cannot serve TLS/)
  await assert.rejects(createBroker({ tls: true }), /Deno cannot serve TLS/)
} else await handshake(good, good, "required")
for (const [name, material] of Object.entries(untrusted)) {
  await assert.rejects(handshake(material, {}, "none"), `${name} server`)
  for (const clientAuth of ["required", "requested"] as const)
    await assert.rejects(handshake(good, material, clientAuth), `${name} client, ${clientAuth}`)
}
process.exit(0)
