import assert from "node:assert/strict"
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { test } from "node:test"
import { SeededRandom } from "../../../sim/random.js"
import { contentOf, hasProblem, rangeOf, sourceOf } from "../../objects.conformance.js"
import type { S3Settings } from "../../objects.js"
import { type AccountSources, AwsAccount } from "./aws-account.js"
import { type Fault, S3Double } from "./fixtures/s3-double.js"
import { smallLimits } from "./fixtures/small-limits.js"
import { bucketAddress } from "./s3-requests.js"
import { type S3Limits, S3Store } from "./s3-store.js"
import { signed } from "./signature.js"

const nothing: AccountSources = { variables: {}, home: () => "/nonexistent", loadProvider: () => undefined }
const [small, large] = [contentOf(3000), contentOf(18_000)]

interface Setup {
  readonly double: S3Double
  readonly store: S3Store
  readonly logged: string[]
}

function rule(
  text: string,
  body: (setup: Setup) => Promise<void>,
  options: { limits?: Partial<S3Limits>; settings?: Partial<S3Settings>; sources?: Partial<AccountSources> } = {},
): void {
  test(text, async () => {
    const double = await S3Double.start()
    const logged: string[] = []
    const store = new S3Store(
      { ...double.settings, ...options.settings },
      { log: (_, message) => logged.push(message) },
      { ...smallLimits, ...options.limits },
      { ...nothing, ...options.sources },
    )
    double.objects.set("old", { data: small, token: "" })
    await body({ double, store, logged }).finally(() => [store.close(), double.close()])
  })
}

test("the signature equals that of the example in Amazon's documentation", () => {
  const emptyHash = "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"
  const headers = { host: "examplebucket.s3.amazonaws.com", range: "bytes=0-9", "x-amz-content-sha256": emptyHash }
  const { authorization } = signed(
    { method: "GET", path: "/test.txt", query: "", headers },
    { accessKeyId: "EXAMPLE", secretAccessKey: "wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY" },
    "us-east-1",
    Date.UTC(2013, 4, 24),
  )
  assert.match(authorization!, /Signature=f0e8bdb87c964420e857bd35b5d6ed310bd44f0170aba48dd91039c6036bdb41$/)
})

const plain: S3Settings = {
  kind: "s3",
  bucket: "events",
  region: undefined,
  endpoint: undefined,
  isPathStyle: undefined,
  credentials: undefined,
}

test("the bucket is in the host name at Amazon, and in the path at other endpoints", () => {
  const address = (settings: Partial<S3Settings>) => bucketAddress({ ...plain, ...settings }, "eu-west-1")
  assert.equal(address({}), "https://events.s3.eu-west-1.amazonaws.com")
  assert.equal(address({ bucket: "a.b" }), "https://s3.eu-west-1.amazonaws.com/a.b")
  assert.equal(address({ endpoint: "http://store:9000/s3/" }), "http://store:9000/s3/events")
  assert.equal(address({ endpoint: "https://store", isPathStyle: false }), "https://events.store")
})

test("credentials come from the settings, the variables, the files or the package, in this order", async (t) => {
  const home = mkdtempSync(`${tmpdir()}/ottla-aws-`)
  t.after(() => rmSync(home, { recursive: true }))
  mkdirSync(`${home}/.aws`)
  const keys = (id: string) => `aws_access_key_id = ${id}\r\naws_secret_access_key=s # comment\n`
  writeFileSync(`${home}/.aws/credentials`, `[default]\n${keys("file")}[work]\n${keys("work")}[role]\n${keys("base")}`)
  writeFileSync(`${home}/.aws/config`, "[profile work]\nregion = eu-north-1\n[profile role]\nrole_arn = arn\n")
  const provider = async () => ({ accessKeyId: "package", secretAccessKey: "s" })
  const found = async (variables: Record<string, string>, settings = plain) => {
    const account = new AwsAccount(settings, { variables, home: () => home, loadProvider: () => provider })
    const { credentials, region } = await account.get()
    return `${credentials.accessKeyId} ${credentials.secretAccessKey} ${region}`
  }
  const variables = { AWS_ACCESS_KEY_ID: "variable", AWS_SECRET_ACCESS_KEY: "s", AWS_REGION: "r1" }
  const credentials = { accessKeyId: "setting", secretAccessKey: "s" }
  assert.equal(await found(variables, { ...plain, credentials, region: "r2" }), "setting s r2")
  assert.equal(await found(variables), "variable s r1")
  assert.equal(await found({}), "file s us-east-1")
  assert.equal(await found({ AWS_PROFILE: "work" }), "work s eu-north-1")
  assert.equal(await found({ AWS_PROFILE: "role" }), "package s us-east-1")
})

