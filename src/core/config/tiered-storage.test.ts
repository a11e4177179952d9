import assert from "node:assert/strict"
import { test } from "node:test"
import { describeBroker } from "./describe.js"
import { logConfigOf } from "./log-config.js"
import { loadServerConfig } from "./server-config.js"
import { tieredStorageOf } from "./tiered-storage.js"

const load = (lines: string) =>
  loadServerConfig({
    properties: `remote.log.storage.system.enable=true\n${lines.replaceAll("~", "rsm.config.storage.")}`,
  })
const layersOf = (values: ReadonlyMap<string, string>) => ({
  dynamicBroker: new Map(),
  dynamicDefaultBroker: new Map(),
  static: values,
})

const aiven = `
~backend.class=io.aiven.kafka.tieredstorage.storage.s3.S3Storage
~s3.bucket.name=events
~s3.region=eu-west-1
~s3.endpoint.url=http://127.0.0.1:9000
~s3.path.style.access.enabled=TRUE
~aws.access.key.id=the-key
~aws.secret.access.key=the-secret
rsm.config.key.prefix=production/
rsm.config.fetch.chunk.cache.path=/cache
rsm.config.chunk.size=4194304
rlmm.config.remote.log.metadata.topic.replication.factor=1`

test("the settings of Aiven's plugin select the bucket", () => {
  const { config, warnings } = load(aiven)
  assert.deepEqual(warnings, ["rsm.config.chunk.size is set, but has no effect in this version"])
  assert.deepEqual(tieredStorageOf(config!), {
    store: {
      kind: "s3",
      bucket: "events",
      region: "eu-west-1",
      endpoint: "http://127.0.0.1:9000",
      isPathStyle: true,
      credentials: { accessKeyId: "the-key", secretAccessKey: "the-secret" },
      sendsChecksums: false,
    },
    keyPrefix: "production/",
    cacheBytes: 2 ** 30,
    cachePath: "/cache",
    deleteDelayMs: 600_000,
    metadataTopic: {
      partitions: 50,
      replicationFactor: 1,
      replicationFactorIsDefault: false,
      minIsr: 2,
      minIsrIsDefault: true,
    },
  })
})

test("uploads have a CRC-32C by default only without an endpoint, and the setting decides in both cases", () => {
  const endpoint = "~s3.endpoint.url=https://store.example.com"
  for (const [lines, expected] of [
    ["", true],
    [endpoint, false],
    ["~aws.checksum.check.enabled=false", false],
    [`${endpoint}\n~aws.checksum.check.enabled=TRUE`, true],
  ] as const) {
    const { store } = tieredStorageOf(load(`~s3.bucket.name=events\n${lines}`).config!)!
    assert.equal(store.kind === "s3" && (store.sendsChecksums ?? true), expected, lines)
  }
})

test("DescribeConfigs does not return the credentials", () => {
  assert.doesNotMatch(JSON.stringify(describeBroker(layersOf(load(aiven).config!.values))), /the-key|the-secret/)
})

test("a directory needs one setting, and a bucket alone enables nothing", () => {
  assert.deepEqual(tieredStorageOf(load("~root=/tier").config!)?.store, { kind: "directory", path: "/tier" })
  assert.equal(tieredStorageOf(load("~s3.bucket.name=b1\nremote.log.storage.system.enable=false").config!), undefined)
})

test("a file without a store that Ottla supports starts without tiered storage, and a warning says why", () => {
  for (const [lines, message] of [
    ["", /no store; set .*bucket.name to a bucket, or .*root to a directory/],
    ["~backend.class=S3Storage\n~root=/tier", /no store; set \S+bucket.name to a bucket$/],
    ["~backend.class=io.aiven.kafka.tieredstorage.storage.gcs.GcsStorage", /GcsStorage is not available/],
    ["~root=/tier\nrsm.config.encryption.enabled=true", /does not encrypt/],
  ] as const) {
    const { config, warnings } = load(lines)
    assert.equal(tieredStorageOf(config!), undefined)
    assert.match(warnings.find((each) => each.startsWith("tiered storage is off"))!, message)
  }
})

test("a topic that inherits compaction is not tiered", () => {
  const layers = layersOf(new Map([["log.cleanup.policy", "compact"]]))
  assert.equal(logConfigOf(layers, new Map([["remote.storage.enable", "true"]])).remoteStorage, false)
})

test("settings that cannot work stop the start, and the message names them", () => {
  for (const [lines, message] of [
    ["~root=/tier\n~s3.bucket.name=events", /are both set/],
    ["~root=/tier\nrsm.config.key.prefix=a/../b", /key.prefix/],
    ["~root=/tier\nrsm.config.key.prefix=/a", /key.prefix/],
    ["~root=/tier\nrsm.config.fetch.chunk.cache.size=-1", /needs a limit/],
    ["~s3.bucket.name=s3://events", /only the name of the bucket/],
    ["~s3.bucket.name=events\n~s3.endpoint.url=localhost:9000", /endpoint.url: write it as/],
    ["~s3.bucket.name=events\n~s3.endpoint.url=https://me:the-secret@localhost", /endpoint.url: write it as/],
    ["~s3.bucket.name=events\n~aws.secret.access.key=the-secret", /set both/],
  ] as const) {
    const errors = load(lines).errors.join()
    assert.match(errors, message)
    assert.doesNotMatch(errors, /the-secret/)
  }
})

test("local retention is the total one by default, and never above it", () => {
  const local = (settings: Record<string, string>) => {
    const layers = layersOf(new Map([["log.local.retention.bytes", "500"]]))
    const { localRetentionMs, localRetentionBytes } = logConfigOf(layers, new Map(Object.entries(settings)))
    return [localRetentionMs, localRetentionBytes]
  }
  assert.deepEqual(local({}), [604_800_000, 500])
  assert.deepEqual(local({ "retention.ms": "-1", "retention.bytes": "100" }), [-1, 100])
  assert.deepEqual(local({ "local.retention.ms": "5", "local.retention.bytes": "-2" }), [5, -1])
})

test("options of S3 that cannot work are named, without the password of a proxy", () => {
  const withBucket = (lines: string) => load(`~s3.bucket.name=events\n${lines}`)
  assert.match(withBucket("~s3.proxy.url=socks5://me:hidden@proxy").errors.join(), /^(?!.*hidden).*s3.proxy.url/)
  assert.match(withBucket("~s3.sse.kms.key.id=k").errors.join(), /needs .*encryption=aws:kms/)
  const { config, warnings } = withBucket("~s3.storage.class=GLACIER")
  assert.match(warnings.join(), /could not read objects in GLACIER/)
  assert.ok(!("storageClass" in tieredStorageOf(config!)!.store))
})
