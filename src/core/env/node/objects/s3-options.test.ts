import assert from "node:assert/strict"
import { once } from "node:events"
import { mkdtempSync, rmSync, writeFileSync } from "node:fs"
import { createServer } from "node:https"
import type { AddressInfo } from "node:net"
import { tmpdir } from "node:os"
import { type TestContext, test } from "node:test"
import { hangMs } from "../../../../../verify/harness/until.js"
import { createAuthority, issueCertificate } from "../../../security/tls/issue-certificates.js"
import { contentOf, hasProblem, rangeOf, sourceOf } from "../../objects.conformance.js"
import type { S3Settings } from "../../objects.js"
import { ProxyDouble } from "./fixtures/proxy-double.js"
import { S3Double } from "./fixtures/s3-double.js"
import { smallLimits } from "./fixtures/small-limits.js"
import { proxyFor } from "./http-routes.js"
import { redirectTarget } from "./s3-redirects.js"
import { S3Store } from "./s3-store.js"

const [small, large] = [contentOf(3000), contentOf(18_000)]

function closing<T extends { close(): unknown }>(t: TestContext, resource: T): T {
  t.after(() => void resource.close())
  return resource
}

function open(
  t: TestContext,
  double: S3Double,
  settings: Partial<S3Settings> = {},
  variables = {},
  limits = smallLimits,
): S3Store {
  const sources = { variables, home: () => "/nonexistent", loadProvider: () => undefined }
  return closing(t, new S3Store({ ...double.settings, ...settings }, { log() {} }, limits, sources))
}

async function putBoth(store: S3Store, double: S3Double): Promise<void> {
  double.objects.clear()
  await store.put("small", sourceOf(small))
  await store.put("large", sourceOf(large))
  assert.deepEqual(
    [...double.objects.values()].map(({ data }) => data),
    [small, large],
  )
}

test("the variables name the proxy of each protocol and its exceptions, and the setting replaces them", () => {
  const variables = {
    https_proxy: "secure:1",
    HTTP_PROXY: "http://plain:2",
    NO_PROXY: ".corp, Store:9000,10.0.0.0/8,::1",
  }
  const proxyOf = (url: string, setting?: string) => proxyFor(new URL(url), setting, variables)?.host
  for (const host of ["corp", "s3.corp:1", "store:9000", "10.1.2.3", "[::1]:9"])
    assert.equal(proxyOf(`http://${host}`), undefined, host)
  for (const host of ["notcorp", "store", "11.0.0.1"]) assert.equal(proxyOf(`http://${host}`), "plain:2", host)
  assert.equal(proxyOf("https://store"), "secure:1")
  assert.deepEqual([proxyOf("https://store", "none"), proxyOf("http://corp", "http://own")], [undefined, "own"])
  assert.equal(proxyFor(new URL("http://store"), undefined, { ...variables, no_proxy: "*" }), undefined)
})

test("requests go through the proxy with its login, which no message has", async (t) => {
  const double = closing(t, await S3Double.start())
  const proxy = closing(t, await ProxyDouble.start(Number(new URL(double.settings.endpoint!).port)))
  await putBoth(open(t, double, { proxy: undefined }, { HTTP_PROXY: proxy.url }), double)
  assert.equal(proxy.seen.length, double.seen.length)
  const refused = open(t, double, { proxy: proxy.url.replace("p%40ss", "hidden") })
  await assert.rejects(refused.size("small"), hasProblem("settings", /^(?!.*hidden).*407, through the proxy 127/))
})

test("a tunnel checks the certificate of the store, reports a refusal, and ends with its call", {
  timeout: hangMs,
}, async (t) => {
  const double = closing(t, await S3Double.start())
  const wanted = { name: "store", hosts: ["127.0.0.1"], nowMs: Date.now(), days: 1 }
  const server = closing(t, createServer(await issueCertificate(await createAuthority(wanted), wanted)))
  await once(server.listen(0, "127.0.0.1"), "listening")
  const { port } = server.address() as AddressInfo
  const proxy = closing(t, await ProxyDouble.start(port))
  // No time limit of the store passes during the test, so only the signal can end a call that the proxy ignores.
  const limits = { ...smallLimits, silenceMsMax: 2 * hangMs, tryMsMax: 2 * hangMs }
  const through = (url: string): S3Store =>
    open(t, double, { endpoint: `https://127.0.0.1:${port}`, proxy: url }, {}, limits)
  await assert.rejects(through(proxy.url).size("k"), hasProblem("settings", /NODE_EXTRA_CA_CERTS/))
  assert.equal(proxy.seen[0], `CONNECT 127.0.0.1:${port}`)
  await assert.rejects(through(proxy.url.replace("me", "you")).size("k"), hasProblem("settings", /refuses .* 407/))
  const controller = new AbortController()
  proxy.onSilence = () => controller.abort()
  await assert.rejects(through(proxy.url).put("k", sourceOf(small), controller.signal), hasProblem("closed"))
})