test("a file in ~/.aws that is not UTF-8 is refused if the credentials or the region depend on it", async (t) => {
  const home = mkdtempSync(`${tmpdir()}/ottla-aws-`)
  t.after(() => rmSync(home, { recursive: true }))
  mkdirSync(`${home}/.aws`)
  writeFileSync(`${home}/.aws/config`, "[default]\nregion = eu-north-1\n", "utf16le")
  const account = (variables: Record<string, string>) =>
    new AwsAccount(plain, { variables, home: () => home, loadProvider: () => undefined }).get()
  const keys = { AWS_ACCESS_KEY_ID: "variable", AWS_SECRET_ACCESS_KEY: "s" }
  for (const variables of [keys, { AWS_REGION: "r1" }])
    await assert.rejects(account(variables), /\.aws\/config cannot be read: .* save it as UTF-8/)
  assert.equal((await account({ ...keys, AWS_REGION: "r1" })).region, "r1")
})

rule(
  "without credentials no request is sent, and the message lists their sources",
  async ({ store, double }) => {
    await assert.rejects(store.size("old"), hasProblem("credentials", /s3:\/\/events: .*AWS_ACCESS_KEY_ID.*install/))
    assert.deepEqual(double.seen, [])
  },
  { settings: { credentials: undefined } },
)

const renewed = { AWS_ACCESS_KEY_ID: "the-key", AWS_SECRET_ACCESS_KEY: "the-secret", AWS_SESSION_TOKEN: "token" }
rule(
  "refused credentials of the environment are searched again, once",
  async ({ store, double }) => {
    await store.size("old")
    double.secret = renewed.AWS_SECRET_ACCESS_KEY = "next-secret"
    assert.equal(await store.size("old"), small.length)
    double.secret = "unknown"
    await assert.rejects(store.size("old"), hasProblem("credentials", /after 2 tries.*variable AWS_ACCESS_KEY_ID/))
  },
  { settings: { credentials: undefined }, sources: { variables: renewed } },
)

rule("errors that another try cannot remove are reported at once, by name", async ({ store, double }) => {
  for (const [status, code, problem, message] of [
    [404, "NoSuchBucket", "no-bucket", /create the bucket/],
    [403, "AccessDenied", "denied", /read-only/],
    [403, "InvalidAccessKeyId", "credentials", /check the credentials from rsm.config/],
    [507, "XMinioStorageFull", "full", /is full/],
    [403, "QuotaExceeded", "full", /is full/],
    [301, "PermanentRedirect", "settings", /region/],
    [404, undefined, "settings", /endpoint/],
  ] as const) {
    double.fault = () => ({ status, ...(code && { code }) })
    double.seen.length = 0
    const calls = [store.put("k", sourceOf(small)), store.size("old"), store.delete("old"), store.list("")]
    await Promise.all(calls.map((call) => assert.rejects(call, hasProblem(problem, message))))
    assert.equal(double.seen.length, calls.length)
  }
})

rule("a wrong secret is not in the message", async ({ store, double }) => {
  double.secret = "other"
  await assert.rejects(store.put("k", sourceOf(large)), hasProblem("credentials", /^(?!.*the-secret).*Signature/))
})

rule("503 is tried again on new connections, and reported if it stays", async ({ store, double }) => {
  const slowDown = { status: 503, code: "SlowDown" }
  double.failNext("get", slowDown, slowDown)
  assert.deepEqual(await rangeOf(store, "old", 0, 10), small.subarray(0, 10))
  assert.equal(double.connections, 3)
  double.fault = () => slowDown
  await assert.rejects(store.size("old"), hasProblem("unavailable", /503 SlowDown .* after 6 tries/))
})

rule("a store that always fails gets few repetitions", async ({ store, double }) => {
  double.fault = () => ({ status: 500 })
  for (let i = 0; i < 40; i++) await assert.rejects(store.size("old"), hasProblem("unavailable"))
  assert.equal(double.seen.length, 40 + 100)
})

rule("a store that is not running is unavailable", async ({ store, double }) => {
  double.close()
  await assert.rejects(store.put("k", sourceOf(small)), hasProblem("unavailable", /ECONNREFUSED/))
})

rule("a wrong clock is logged once, and requests use the time of the store", async ({ store, double, logged }) => {
  double.clockOffsetMs = 3_600_000
  await store.put("k", sourceOf(large))
  assert.equal(await store.size("k"), large.length)
  assert.match(logged.join("\n"), /^the clock of this machine differs .* by 3\d{3} s[^\n]*$/)
  double.fault = () => ({ status: 403, code: "RequestTimeTooSkewed" })
  await assert.rejects(store.size("k"), hasProblem("clock", /correct the clock/))
})

