/**
 * Simulates an object store: buckets with delays and faults, and the `Objects` of a process.
 *
 * A call takes effect at a random time between its start and its answer. The calls of a crashed process never settle,
 * but a `put` that has sent all its bytes still takes effect.
 */
import {
  type ListedObject,
  lateWriteMsMax,
  type ObjectSource,
  type ObjectStore,
  ObjectStoreError,
  type ObjectStoreProblem,
  type Objects,
} from "../env/objects.js"
import type { Incarnation } from "./machine.js"
import type { SeededRandom } from "./random.js"
import type { Owner, Scheduler } from "./scheduler.js"

export interface BucketFaults {
  latencyMs: number
  /** Largest random addition to `latencyMs`. */
  latencyJitterMs: number
  /** Of each call. */
  bytesPerSecond: number
  /** The call rejects with `unavailable` and has no effect. A `put` may leave an unfinished upload. */
  failChance: number
  /** The call takes effect and rejects with `unavailable`. */
  lostAnswerChance: number
  /** A `put` rejects with `unavailable` and takes effect up to `lateWriteMs` later. */
  lateWriteChance: number
  /** At most `lateWriteMsMax`. */
  lateWriteMs: number
  /** `get` and `size` do not find an object that exists. */
  spuriousMissingChance: number
  /** `get` returns one wrong bit. */
  corruptReadChance: number
  /** All calls reject with this problem. */
  refuse: ObjectStoreProblem | undefined
  /** `put` rejects with this problem. So do `delete` and `abortUploads`, unless the problem is `full`. */
  refuseWrites: ObjectStoreProblem | undefined
}

export const healthyBucket: Readonly<BucketFaults> = {
  latencyMs: 10,
  latencyJitterMs: 10,
  bytesPerSecond: 100_000_000,
  failChance: 0,
  lostAnswerChance: 0,
  lateWriteChance: 0,
  lateWriteMs: 30_000,
  spuriousMissingChance: 0,
  corruptReadChance: 0,
  refuse: undefined,
  refuseWrites: undefined,
}

/** Smaller than S3's 1,000, so that tests read several pages. */
const listedMax = 100
const pieceBytesMax = 1024 * 1024

export class SimulatedBucket {
  readonly objects = new Map<string, Buffer>()
  /** The keys of the uploads that have parts and no object. */
  readonly uploads = new Set<{ readonly key: string }>()
  readonly faults: BucketFaults = { ...healthyBucket }
  /** Calls. `keysWrittenTwice`: calls of `put` with the key of an earlier one, except for the marker. */
  readonly counts = { puts: 0, gets: 0, getBytes: 0, deletes: 0, lists: 0, keysWrittenTwice: 0 }
  readonly usedKeys = new Set<string>()

  constructor(readonly name: string) {}

  /** The keys and contents of the objects that are segments. */
  get segments(): [string, Buffer][] {
    return [...this.objects].filter(([key]) => key.endsWith(".seg"))
  }
}

export class SimulatedObjects {
  readonly buckets = new Map<string, SimulatedBucket>()

  constructor(
    readonly scheduler: Scheduler,
    readonly random: SeededRandom,
    /** Runs the events of the store, which continue after a crash of the caller. */
    readonly service: Owner,
  ) {}

  /** Creates the bucket if it does not exist. The bucket of a directory has its path as the name. */
  bucket(name: string): SimulatedBucket {
    let bucket = this.buckets.get(name)
    if (bucket === undefined) this.buckets.set(name, (bucket = new SimulatedBucket(name)))
    return bucket
  }

  of(process: Incarnation): Objects {
    return {
      open: (settings) =>
        settings.kind === "s3"
          ? new SimulatedStore(this, process, settings.bucket, `s3://${settings.bucket}`)
          : new SimulatedStore(this, process, this.bucket(settings.path).name, settings.path),
    }
  }
}

interface Call {
  /** For messages. */
  readonly what: string
  readonly signal?: AbortSignal | undefined
}

class SimulatedStore implements ObjectStore {
  #isClosed = false
  /** Ends each waiting call. */
  readonly #waiting = new Set<() => void>()

  constructor(
    private readonly world: SimulatedObjects,
    private readonly process: Incarnation,
    private readonly bucketName: string,
    readonly name: string,
  ) {}

  async put(key: string, source: ObjectSource, signal?: AbortSignal): Promise<void> {
    const call = { what: `put ${key}`, signal }
    const { random, scheduler, service } = this.world
    const bucket = await this.#request(call, () => {}, "creates")
    const { faults, uploads, objects, counts, usedKeys } = bucket
    counts.puts += 1
    if (usedKeys.has(key) && !key.endsWith("/store.json")) counts.keysWrittenTwice += 1
    usedKeys.add(key)
    const upload = { key }
    // The simulator's objects are small, so chance decides which of them have parts. A real marker has none.
    const hasParts = random.chance(0.5) && !key.endsWith("/store.json")
    if (hasParts) uploads.add(upload)
    let data: Buffer
    try {
      data = await this.#readAll(call, source, faults)
    } catch (error) {
      if (faults.refuse === undefined && !random.chance(faults.failChance)) uploads.delete(upload)
      throw error
    }
    const finish = (): ObjectStoreProblem | undefined => {
      if (hasParts && !uploads.delete(upload)) return "unavailable"
      if (objects.has(key)) return "exists"
      objects.set(key, data)
      return undefined
    }
    const refusal = faults.refuse ?? faults.refuseWrites
    if (refusal !== undefined) throw this.#error(refusal, call)
    if (random.chance(faults.lateWriteChance)) {
      scheduler.after(random.int(Math.min(faults.lateWriteMs, lateWriteMsMax)) * 1e6, service, "late write", finish)
      throw this.#error("unavailable", call)
    }
    let problem: ObjectStoreProblem | undefined
    const delayMs = this.#oneWayMs(faults)
    scheduler.after(delayMs * 1e6, service, "object written", () => {
      problem = finish()
    })
    await this.#wait(call, 2 * delayMs + 0.001)
    if (random.chance(faults.lostAnswerChance)) problem = "unavailable"
    if (problem !== undefined) throw this.#error(problem, call)
  }

