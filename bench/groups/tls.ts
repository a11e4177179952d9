/**
 * Measures records of 1 KB over TLS 1.3, and new connections with TLS and SCRAM.
 *
 * Both systems have the same certificate (P-256) and cipher suite, and no authorizer. Each load runs once before it is
 * measured, so that the code is compiled.
 */
import { writeFileSync } from "node:fs"
import { join } from "node:path"
import { setTimeout as sleep } from "node:timers/promises"
import { fileURLToPath } from "node:url"
import { freePort } from "../../verify/harness/free-port.js"
import { alterUserScramCredentials } from "../../src/core/protocol/messages/alter-user-scram-credentials.js"
import { iterationsMin, saltPassword, scramMechanisms } from "../../src/core/security/sasl/scram.js"
import { createAuthority, issueCertificate } from "../../src/core/security/tls/issue-certificates.js"
import { WireClient } from "../../verify/harness/wire-client.js"
import { alternate, type Context, onFreshServer, warm } from "../context.js"
import type { Load } from "../generator.js"
import { settleDisk } from "../../verify/harness/machine.js"
import { makeBatch } from "../make-batch.js"
import { inPhase } from "../measure.js"
import { quantile } from "../../verify/harness/statistics.js"
import { host, type Server, type System, withCpu } from "../systems.js"

const partitions = 4
const recordBytes = 1000
const warmRecords = 1_500_000
const user = { mechanism: scramMechanisms["SCRAM-SHA-512"], username: "bench", password: "secret" } as const
const loginsSource = fileURLToPath(new URL("../../../bench/logins.c", import.meta.url))

interface Run {
  readonly context: Context
  readonly name: System["name"]
  readonly server: Server
  /** Without TLS. */
  readonly client: WireClient
  readonly tlsPort: number
  readonly saslPort: number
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
    `sasl.enabled.mechanisms=${user.mechanism.name}`,
    "listener.name.sasl_ssl.scram-sha-512.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required;",
    "authorizer.class.name=",
  ]
  await alternate(context, "tls", async (system) => {
    const [tlsPort, saslPort] = [await freePort(), await freePort()]
    const listeners = [`SSL://${host}:${tlsPort}`, `SASL_SSL://${host}:${saslPort}`]
    await onFreshServer(context, system.with({ listeners, settings }), async (server, client) => {
      const run = { context, name: system.name, server, client, tlsPort, saslPort }
      if (context.rows.has("tls-stream")) await stream(run)
      if (context.rows.has("tls-logins")) await logins(run)
    })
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

async function logins({ context, name, server, client, tlsPort, saslPort }: Run): Promise<void> {
  const salt = Buffer.from("salt")
  const saltedPassword = saltPassword(user.mechanism, user.password, salt, iterationsMin)
  await client.request(alterUserScramCredentials, 0, {
    deletions: [],
    upsertions: [
      { name: user.username, mechanism: user.mechanism.code, iterations: iterationsMin, salt, saltedPassword },
    ],
  })
  // When the broker knows the topic, it also knows the user.
  await client.createTopic("one", 1)
  await client.append("one", 0, makeBatch(1, recordBytes))
  const program = join(context.directory, "logins")
  await context.processes.run("cc", ["-O2", "-pthread", "-o", program, loginsSource, "-lssl", "-lcrypto"])
  const args = [String(saslPort), user.username, saltedPassword.toString("hex")]
  const logIn = async (durationMs: number): Promise<number> =>
    Number(await context.processes.run(program, [...args, String(durationMs)]))
  const durationMs = 3000
  await fetchDuring(tlsPort, () => logIn(context.quick ? durationMs : 3 * durationMs))
  const busy = await fetchDuring(tlsPort, () =>
    inPhase(context, { row: "tls-logins" }, () => withCpu(server, () => logIn(durationMs))),
  )
  const { result: count, cpu } = busy.result
  context.samples.add("tls-logins/rate", name, (count / durationMs) * 1000)
  context.samples.add("tls-logins/cpu", name, cpu && (cpu / count) * 1e6)
  context.samples.add("tls-logins/p99", name, busy.p99)
  context.samples.add("tls-logins/quiet-p99", name, (await fetchDuring(tlsPort, () => sleep(1000))).p99)
}

/** Fetches one record again and again while `work` runs. A produce request would mostly measure the disk. */
export async function fetchDuring<T>(
  port: number,
  work: () => Promise<T>,
  options = { tls: true },
): Promise<{ result: T; p99: number | undefined }> {
  const client = await WireClient.connect({ host, port }, options)
  const fetchOne = () =>
    client.fetchAll("one", [{ partition: 0, offset: 0 }], { maxWaitMs: 0, minBytes: 1, partitionMaxBytes: 1 << 20 })
  await fetchOne()
  const times: number[] = []
  let isDone = false
  const measure = async (): Promise<void> => {
    while (!isDone) {
      const startMs = performance.now()
      await fetchOne()
      times.push(performance.now() - startMs)
      await sleep(5)
    }
    client.close()
  }
  const working = work().finally(() => {
    isDone = true
  })
  const [result] = await Promise.all([working, measure()])
  return { result, p99: quantile(times, 0.99) }
}
