/**
 * Implements `ObjectStore` (`objects.ts`) with a directory. The key is the path of the file.
 *
 * An upload writes a hidden file beside its object, syncs it and renames it. Two processes that finish the same key in
 * the same moment can both succeed.
 */
import { posix } from "node:path"
import { DiskError, type Env, type File } from "../../env.js"
import {
  type ListedObject,
  type ObjectSource,
  type ObjectStore,
  ObjectStoreError,
  type ObjectStoreProblem,
} from "../../objects.js"
import { type Call, RunningCalls } from "./running-calls.js"
import { SourceReader, UploadMemory } from "./upload-memory.js"

const { basename, dirname } = posix

const pieceBytes = 1024 * 1024
const uploadsMax = 8
/** A sync of more data would delay the syncs of logs on the same disk. */
const unsyncedBytesMax = 16 * pieceBytes
const listedMax = 1000
/** A deletion can remove the empty folder of a new upload. */
const creationTriesMax = 5
const uploadName = /^\.(.+)\.[\da-f]{16}\.part$/

const problems: Readonly<Record<string, readonly [ObjectStoreProblem, string]>> = {
  ENOSPC: ["full", "the disk is full; free some space or shorten the retention"],
  EDQUOT: ["full", "the disk quota is used up; raise it or shorten the retention"],
  EROFS: ["denied", "the file system is read-only"],
  EACCES: ["denied", "the user of this process lacks the permission"],
  EPERM: ["denied", "the user of this process lacks the permission"],
  ENOTDIR: ["settings", "a part of the path is not a directory"],
  EEXIST: ["settings", "a part of the path is not a directory"],
}

const isMissing = (error: unknown): boolean => error instanceof DiskError && error.code === "ENOENT"
const orIfMissing =
  <T>(value: T) =>
  (error: unknown): T => {
    if (isMissing(error)) return value
    throw error
  }

export class DirectoryStore implements ObjectStore {
  readonly #calls: RunningCalls
  readonly #memory = new UploadMemory(pieceBytes, uploadsMax)
  /** Keys of the running calls of `put`. */
  readonly #creating = new Set<string>()

  /** `removeIfEmpty` rejects for a folder with content. */
  constructor(
    readonly name: string,
    private readonly env: Pick<Env, "disk" | "random">,
    private readonly removeIfEmpty: (folder: string) => Promise<void>,
  ) {
    this.#calls = new RunningCalls(name)
  }