  async #readAll(call: Call, source: ObjectSource, faults: BucketFaults): Promise<Buffer> {
    const { random } = this.world
    // One more byte, so that the source can always report its end.
    const data = Buffer.alloc(source.bytesMax + 1)
    const pieceBytes = Math.min(pieceBytesMax, 1 + Math.ceil(source.bytesMax / random.between(1, 6)))
    for (let filled = 0; ;) {
      const count = await source.read(data.subarray(filled, filled + pieceBytes))
      filled += count
      if (filled > source.bytesMax) throw new RangeError(`${call.what}: the source has more than bytesMax`)
      await this.#wait(call, (1000 * count) / faults.bytesPerSecond)
      if (count === 0) return data.subarray(0, filled)
    }
  }

  async get(key: string, position: number, target: Buffer, signal?: AbortSignal): Promise<void> {
    const call = { what: `get ${key}`, signal }
    const { random } = this.world
    let data: Buffer | undefined
    const { faults, counts } = await this.#request(call, (bucket) => {
      bucket.counts.gets += 1
      data = this.#find(bucket, key)
    })
    if (data === undefined) throw this.#error("missing", call)
    if (position + target.length > data.length) throw this.#error("too-short", call)
    await this.#wait(call, (1000 * target.length) / faults.bytesPerSecond)
    counts.getBytes += data.copy(target, 0, position, position + target.length)
    if (target.length > 0 && random.chance(faults.corruptReadChance))
      target[random.int(target.length)]! ^= 1 << random.int(8)
  }

  async size(key: string): Promise<number | undefined> {
    let size: number | undefined
    await this.#request({ what: `size ${key}` }, (bucket) => {
      size = this.#find(bucket, key)?.length
    })
    return size
  }

  async delete(key: string): Promise<void> {
    const remove = ({ objects, counts }: SimulatedBucket): void => {
      counts.deletes += 1
      objects.delete(key)
    }
    await this.#request({ what: `delete ${key}` }, remove, "deletes")
  }

  async list(prefix: string, after = ""): Promise<readonly ListedObject[]> {
    let found: ListedObject[] = []
    await this.#request({ what: `list ${prefix}` }, ({ objects, counts }) => {
      counts.lists += 1
      const keys = [...objects.keys()].filter((key) => key.startsWith(prefix) && key > after).sort()
      found = keys.slice(0, listedMax).map((key) => ({ key, bytes: objects.get(key)!.length }))
    })
    return found
  }

  async abortUploads(prefix: string): Promise<number> {
    let count = 0
    const abort = ({ uploads }: SimulatedBucket): void => {
      for (const upload of uploads) if (upload.key.startsWith(prefix) && uploads.delete(upload)) count += 1
    }
    await this.#request({ what: `abort uploads of ${prefix}` }, abort, "deletes")
    return count
  }

  close(): void {
    this.#isClosed = true
    for (const end of [...this.#waiting]) end()
  }

  #find({ objects, faults }: SimulatedBucket, key: string): Buffer | undefined {
    return this.world.random.chance(faults.spuriousMissingChance) ? undefined : objects.get(key)
  }

  /** One request and its answer. `effect` runs between them. */
  async #request(
    call: Call,
    effect: (bucket: SimulatedBucket) => void,
    change?: "creates" | "deletes",
  ): Promise<SimulatedBucket> {
    const { random, buckets } = this.world
    await this.#wait(call, this.#oneWayMs(buckets.get(this.bucketName)?.faults ?? healthyBucket))
    const bucket = buckets.get(this.bucketName)
    if (bucket === undefined) throw this.#error("no-bucket", call)
    const { faults } = bucket
    const isRefusedWrite = change === "creates" || (change === "deletes" && faults.refuseWrites !== "full")
    let problem = faults.refuse ?? (isRefusedWrite ? faults.refuseWrites : undefined)
    if (problem === undefined && random.chance(faults.failChance)) problem = "unavailable"
    if (problem === undefined) {
      effect(bucket)
      if (change !== "creates" && random.chance(faults.lostAnswerChance)) problem = "unavailable"
    }
    await this.#wait(call, this.#oneWayMs(faults))
    if (problem !== undefined) throw this.#error(problem, call)
    return bucket
  }

  #oneWayMs({ latencyMs, latencyJitterMs }: BucketFaults): number {
    return (latencyMs + this.world.random.int(latencyJitterMs * 1000) / 1000) / 2
  }

  #wait(call: Call, delayMs: number): Promise<void> {
    const { process } = this
    return new Promise((resolve, reject) => {
      if (!process.alive) return
      if (this.#isClosed || call.signal?.aborted) return reject(this.#error("closed", call))
      const forget = (): void => {
        this.#waiting.delete(end)
        call.signal?.removeEventListener("abort", end)
      }
      const end = (): void => {
        forget()
        event.cancel()
        if (process.alive) reject(this.#error("closed", call))
      }
      const event = this.world.scheduler.after(delayMs * 1e6, process, "object store", () => {
        forget()
        resolve()
      })
      this.#waiting.add(end)
      call.signal?.addEventListener("abort", end)
    })
  }

  #error(problem: ObjectStoreProblem, { what }: Call): ObjectStoreError {
    return new ObjectStoreError(problem, `${this.name}: ${what}: ${problem}`)
  }
}