rule("a truncated body is read again, and is never a result", async ({ store, double }) => {
  double.failNext("get", "truncate")
  assert.deepEqual(await rangeOf(store, "old", 5, 2000), small.subarray(5, 2005))
  double.fault = () => "truncate"
  await assert.rejects(rangeOf(store, "old", 5, 2000), hasProblem("unavailable", /truncated answer/))
  await assert.rejects(store.list(""), hasProblem("unavailable"))
  double.fault = () => ({ status: 200 })
  await assert.rejects(store.list(""), hasProblem("unavailable", /not a complete ListBucketResult/))
})

rule("a server that ignores Range gives the same results", async ({ store, double }) => {
  const data = contentOf(300_000)
  double.objects.set("k", { data, token: "" })
  double.fault = () => "whole-object"
  assert.deepEqual(await rangeOf(store, "k", 100_000, 70_000), data.subarray(100_000, 170_000))
  assert.equal(await store.size("k"), data.length)
  await assert.rejects(rangeOf(store, "k", 299_999, 2), hasProblem("too-short"))
})

rule(
  "a read without an answer is sent a second time",
  async ({ store, double }) => {
    double.failNext("get", "silence")
    assert.deepEqual(await rangeOf(store, "old", 0, 10), small.subarray(0, 10))
  },
  { limits: { hedgeMs: 5, triesMax: 1 } },
)

rule(
  "a store that does not answer is reported as slow",
  async ({ store, double }) => {
    double.fault = () => "silence"
    await assert.rejects(store.put("k", sourceOf(small)), hasProblem("unavailable", /too slow: no answer for 20 ms/))
  },
  { limits: { silenceMsMax: 20, triesMax: 2 } },
)

rule("a signal ends a read that has no answer", async ({ store, double }) => {
  const controller = new AbortController()
  double.fault = () => {
    controller.abort()
    return "silence"
  }
  await assert.rejects(store.get("old", 0, Buffer.alloc(1), controller.signal), hasProblem("closed"))
})

rule("after a lost answer an upload recognises its own object, and only that", async ({ store, double }) => {
  for (const operation of ["put", "begin", "part", "complete"] as const) double.failNext(operation, "lose-answer")
  await assert.rejects(store.put("old", sourceOf(contentOf(5))), hasProblem("exists"))
  double.failNext("put", "lose-answer")
  await store.put("small", sourceOf(small))
  await store.put("large", sourceOf(large))
  assert.deepEqual([double.objects.get("small")?.data, double.objects.get("large")?.data], [small, large])
  assert.equal(double.uploads.size, 0)
})

rule("an error in an answer with the status 200 is an error", async ({ store, double }) => {
  double.fault = (operation) => (operation === "complete" ? { status: 200, code: "InternalError" } : undefined)
  await assert.rejects(store.put("k", sourceOf(large)), hasProblem("unavailable", /InternalError/))
  assert.equal(double.uploads.size, 0)
})

rule("a server without conditional writes gets none after its first refusal", async ({ store, double }) => {
  double.fault = (_, { headers }) => (headers["if-none-match"] ? { status: 501, code: "NotImplemented" } : undefined)
  for (const key of ["a", "b"]) await store.put(key, sourceOf(small))
  assert.deepEqual(double.seen, ["put", "put", "put"])
})

rule("the parts that a failed upload could not remove are removed later", async ({ store, double }) => {
  double.fault = (operation) => (operation === "begin" ? undefined : { status: 403, code: "AccessDenied" })
  for (const key of ["a/1", "a/2", "a/3", "a/4", "b/1"])
    await assert.rejects(store.put(key, sourceOf(large)), hasProblem("denied"))
  double.fault = () => undefined
  assert.equal(await store.abortUploads("a/"), 4)
  assert.equal(double.uploads.size, 1)
})

rule("many uploads with faults end, and use no more than their memory", async ({ store, double }) => {
  const random = new SeededRandom("faults")
  const faults: Fault[] = ["lose-answer", { status: 503 }, { status: 403 }]
  double.fault = () => (random.chance(0.1) ? random.pick(faults) : undefined)
  const pieces = new Set<ArrayBufferLike>()
  const results = await Promise.allSettled(
    Array.from({ length: 40 }, async (_, i) => {
      const data = contentOf(random.int(20_000), String(i))
      const source = sourceOf(data)
      const read = (target: Buffer) => {
        if (target.buffer.byteLength === smallLimits.pieceBytes) pieces.add(target.buffer)
        return source.read(target)
      }
      await store.put(`k${i}`, { bytesMax: data.length, read })
      return data.equals(double.objects.get(`k${i}`)!.data)
    }),
  )
  for (const result of results)
    assert.ok(result.status === "fulfilled" ? result.value : hasProblem("denied")(result.reason))
  assert.ok(results.some(({ status }) => status === "fulfilled"))
  assert.equal(pieces.size, smallLimits.memoryBytes / smallLimits.pieceBytes)
})
