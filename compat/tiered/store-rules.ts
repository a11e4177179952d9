/** Tests Ottla's S3 client with a real server: the rules of `ObjectStore`, and the names of errors. */
import assert from "node:assert/strict"
import { hasProblem, listAll, objectStoreRules, sourceOf } from "../../src/core/env/objects.conformance.js"
import type { S3Product, S3Server } from "./s3-servers.js"

/** Leaves the bucket empty. Resolves with the number of rules. */
export async function checkStoreRules(server: S3Server, product: S3Product): Promise<number> {
  const rules = Object.entries(objectStoreRules)
  for (const [index, [text, rule]] of rules.entries()) {
    const store = server.open()
    await rule({ store, prefix: `rules/${index}/`, largeBytes: 33 << 20 })
      .catch((error: Error) => Promise.reject(new Error(`${text}: ${error.message}`, { cause: error })))
      .finally(() => store.close())
  }
  const { accessKeyId } = server.settings().credentials!
  // versitygw accepts the headers of each upload. It then refuses with a reset, which can overtake its response.
  const refusedBytes = product === "versitygw" ? 1 : 8 << 20
  for (const [problem, changes] of [
    ["no-bucket", { bucket: "missing" }],
    ["credentials", { credentials: { accessKeyId, secretAccessKey: "wrong" } }],
    ["credentials", { credentials: { accessKeyId: "unknown", secretAccessKey: "wrong" } }],
  ] as const) {
    const store = server.open(changes)
    await assert.rejects(store.size("k"), hasProblem(problem))
    await assert.rejects(store.list(""), hasProblem(problem))
    // SeaweedFS creates a missing bucket for the first object of an administrator.
    if (problem !== "no-bucket")
      await assert.rejects(store.put("k", sourceOf(Buffer.alloc(refusedBytes))), hasProblem(problem))
    store.close()
  }
  // A closed store cannot remove its parts.
  const [interrupted, data] = [server.open(), Buffer.alloc(33 << 20)]
  const source = sourceOf(data, data.length, () => interrupted.close())
  await assert.rejects(interrupted.put("rules/left/k", source), hasProblem("closed"))
  const store = server.open()
  assert.deepEqual([await store.abortUploads("rules/other/"), await store.abortUploads("rules/left/")], [0, 1])
  for (const { key } of await listAll(store, "rules/")) await store.delete(key)
  store.close()
  return rules.length
}