test("307 is followed with a new signature, but not to another host and not for ever", async (t) => {
  const [first, second] = [closing(t, await S3Double.start()), closing(t, await S3Double.start())]
  let origin = second.settings.endpoint!
  first.fault = (_, { url }) => ({ status: 307, location: origin + url })
  const store = open(t, first)
  await putBoth(store, second)
  assert.deepEqual(await rangeOf(store, "large", 5, 10), large.subarray(5, 15))
  second.seen.length = 0
  origin = origin.replace("127.0.0.1", "localhost")
  await assert.rejects(store.size("small"), hasProblem("settings", /to the other host localhost/))
  assert.deepEqual(second.seen, [])
  origin = ""
  await assert.rejects(store.size("small"), hasProblem("unavailable", /more than 3 redirects/))
})

test("a redirect of Amazon may lead only to the same bucket, with TLS", () => {
  const target = (location: string): URL =>
    redirectTarget(new URL("https://events.s3.amazonaws.com/k"), location, "events")
  for (const host of ["events.s3.eu-west-1.amazonaws.com", "events.s3-us-west-2.amazonaws.com"])
    assert.equal(target(`https://${host}/k`).host, host)
  for (const host of ["other.s3.amazonaws.com", "s3-x.us-east-1.elb.amazonaws.com", "events.s3.amazonaws.com.example"])
    assert.throws(() => target(`https://${host}/k`), /other host/)
  assert.throws(() => target("http://events.s3.amazonaws.com/k"), /without TLS/)
})

test("encryption and storage class are in the first request of each upload, and in no other", async (t) => {
  const double = closing(t, await S3Double.start())
  const names = ["server-side-encryption", "server-side-encryption-aws-kms-key-id", "storage-class"]
  const seen = new Set<string>()
  double.fault = (operation, { headers }) =>
    void seen.add(`${operation} ${names.flatMap((name) => headers[`x-amz-${name}`] ?? [])}`)
  await putBoth(open(t, double, { encryption: "aws:kms", encryptionKeyId: "k", storageClass: "STANDARD_IA" }), double)
  assert.deepEqual([...seen], ["put aws:kms,k,STANDARD_IA", "begin aws:kms,k,STANDARD_IA", "part ", "complete "])
})

test("a service that refuses checksums works without them, and the error names the setting", async (t) => {
  const double = closing(t, await S3Double.start())
  double.proof = "md5"
  double.fault = (_, { method, headers }) =>
    /checksum/.test(Object.keys(headers).join()) || (method === "PUT" && !headers["content-md5"])
      ? { status: 400, code: "UnknownChecksum" }
      : undefined
  await assert.rejects(putBoth(open(t, double), double), hasProblem("settings", /checksum.check.enabled=false/))
  await putBoth(open(t, double, { sendsChecksums: false }), double)
})

test("the file with the credentials is read again, and its last keys count while it is empty", async (t) => {
  const double = closing(t, await S3Double.start())
  const folder = mkdtempSync(`${tmpdir()}/ottla-aws-`)
  t.after(() => rmSync(folder, { recursive: true }))
  const credentialsFile = `${folder}/keys`
  const store = open(t, double, { credentials: undefined, credentialsFile })
  await assert.rejects(store.size("k"), hasProblem("credentials", /keys gives no credentials: ENOENT/))
  writeFileSync(credentialsFile, "aws.access.key.id=the-key\naws.secret.access.key=é\n", "latin1")
  await assert.rejects(store.size("k"), hasProblem("credentials", /keys gives no credentials: .* save it as UTF-8/))
  for (const secret of ["first", "second"]) {
    double.secret = `${secret}=`
    writeFileSync(
      credentialsFile,
      `rsm.config.storage.aws.access.key.id = the-key\r\naws.secret.access.key=${secret}\\=\n`,
    )
    await putBoth(store, double)
  }
  writeFileSync(credentialsFile, "")
  double.failNext("put", { status: 403, code: "ExpiredToken" })
  await putBoth(store, double)
})

for (const proof of ["checksum", "md5", "none"] as const)
  test(`an upload with wrong bytes fails and leaves no object, if the proof of the service is ${proof}`, async (t) => {
    const double = closing(t, await S3Double.start())
    double.proof = proof
    const store = open(t, double)
    await putBoth(store, double)
    assert.equal(double.seen.includes("get"), proof === "none")
    for (const damage of [(body: Buffer) => body.fill(7, 9, 19), (body: Buffer) => body.subarray(0, -1)])
      for (const data of [small, large])
        for (const fault of [undefined, "lose-answer"] as const) {
          // Of several parts, only the last one.
          double.damage = (body) => (body.length < smallLimits.partBytes ? damage(body) : body)
          double.failNext(data === small ? "put" : "complete", fault)
          await assert.rejects(store.put("k", sourceOf(data)), hasProblem("unavailable", /BadDigest|other bytes/))
          assert.equal(double.objects.has("k"), false)
        }
  })
