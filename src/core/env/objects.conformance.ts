/** Defines the rules of the interface `ObjectStore`, for the simulated store, the directory and servers of S3. */
import assert from "node:assert/strict"
import { SeededRandom } from "../sim/random.js"
import { type ListedObject, type ObjectSource, type ObjectStore, ObjectStoreError } from "./objects.js"

export interface StoreUnderTest {
  readonly store: ObjectStore
  /** No key begins with it yet. */
  readonly prefix: string
  /** The size of an object that has several parts. */
  readonly largeBytes: number
}

/** Bytes that differ at all distances that matter, quickly. */
export const contentOf = (bytes: number, seed = "content"): Buffer =>
  Buffer.alloc(bytes, new SeededRandom(seed).bytes(65_521))

export function sourceOf(data: Buffer, bytesMax = data.length, onRead?: (position: number) => void): ObjectSource {
  let position = 0
  return {
    bytesMax,
    async read(target) {
      assert.ok(target.length > 0 && target.length <= 1024 * 1024)
      onRead?.(position)
      // Not a whole piece, because a source may return fewer bytes.
      const count = data.copy(target.subarray(0, 1 + Math.floor(target.length * 0.7)), 0, position)
      position += count
      return count
    },
  }
}

export async function rangeOf(store: ObjectStore, key: string, position: number, bytes: number): Promise<Buffer> {
  const target = Buffer.alloc(bytes)
  await store.get(key, position, target)
  return target
}

export async function listAll(store: ObjectStore, prefix: string, after?: string): Promise<ListedObject[]> {
  const page = await store.list(prefix, after)
  return page.length === 0 ? [] : [...page, ...(await listAll(store, prefix, page.at(-1)!.key))]
}

export const hasProblem =
  (problem: string, message = /./) =>
  (error: unknown): boolean => {
    assert.ok(error instanceof ObjectStoreError, String(error))
    assert.equal(error.problem, problem, error.message)
    assert.match(error.message, message)
    return true
  }

export const objectStoreRules: Readonly<Record<string, (subject: StoreUnderTest) => Promise<void>>> = {
  async "an object has the bytes of its source, which may be fewer than announced"({ store, prefix, largeBytes }) {
    for (const [bytes, bytesMax] of [
      [0, 0],
      [1, 1],
      [1000, 2000],
      [1000, largeBytes],
      [largeBytes, largeBytes],
    ] as const) {
      const [key, data] = [`${prefix}a/${bytes}-${bytesMax}`, contentOf(bytes)]
      await store.put(key, sourceOf(data, bytesMax))
      assert.equal(await store.size(key), bytes)
      assert.ok(data.equals(await rangeOf(store, key, 0, bytes)), key)
    }
  },

  async "a read returns exactly its range, or says that the object is missing or too short"({ store, prefix }) {
    const [key, data] = [`${prefix}k`, contentOf(1000)]
    await assert.rejects(rangeOf(store, key, 0, 1), hasProblem("missing"))
    assert.equal(await store.size(key), undefined)
    await store.put(key, sourceOf(data))
    assert.deepEqual(await rangeOf(store, key, 990, 10), data.subarray(990))
    assert.deepEqual(await rangeOf(store, key, 7, 1), data.subarray(7, 8))
    await assert.rejects(rangeOf(store, key, 990, 11), hasProblem("too-short"))
    await assert.rejects(rangeOf(store, key, 1000, 1), hasProblem("too-short"))
  },

  async "an object is never replaced"({ store, prefix, largeBytes }) {
    const key = `${prefix}k`
    await store.put(key, sourceOf(Buffer.from("first")))
    for (const bytesMax of [5, largeBytes])
      await assert.rejects(store.put(key, sourceOf(Buffer.from("other"), bytesMax)), hasProblem("exists"))
    assert.equal(String(await rangeOf(store, key, 0, 5)), "first")
    assert.equal(await store.abortUploads(key), 0)
  },

  async "a source that fails at its end leaves nothing"({ store, prefix, largeBytes }) {
    const error = new Error("a batch is damaged")
    for (const bytes of [1024, largeBytes]) {
      const failing = sourceOf(contentOf(bytes), bytes, (position) => assert.ok(position < bytes, error))
      await assert.rejects(store.put(`${prefix}k`, failing), (thrown) => thrown === error)
    }
    assert.deepEqual(await store.list(prefix), [])
    assert.equal(await store.abortUploads(`${prefix}k`), 0)
  },

  async "a list has the keys of its prefix in their order, and no deleted ones"({ store, prefix }) {
    const names = ["a/1/x", "a/10/x", "a/2/x", "a/2/y", "a/2/z", "a_b/c+d=@", "ab", "b/-"]
    const keys = names.map((name) => prefix + name)
    await Promise.all(keys.map((key) => store.put(key, sourceOf(Buffer.from(key)))))
    const listed = async (start: string, after?: string) =>
      (await listAll(store, prefix + start, after && prefix + after)).map(({ key }) => key.slice(prefix.length))
    assert.deepEqual(
      await listAll(store, prefix),
      keys.map((key) => ({ key, bytes: key.length })),
    )
    assert.deepEqual(await listed("a/1"), ["a/1/x", "a/10/x"])
    assert.deepEqual(await listed("a/", "a/2/x"), ["a/2/y", "a/2/z"])
    assert.deepEqual(await listed("c/"), [])
    for (const key of [...keys, keys[0]!]) await store.delete(key)
    assert.deepEqual(await listed(""), [])
  },

  async "a signal ends a call, and an ended upload leaves nothing"({ store, prefix, largeBytes }) {
    const [key, controller] = [`${prefix}k`, new AbortController()]
    const source = sourceOf(contentOf(largeBytes), largeBytes, (at) => at > largeBytes / 2 && controller.abort())
    await assert.rejects(store.put(key, source, controller.signal), hasProblem("closed"))
    await assert.rejects(store.get(key, 0, Buffer.alloc(1), controller.signal), hasProblem("closed"))
    assert.equal(await store.size(key), undefined)
    assert.equal(await store.abortUploads(key), 0)
  },

  async "close ends running and later calls"({ store, prefix }) {
    const running = store.put(`${prefix}k`, sourceOf(contentOf(10)))
    store.close()
    await assert.rejects(running, hasProblem("closed"))
    await assert.rejects(store.list(prefix), hasProblem("closed"))
  },
}
