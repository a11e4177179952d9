/** Checks each option of the S3 client with a broker and MinIO. The broker tiers records, and reads them from there. */
import { randomBytes } from "node:crypto"
import { writeFileSync } from "node:fs"
import { join } from "node:path"
import { ProxyDouble } from "../../src/core/env/node/objects/fixtures/proxy-double.js"
import { createAuthority, issueCertificate } from "../../src/core/security/tls/issue-certificates.js"
import { BrokerProcess, type Settings } from "../../verify/harness/broker-process.js"
import { until } from "../../verify/harness/until.js"
import { Site } from "../mirror/steps.js"
import { expect, expectEqual, temporaryDirectory } from "../work.js"
import { type Behaviour, type Front, startFront } from "./s3-front.js"
import { S3Server } from "./s3-servers.js"

/** The segment of "large" is uploaded in parts. */
const recordCounts = { small: 1, large: 36 }
const value = randomBytes(1_000_000)

interface Case extends Behaviour {
  /** Without `rsm.config.storage.`. */
  settings?(proxy: string): Settings
  variables?(proxy: string): Settings
  /** Runs when the records are written. */
  meanwhile?(broker: BrokerProcess): Promise<void>
  /** Checks and returns the figures. */
  result(front: Front, proxied: readonly string[]): string
}

function some(count: number, what: string): string {
  expect(count > 0, `no ${what}`)
  return `${count} ${what}`
}

function stored({ reads }: Front, header: string, wanted: string): string {
  expectEqual([...new Set(reads.map((headers) => headers[header]))], [wanted], header)
  return `MinIO says ${wanted}`
}

async function casesFor(server: S3Server): Promise<Record<string, Case>> {
  const folder = temporaryDirectory("s3-options")
  const [authorityFile, keysFile] = [join(folder, "authority.pem"), join(folder, "keys.properties")]
  const wanted = { name: "store", hosts: ["127.0.0.1"], nowMs: Date.now(), days: 1 }
  const authority = await createAuthority(wanted)
  writeFileSync(authorityFile, authority.cert)
  const { accessKeyId, secretAccessKey } = server.settings().credentials!
  const writeKeys = (secret: string): void =>
    writeFileSync(keysFile, `aws.access.key.id=${accessKeyId}\naws.secret.access.key=${secret}\n`)
  writeKeys("outdated")
  const damaged = new Set<string>()
  return {
    HTTP_PROXY: { variables: (HTTP_PROXY) => ({ HTTP_PROXY }), result: (_, { length }) => some(length, "requests") },
    "proxy setting with TLS": {
      tls: await issueCertificate(authority, wanted),
      settings: (proxy) => ({ "s3.proxy.url": proxy }),
      variables: () => ({ NODE_EXTRA_CA_CERTS: authorityFile }),
      result: ({ reads }, { length }) => `${some(length, "tunnels")} for the uploads and ${reads.length} reads`,
    },
    "307 and NO_PROXY": {
      variables: (HTTP_PROXY) => ({ HTTP_PROXY, NO_PROXY: "127.0.0.0/8" }),
      answer: ({ url }) => [307, { location: server.settings().endpoint! + url }],
      result({ ownAnswers }, proxied) {
        expectEqual(proxied, [], "the requests of the proxy")
        return `${some(ownAnswers, "redirects")}, 0 through the proxy`
      },
    },
    "required encryption": {
      settings: () => ({ "s3.server.side.encryption": "aws:kms", "s3.sse.kms.key.id": "ottla-key" }),
      answer: ({ method, url, headers }) =>
        /^P/.test(method!) && !url!.includes("uploadId") && !headers["x-amz-server-side-encryption"]
          ? [403]
          : undefined,
      result: (front) => stored(front, "x-amz-server-side-encryption", "aws:kms"),
    },
    "storage class, checksums refused": {
      settings: () => ({ "s3.storage.class": "REDUCED_REDUNDANCY" }),
      answer: ({ headers }) => (/checksum/.test(Object.keys(headers).join()) ? [400] : undefined),
      result: (front) => `${stored(front, "x-amz-storage-class", "REDUCED_REDUNDANCY")}, ${front.ownAnswers} refusals`,
    },
    "credentials file": {
      settings: () => ({ "aws.access.key.id": "", "aws.secret.access.key": "", "aws.credentials.file": keysFile }),
      async meanwhile(broker) {
        await broker.until("the keys are refused", () => broker.output.includes("SignatureDoesNotMatch"))
        writeKeys(secretAccessKey)
      },
      result: () => "new keys without a restart",
    },
    "CRC-32C": {
      settings: () => ({ "aws.checksum.check.enabled": "true" }),
      answer: ({ method, headers }) => (method === "PUT" && !headers["x-amz-checksum-crc32c"] ? [400] : undefined),
      result: ({ ownAnswers }) => `${ownAnswers} uploads without it`,
    },
    "checksums ignored": {
      damage(body, path) {
        const kind = path.includes("partNumber") ? "part" : "whole"
        if (body.length < value.length || damaged.has(kind)) return
        damaged.add(kind)
        body[5000]! ^= 1
      },
      result() {
        expectEqual(damaged.size, 2, "the damaged uploads")
        return "2 damaged uploads (whole, part) repeated"
      },
    },
  }
}

