import assert from "node:assert/strict"
import { randomUUID } from "node:crypto"
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { test } from "node:test"
import { simulate } from "../sim/world.js"
import type { Env } from "./env.js"
import { createNodeEnv } from "./node/index.js"
import { DirectoryStore } from "./node/objects/directory-store.js"
import { S3Double } from "./node/objects/fixtures/s3-double.js"
import { smallLimits } from "./node/objects/fixtures/small-limits.js"
import { withObjects } from "./node/objects/index.js"
import { S3Store } from "./node/objects/s3-store.js"
import {
  contentOf,
  hasProblem,
  listAll,
  objectStoreRules,
  rangeOf,
  type StoreUnderTest,
  sourceOf,
} from "./objects.conformance.js"
import type { ObjectStore, S3Settings } from "./objects.js"

const env = withObjects(createNodeEnv({ native: false }))
const bucket = (name: string): S3Settings => ({
  kind: "s3",
  bucket: name,
  region: undefined,
  endpoint: undefined,
  isPathStyle: undefined,
  credentials: undefined,
})

async function inDirectory(body: (store: ObjectStore, path: string) => Promise<void>): Promise<void> {
  const folder = mkdtempSync(join(tmpdir(), "ottla-objects-"))
  const path = join(folder, "new", "tier")
  await body(env.objects!.open({ kind: "directory", path }), path).finally(() => rmSync(folder, { recursive: true }))
}

const stores: Record<string, (rule: (subject: StoreUnderTest) => Promise<void>) => Promise<void>> = {
  async simulated(rule) {
    for (let seed = 0; seed < 5; seed++)
      await simulate(seed, (world) => {
        world.objects.bucket("events")
        return rule({ store: world.addNode("a").env.objects!.open(bucket("events")), prefix: "", largeBytes: 50_000 })
      })
  },
  directory: (rule) => inDirectory((store) => rule({ store, prefix: "p/", largeBytes: 3 << 20 })),
  async "S3 double"(rule) {
    const double = await S3Double.start()
    const store = new S3Store(double.settings, env.log, smallLimits)
    await rule({ store, prefix: "p/", largeBytes: 5 * smallLimits.partBytes }).finally(() => double.close())
  },
}

// Such as http://127.0.0.1:9000/bucket. The credentials are in AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY.
const address = process.env.OTTLA_TEST_S3
if (address)
  stores[address] = async (rule) => {
    const { origin, pathname } = new URL(address)
    const open = () => env.objects!.open({ ...bucket(pathname.slice(1)), endpoint: origin })
    const [store, cleaner, prefix] = [open(), open(), `ottla-test/${randomUUID()}/`]
    await rule({ store, prefix, largeBytes: 33 << 20 }).finally(async () => {
      for (const { key } of await listAll(cleaner, prefix)) await cleaner.delete(key)
    })
  }

for (const [name, withStore] of Object.entries(stores))
  for (const [text, rule] of Object.entries(objectStoreRules)) test(`${name}: ${text}`, () => withStore(rule))

test("directory: the last deletion removes the folders of its key, and no key leaves the root", () =>
  inDirectory(async (store, path) => {
    await store.put("a/b/c", sourceOf(contentOf(1)))
    await store.delete("a/b/c")
    assert.deepEqual(readdirSync(path), [])
    await assert.rejects(store.put("../c", sourceOf(contentOf(1))), hasProblem("settings"))
    writeFileSync(join(path, "a"), "")
    await assert.rejects(store.put("a/b", sourceOf(contentOf(1))), hasProblem("settings", /not a directory/))
  }))

const onSimulatedDisk = (nodeEnv: Env) => new DirectoryStore("/new/tier", nodeEnv, () => Promise.reject(new Error()))

test("directory: after a power cut an object is complete or missing, and a confirmed one is complete", async () => {
  const data = contentOf(20_000)
  const seen = { confirmed: 0, uploads: 0 }
  for (let seed = 0; seed < 60; seed++)
    await simulate(seed, async (world) => {
      const node = world.addNode("a")
      const first = onSimulatedDisk(node.env)
      const confirmed: string[] = []
      void (async () => {
        for (let i = 0; ; i++) await first.put(`t/${i}/k`, sourceOf(data)).then(() => confirmed.push(`t/${i}/k`))
      })()
      await world.sleep(world.random.int(60_000) / 1000)
      node.crash("power")
      const store = onSimulatedDisk(node.restart())
      const keys = (await listAll(store, "")).map(({ key }) => key)
      for (const key of [...keys, ...confirmed]) assert.ok(data.equals(await rangeOf(store, key, 0, data.length)))
      seen.confirmed += confirmed.length
      seen.uploads += await store.abortUploads("t/")
      assert.equal(await store.abortUploads(""), 0)
    })
  assert.ok(seen.confirmed > 0 && seen.uploads > 0, JSON.stringify(seen))
})

test("directory: a full disk is reported by name, and the upload frees its space", () =>
  simulate(1, async (world) => {
    const store = onSimulatedDisk(world.addNode("a", { disk: { capacityBytes: 100_000 } }).env)
    await assert.rejects(store.put("a", sourceOf(contentOf(200_000))), hasProblem("full", /ENOSPC/))
    await store.put("b", sourceOf(contentOf(50_000)))
  }).then(() => {}))

test("simulated: the put of a crashed process never settles, and leaves nothing, parts or the object", async () => {
  const results = new Set<string>()
  for (let seed = 0; seed < 30; seed++)
    await simulate(seed, async (world) => {
      const [node, { objects, uploads, faults }] = [world.addNode("a"), world.objects.bucket("events")]
      faults.bytesPerSecond = 1000
      const store = node.env.objects!.open(bucket("events"))
      store.put("k", sourceOf(contentOf(10))).finally(() => assert.ok(node.alive))
      await world.sleep(2 * seed)
      node.crash("kill")
      await world.sleep(1000)
      results.add(`${objects.size} ${uploads.size}`)
    })
  assert.deepEqual([...results].sort(), ["0 0", "0 1", "1 0"])
})

test("simulated: a late write appears after its error, and a bucket must exist", async () => {
  await simulate(1, async (world) => {
    const store = world.addNode("a").env.objects!.open(bucket("events"))
    await assert.rejects(store.list(""), hasProblem("no-bucket"))
    const { faults, objects } = world.objects.bucket("events")
    faults.lateWriteChance = 1
    await assert.rejects(store.put("k", sourceOf(contentOf(10))), hasProblem("unavailable"))
    assert.equal(objects.size, 0)
    await world.sleep(faults.lateWriteMs)
    assert.equal(objects.size, 1)
  })
})
