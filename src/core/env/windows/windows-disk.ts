/**
 * Wraps the disk of Windows so that open files can be replaced and deleted, and their folders renamed, as on Linux.
 *
 * Own files are closed during such a rename. One that loses its name keeps a hidden name until it is closed. A hidden
 * file that a crash has left is deleted when its folder is listed. Files of other programs are waited for.
 */
import { type Disk, DiskError, type Env, type File, type OpenOptions } from "../env.js"
import { changeRefusals, openRefusals, whenReleased } from "./held-files.js"
import { MovableFile } from "./movable-file.js"

type Parts = Pick<Env, "disk" | "timers" | "log" | "random">

/** Apache Kafka also deletes files with this ending in the folder of a log. */
const hiddenEnding = ".ottla-open.deleted"
const copyStepBytes = 1 << 20
const reopenRefusals: readonly string[] = [...openRefusals, "EMFILE", "ENFILE"]

const placeOf = (path: string): string => path.replaceAll("\\", "/")
const ignore = (): void => {}

export function windowsDisk(parts: Parts): Disk {
  const { disk } = parts
  const files = new OpenFiles(parts)
  const opening = <T>(run: () => Promise<T>): Promise<T> => whenReleased(parts, openRefusals, run)
  const changing = (run: () => Promise<void>): Promise<void> => whenReleased(parts, changeRefusals, run)
  return {
    open: (path, options) => opening(() => files.open(path, options)),
    readFile: (path, maxBytes) => opening(() => disk.readFile(path, maxBytes)),
    rename: (from, to) => changing(() => files.rename(placeOf(from), placeOf(to))),
    unlink: (path) => changing(() => files.unlink(placeOf(path))),
    // A deleted file can keep its name until the other program has closed it.
    removeDirectory: (path) =>
      whenReleased(parts, [...changeRefusals, "ENOTEMPTY"], () => files.removeDirectory(placeOf(path))),
    list: (path) => files.list(placeOf(path)),
    stat: (path) => disk.stat(path),
    makeDirectory: (path) => disk.makeDirectory(path),
    syncDirectory: (path) => disk.syncDirectory(path),
    openFileSystem: (path) => disk.openFileSystem(path),
    readMedium: (path, position, length, spare) => disk.readMedium(path, position, length, spare),
    lock: (path) => disk.lock(path),
    freeBytes: (path) => disk.freeBytes(path),
    ...(disk.allocate && { allocate: (path, bytes) => opening(() => disk.allocate!(path, bytes)) }),
  }
}

class OpenFiles {
  /** The file pool limits their number. */
  readonly #files = new Set<MovableFile>()
  #lastChange: Promise<void> = Promise.resolve()
  readonly #sinceChange = new Set<Promise<unknown>>()

  constructor(private readonly parts: Parts) {}

  /** Runs a change of names while nothing else opens, closes or changes. So the place of each open file is known. */
  #alone(run: () => Promise<void>): Promise<void> {
    const change = Promise.allSettled([this.#lastChange, ...this.#sinceChange]).then(run)
    this.#sinceChange.clear()
    this.#lastChange = change.catch(ignore)
    return change
  }

  #betweenChanges<T>(run: () => Promise<T>): Promise<T> {
    const work = this.#lastChange.then(run)
    this.#sinceChange.add(work)
    return work.finally(() => this.#sinceChange.delete(work))
  }

  #at(path: string): MovableFile[] {
    return [...this.#files].filter(({ place }) => place === path)
  }

  #below(folder: string): MovableFile[] {
    return [...this.#files].filter(({ place }) => place[folder.length] === "/" && place.startsWith(folder))
  }

  open(path: string, options: OpenOptions | undefined): Promise<File> {
    const { disk } = this.parts
    const existing: OpenOptions = { ...options, create: false, exclusive: false }
    return this.#betweenChanges(async () => {
      const file = new MovableFile(await disk.open(path, options), placeOf(path), {
        open: (place) => whenReleased(this.parts, reopenRefusals, () => disk.open(place, existing)),
        close: (closed) => this.#betweenChanges(() => this.#close(closed)),
      })
      this.#files.add(file)
      return file
    })
  }

  async #close(file: MovableFile): Promise<void> {
    await file.suspend().finally(() => this.#files.delete(file))
    if (file.place.endsWith(hiddenEnding)) await this.#deleteUnused(file.place)
  }

  rename(from: string, to: string): Promise<void> {
    return this.#alone(async () => {
      const inFolder = this.#below(from)
      const moved = [...this.#at(from), ...inFolder]
      const replaced = from === to ? [] : this.#at(to)
      const suspended = [...inFolder, ...replaced]
      // The replaced file is copied and not renamed, because its name must exist at the moment of any crash.
      const copy = replaced.length > 0 ? this.#hiddenBeside(to) : undefined
      // A file reports its errors with its next call.
      await Promise.allSettled(suspended.map((file) => file.suspend()))
      try {
        if (copy !== undefined) await copyFile(this.parts.disk, to, copy)
        await this.parts.disk.rename(from, to)
        for (const file of replaced) file.place = copy!
        for (const file of moved) file.place = to + file.place.slice(from.length)
      } finally {
        await Promise.allSettled(suspended.map((file) => file.resume()))
        if (copy !== undefined) await this.#deleteUnused(copy)
      }
    })
  }

  unlink(path: string): Promise<void> {
    return this.#alone(() => (this.#at(path).length > 0 ? this.#hide(path, path) : this.parts.disk.unlink(path)))
  }

  async removeDirectory(path: string): Promise<void> {
    await this.#alone(async () => {
      for (const place of new Set(this.#below(path).map((file) => file.place))) await this.#hide(place, path)
    })
    await this.parts.disk.removeDirectory(path)
  }

  async list(path: string): Promise<string[]> {
    const names = await this.parts.disk.list(path)
    for (const name of names)
      if (name.endsWith(hiddenEnding)) await this.#betweenChanges(() => this.#deleteUnused(`${path}/${name}`))
    return names.filter((name) => !name.endsWith(hiddenEnding))
  }

  #hiddenBeside(path: string): string {
    const id = Buffer.from(this.parts.random.bytes(8)).toString("hex")
    return `${path.slice(0, path.lastIndexOf("/") + 1)}${id}${hiddenEnding}`
  }

  async #hide(path: string, beside: string): Promise<void> {
    const hidden = this.#hiddenBeside(beside)
    await this.parts.disk.rename(path, hidden)
    for (const file of this.#at(path)) file.place = hidden
  }

  async #deleteUnused(hidden: string): Promise<void> {
    try {
      if (this.#at(hidden).length === 0) await this.parts.disk.unlink(hidden)
    } catch (error) {
      // The next listing tries again.
      if (!(error instanceof DiskError)) throw error
    }
  }
}

async function copyFile(disk: Disk, from: string, to: string): Promise<void> {
  const source = await disk.open(from, { readOnly: true })
  let target: File | undefined
  try {
    target = await disk.open(to, { exclusive: true })
    const size = await source.size()
    const bytes = Buffer.allocUnsafe(Math.min(size, copyStepBytes))
    for (let position = 0; position < size; position += bytes.length) {
      const count = await source.read(bytes, 0, bytes.length, position)
      await target.write([bytes.subarray(0, count)], position)
    }
  } finally {
    await Promise.all([source.close(), target?.close()])
  }
}