async function tierAndRead(site: Site, meanwhile: () => Promise<void> | undefined): Promise<void> {
  await using producer = site.client.producer({ compression: "none" })
  for (const [topic, count] of Object.entries(recordCounts)) {
    await site.createTopic(topic, 1, { "remote.storage.enable": "true" })
    for (let left = count; left > 0; left--) await producer.send({ topic, value })
    const changes = [{ name: "local.retention.ms", value: "1" }]
    await site.admin.incrementalAlterConfigs([{ type: "topic", name: topic, changes }])
  }
  await meanwhile()
  for (const [topic, count] of Object.entries(recordCounts)) {
    await until(`${topic} is only in the store`, async () => {
      const local = (await site.admin.listOffsets([{ topic, partition: 0, at: "earliestLocal" }]))[0]!
      return local.error === undefined && Number(local.offset) === count
    })
    await using consumer = site.client.consumer({ topics: [topic], until: "latest" })
    let right = 0
    for await (const record of consumer) if (record.value?.equals(value)) right++
    expectEqual(right, count, `the right records of ${topic}`)
  }
}

async function runCase(server: S3Server, each: Case): Promise<string> {
  const front = await startFront(server, each)
  const proxy = await ProxyDouble.start(front.port)
  const endpoint = `${each.tls ? "https" : "http"}://127.0.0.1:${front.port}`
  const own = Object.entries({ "s3.endpoint.url": endpoint, "s3.proxy.url": "", ...each.settings?.(proxy.url) })
  const broker = await BrokerProcess.start({
    settings: {
      ...server.brokerSettings(),
      ...Object.fromEntries(own.map(([name, text]) => [`rsm.config.storage.${name}`, text])),
      "rlmm.config.remote.log.metadata.topic.num.partitions": "1",
      "remote.log.manager.task.interval.ms": "200",
      "log.retention.check.interval.ms": "200",
      "log.initial.task.delay.ms": "0",
    },
    spawn: { env: { PATH: process.env.PATH, HOME: temporaryDirectory("home"), ...each.variables?.(proxy.url) } },
  })
  const site = new Site(broker.bootstrap)
  try {
    await tierAndRead(site, () => each.meanwhile?.(broker))
    return each.result(front, proxy.seen)
  } catch (error) {
    throw new Error(`${error}\n${broker.lastLines}`, { cause: error })
  } finally {
    await site.client.close()
    await broker.kill()
    proxy.close()
    front.close()
  }
}

export async function checkS3Options(): Promise<string> {
  const server = await S3Server.start("minio")
  const notes = [`${recordCounts.small + recordCounts.large} MB tiered and read in each case`]
  try {
    for (const [name, each] of Object.entries(await casesFor(server))) {
      const note = await runCase(server, each).catch((error: Error) =>
        Promise.reject(new Error(`${name}: ${error.message}`)),
      )
      notes.push(`${name}: ${note}`)
    }
    return notes.join("; ")
  } finally {
    await server.kill()
  }
}
