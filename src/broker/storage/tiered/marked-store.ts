/**
 * Wraps an object store so that it is changed only while it has the cluster's marker.
 *
 * An empty mount point, another bucket and another prefix lack the marker. A store gets it if it has a segment that the
 * metadata names, or with the first upload of a cluster that has no segments. Reads never need it.
 */
import { DiskError, type Env } from "../../../core/env/env.js"
import { type ListedObject, type ObjectSource, type ObjectStore, ObjectStoreError } from "../../../core/env/objects.js"
import { readSmallFile, replaceFile } from "../files/checkpoint-files.js"

/** Only its existence counts, so an operator can create it. Its key has the id of the cluster. */
export const markerName = "store.json"
/** In a log directory: where this broker has last seen the marker. */
const seenFile = "remote-store"
/** The search for segments asks other brokers, so its result is used for this time. */
const searchIntervalMs = 2000

export interface CopiedSample {
  /** Of some segments that the metadata calls copied. */
  readonly keys: readonly string[]
  /** Why there may be segments although `keys` is empty. */
  readonly problem: string | undefined
}

export interface MarkedStoreOptions {
  readonly env: Env
  readonly clusterPrefix: string
  readonly logDirectory: string
  /** A restored cluster that has not taken over the store writes nothing to it. */
  readonly isReadOnly: () => boolean
  readonly sample: () => Promise<CopiedSample>
}

/** `own`: it has the marker or a segment. `new`: the cluster has no store yet. */
type Finding = { readonly kind: "own" | "new" | "foreign" } | { readonly kind: "unknown"; readonly problem: string }

const hasProblem = (error: unknown, problem: string): boolean =>
  error instanceof ObjectStoreError && error.problem === problem

/** Without the file, the segments still identify the store. */
function ignoreDiskError(error: unknown): undefined {
  if (!(error instanceof DiskError)) throw error
}

export class MarkedStore implements ObjectStore {
  readonly name: string
  readonly mayIgnoreConditions: boolean
  readonly #key: string
  readonly #place: string
  /** Calls at the same time share one request. */
  #looking: Promise<Finding> | undefined
  #marking: Promise<void> | undefined
  #searched: { readonly finding: Finding; readonly atMs: number } | undefined
  /** A segment that the last search has found. While it exists, no other broker must be asked. */
  #foundKey: string | undefined
  #wasSeen = false

  constructor(
    private readonly store: ObjectStore,
    private readonly options: MarkedStoreOptions,
  ) {
    this.name = store.name
    this.mayIgnoreConditions = store.mayIgnoreConditions === true
    this.#key = `${options.clusterPrefix}${markerName}`
    this.#place = `${store.name}/${this.#key}`
  }

  async put(...upload: Parameters<ObjectStore["put"]>): Promise<void> {
    if ((await this.#beforeChange()).kind === "new") await this.#mark()
    return this.store.put(...upload)
  }

  async get(key: string, position: number, target: Buffer, signal?: AbortSignal): Promise<void> {
    try {
      await this.store.get(key, position, target, signal)
    } catch (error) {
      if (hasProblem(error, "missing")) await this.#refuseForeign()
      throw error
    }
  }

  async size(key: string): Promise<number | undefined> {
    const size = await this.store.size(key)
    if (size === undefined) await this.#refuseForeign()
    return size
  }

  async list(prefix: string, after?: string): Promise<readonly ListedObject[]> {
    const objects = await this.store.list(prefix, after)
    if (objects.length === 0) await this.#refuseForeign()
    return objects
  }

  async delete(key: string): Promise<void> {
    await this.#beforeChange()
    return this.store.delete(key)
  }

  async abortUploads(prefix: string): Promise<number> {
    await this.#beforeChange()
    return this.store.abortUploads(prefix)
  }

  close(): void {
    this.store.close()
  }

  async #beforeChange(): Promise<Finding> {
    const finding = await this.#refuseForeign()
    if (finding.kind !== "unknown") return finding
    const message = `${this.#place} is missing, and the list of remote segments is not available: ${finding.problem}`
    throw new ObjectStoreError("unavailable", message)
  }

  async #refuseForeign(): Promise<Finding> {
    this.#looking ??= this.#look().finally(() => {
      this.#looking = undefined
    })
    const finding = await this.#looking
    if (finding.kind !== "foreign") return finding
    throw new ObjectStoreError(
      "settings",
      `${this.name} is not the store of this cluster, because it lacks ${this.#key}: mount the store, or correct the bucket and rsm.config.key.prefix. If the former objects are lost, create an empty file or object with that name`,
    )
  }

  async #look(): Promise<Finding> {
    const { clock } = this.options.env
    const size = await this.store.size(this.#key).catch(async (error: unknown) => {
      // Without the permission to list, S3 answers "denied" for a missing object.
      if (!hasProblem(error, "denied") || (await this.#hadMarker())) throw error
    })
    if (size !== undefined) {
      await this.#remember()
      return { kind: "own" }
    }
    if (this.#searched !== undefined && clock.monotonicMs() - this.#searched.atMs < searchIntervalMs)
      return this.#searched.finding
    const finding = await this.#search()
    // A mount can go away at any time, and a coordinator is often ready a moment later.
    if (finding.kind === "new" || finding.kind === "foreign") this.#searched = { finding, atMs: clock.monotonicMs() }
    return finding
  }

  async #search(): Promise<Finding> {
    const hadMarker = await this.#hadMarker()
    const found = this.#foundKey
    const isStillThere = found !== undefined && (await this.store.size(found)) !== undefined
    const { keys, problem } = isStillThere ? { keys: [found], problem: undefined } : await this.options.sample()
    for (const key of keys) {
      if ((await this.store.size(key)) === undefined) continue
      this.#foundKey = key
      if (this.options.isReadOnly()) return { kind: "own" }
      // A store that is read-only or full is still this cluster's.
      await this.#mark().catch((error: unknown) => {
        if (!(error instanceof ObjectStoreError)) throw error
      })
      return { kind: "own" }
    }
    if (keys.length > 0 || hadMarker)
      return { kind: (await this.store.size(this.#key)) === undefined ? "foreign" : "own" }
    return problem === undefined ? { kind: "new" } : { kind: "unknown", problem }
  }

  #mark(): Promise<void> {
    this.#marking ??= this.#writeMarker().finally(() => {
      this.#marking = undefined
    })
    return this.#marking
  }

  async #writeMarker(): Promise<void> {
    const content = Buffer.from('{"version":1}\n')
    let position = 0
    const read: ObjectSource["read"] = async (target) => {
      const count = content.copy(target, 0, position)
      position += count
      return count
    }
    await this.store.put(this.#key, { bytesMax: content.length, read }).catch((error: unknown) => {
      if (!hasProblem(error, "exists")) throw error
    })
    await this.#remember()
  }

  async #hadMarker(): Promise<boolean> {
    const { env, logDirectory } = this.options
    const seen = await readSmallFile(env.disk, `${logDirectory}/${seenFile}`).catch(ignoreDiskError)
    return this.#wasSeen || seen?.toString() === `0\n${this.#place}\n`
  }

  async #remember(): Promise<void> {
    const { env, logDirectory } = this.options
    this.#searched = undefined
    if (this.#wasSeen) return
    this.#wasSeen = true
    await replaceFile(env.disk, logDirectory, seenFile, Buffer.from(`0\n${this.#place}\n`)).catch(ignoreDiskError)
  }
}
