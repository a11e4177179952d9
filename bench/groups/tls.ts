/**
 * Measures records of 1 KB over TLS 1.3.
 *
 * Both systems have the same certificate (P-256) and cipher suite, and no authorizer. Each load runs once before it is
 * measured, so that the code is compiled.
 */
import { writeFileSync } from "node:fs"
import { join } from "node:path"
import { freePort } from "../../verify/harness/free-port.js"
import { createAuthority, issueCertificate } from "../../src/core/security/tls/issue-certificates.js"
import type { WireClient } from "../../verify/harness/wire-client.js"
import { alternate, type Context, onFreshServer, warm } from "../context.js"
import type { Load } from "../generator.js"
import { settleDisk } from "../../verify/harness/machine.js"
import { inPhase } from "../measure.js"
import { host, type Server, type System, withCpu } from "../systems.js"

const partitions = 4
const recordBytes = 1000
const warmRecords = 1_500_000

interface Run {
  readonly context: Context
  readonly name: System["name"]
  readonly server: Server
  /** Without TLS. */
  readonly client: WireClient
  readonly tlsPort: number
}

export async function tls(context: Context): Promise<void> {
  const request = { name: "broker", hosts: [host], nowMs: Date.now(), days: 1 }
  const { key, cert } = await issueCertificate(await createAuthority({ ...request, name: "ca" }), request)
  const keyStore = join(context.directory, "broker.pem")
  writeFileSync(keyStore, key + cert)
  const settings = [
    "ssl.keystore.type=PEM",
    `ssl.keystore.location=${keyStore}`,
    "ssl.enabled.protocols=TLSv1.3",
    "ssl.cipher.suites=TLS_AES_256_GCM_SHA384",
    "authorizer.class.name=",
  ]
  await alternate(context, "tls", async (system) => {
    const tlsPort = await freePort()
    const listeners = [`SSL://${host}:${tlsPort}`]
    await onFreshServer(context, system.with({ listeners, settings }), (server, client) =>
      stream({ context, name: system.name, server, client, tlsPort }),
    )
  })
}

async function stream({ context, name, server, client, tlsPort }: Run): Promise<void> {
  const records = context.quick ? 500_000 : 1_000_000
  const load: Load = { port: tlsPort, tls: true, topic: "load", partitions, records, recordBytes }
  await client.createTopic("warm", partitions)
  await client.createTopic("load", partitions)
  for (const step of ["produce", "consume"] as const) {
    await context.generator[step]({ ...load, topic: "warm", records: warmRecords })
    if (step === "produce") warm(context, records * recordBytes)
    const { result, cpu } = await inPhase(context, { row: "tls-stream", bytes: records * recordBytes }, () =>
      withCpu(server, () => context.generator[step](load)),
    )
    context.samples.addLoad(`tls-${step}`, name, result.rate, cpu, records * recordBytes)
    settleDisk()
  }
}