  async put(key: string, source: ObjectSource, signal?: AbortSignal): Promise<void> {
    // A disk error of the source is not a problem of the store.
    let failure: { error: unknown } | undefined
    const read = (target: Buffer): Promise<number> =>
      source.read(target).catch((error: unknown) => {
        failure = { error }
        throw error
      })
    await this.#run(`put ${key}`, signal, async (call) => {
      const path = this.#pathOf(key, call)
      if (this.#creating.has(key)) throw exists(call)
      const pieces = this.#memory.take(pieceBytes, call.signal)
      this.#creating.add(key)
      try {
        const [piece] = await pieces
        const reader = new SourceReader({ bytesMax: source.bytesMax, read }, call)
        await this.#create(key, path, reader, piece!, call).finally(() => this.#memory.giveBack([piece!]))
      } finally {
        this.#creating.delete(key)
      }
    }).catch((error: unknown) => Promise.reject(failure === undefined ? error : failure.error))
  }

  async #create(key: string, path: string, reader: SourceReader, piece: Buffer, call: Call): Promise<void> {
    const { disk, random } = this.env
    const upload = `${dirname(path)}/.${basename(path)}.${random.bytes(8).toString("hex")}.part`
    // Another call or process may have created the root without a sync, so its parent is always synced.
    let lastFolder = dirname(this.name)
    while (lastFolder !== dirname(lastFolder) && (await disk.stat(lastFolder)) === undefined)
      lastFolder = dirname(lastFolder)
    const file = await this.#openNew(upload)
    try {
      await writeAll(file, reader, piece).finally(() => file.close())
      call.signal.throwIfAborted()
      if ((await disk.stat(path)) !== undefined) throw exists(call)
      await disk.rename(upload, path)
    } catch (error) {
      await this.#remove(upload, key).catch(() => {})
      throw error
    }
    for (let folder = dirname(path); ; folder = dirname(folder)) {
      const isLast = folder === lastFolder || folder === dirname(folder)
      await disk.syncDirectory(folder).catch((error: DiskError) => {
        if (!isLast || error.code !== "EACCES") throw error
      })
      if (isLast) return
    }
  }

  async #openNew(path: string): Promise<File> {
    for (let tries = 1; ; tries++) {
      try {
        await this.env.disk.makeDirectory(dirname(path))
        return await this.env.disk.open(path, { create: true, exclusive: true })
      } catch (error) {
        if (!isMissing(error) || tries === creationTriesMax) throw error
      }
    }
  }

  get(key: string, position: number, target: Buffer, signal?: AbortSignal): Promise<void> {
    return this.#run(`get ${key}`, signal, async (call) => {
      const file = await this.env.disk.open(this.#pathOf(key, call), { readOnly: true }).catch(orIfMissing(undefined))
      if (file === undefined) throw new ObjectStoreError("missing", `${call.what}: there is no such file`)
      const count = await file.read(target, 0, target.length, position).finally(() => file.close())
      call.signal.throwIfAborted()
      if (count < target.length)
        throw new ObjectStoreError("too-short", `${call.what}: the file ends before byte ${position + target.length}`)
    })
  }

  size(key: string): Promise<number | undefined> {
    return this.#run(`size of ${key}`, undefined, async (call) => {
      const stat = await this.env.disk.stat(this.#pathOf(key, call))
      return stat?.isDirectory === false ? stat.size : undefined
    })
  }

  delete(key: string): Promise<void> {
    return this.#run(`delete ${key}`, undefined, (call) => this.#remove(this.#pathOf(key, call), key))
  }

  /** Removes a file in the folder of `key`, and the folders that become empty. */
  async #remove(path: string, key: string): Promise<void> {
    await this.env.disk.unlink(path).catch(orIfMissing(undefined))
    await this.env.disk.syncDirectory(dirname(path)).catch(orIfMissing(undefined))
    try {
      for (let folder = dirname(key); folder !== "."; folder = dirname(folder))
        await this.removeIfEmpty(`${this.name}/${folder}`)
    } catch {
      // The folder has other files.
    }
  }

  list(prefix: string, after = ""): Promise<readonly ListedObject[]> {
    return this.#run(`list ${prefix}`, undefined, async () => {
      const found: ListedObject[] = []
      for await (const { key, bytes, isUpload } of this.#walk("", prefix, after))
        if (!isUpload && found.push({ key, bytes }) === listedMax) break
      return found
    })
  }

  abortUploads(prefix: string): Promise<number> {
    return this.#run(`abort the uploads of ${prefix}`, undefined, async () => {
      let count = 0
      for await (const { key, path, isUpload } of this.#walk("", prefix, "")) {
        if (!isUpload) continue
        await this.#remove(path, key)
        count += 1
      }
      return count
    })
  }

  /** The objects and uploads below `folder`, which is empty or ends with a slash, in the order of their keys. */
  async *#walk(folder: string, prefix: string, after: string): AsyncGenerator<Entry> {
    const entries: Entry[] = []
    for (const name of await this.env.disk.list(`${this.name}/${folder}`).catch(orIfMissing([]))) {
      const uploaded = uploadName.exec(name)?.[1]
      if ((uploaded === undefined && name.startsWith(".")) || name === "lost+found") continue
      const key = folder + (uploaded ?? name)
      const mayBeWanted = (key.startsWith(prefix) || prefix.startsWith(`${key}/`)) && `${key}0` > after
      const path = `${this.name}/${folder}${name}`
      const stat = mayBeWanted ? await this.env.disk.stat(path) : undefined
      if (stat !== undefined)
        entries.push({ key: stat.isDirectory ? `${key}/` : key, path, bytes: stat.size, isUpload: !!uploaded })
    }
    for (const entry of entries.sort((a, b) => (a.key < b.key ? -1 : 1))) {
      if (entry.key.endsWith("/")) yield* this.#walk(entry.key, prefix, after)
      else if (entry.key.startsWith(prefix) && entry.key > after) yield entry
    }
  }

  close(): void {
    this.#calls.close()
  }

  #pathOf(key: string, { what }: Call): string {
    if (/(^|\/)([./]|$)|\\/.test(key))
      throw new ObjectStoreError("settings", `${what}: a part of the key is empty or begins with a dot`)
    return `${this.name}/${key}`
  }

  #run<T>(operation: string, signal: AbortSignal | undefined, body: (call: Call) => Promise<T>): Promise<T> {
    return this.#calls.run(operation, signal, (call) =>
      body(call).catch((error: unknown) => {
        if (!(error instanceof DiskError)) throw error
        const [problem, advice] = problems[error.code] ?? ["unavailable", "check the disk"]
        throw new ObjectStoreError(problem, `${call.what}: ${error.code} at ${error.path}: ${advice}`)
      }),
    )
  }
}

interface Entry extends ListedObject {
  readonly path: string
  readonly isUpload: boolean
}

const exists = ({ what }: Call): ObjectStoreError => new ObjectStoreError("exists", `${what}: the key is in use`)

async function writeAll(file: File, reader: SourceReader, piece: Buffer): Promise<void> {
  for (let position = 0; !reader.hasEnded;) {
    const bytes = await reader.fill(piece)
    if (bytes.length > 0) await file.write([bytes], position)
    position += bytes.length
    if (reader.hasEnded || position % unsyncedBytesMax === 0) await file.sync()
  }
}
