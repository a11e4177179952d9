/**
 * Stores how many files a journal has at least, so that a start notices a missing one.
 *
 * The number is the name of an empty file, which can change on a full disk. It rises after a file is created and falls
 * before one is deleted. Asynchronous functions reject with DiskError.
 */
import type { Disk, Env } from "../../../core/env/env.js"
import { whenHandlesAllow } from "../files/resource-errors.js"

const prefix = "journal-files."
const countNames = (names: readonly string[]): string[] => names.filter((name) => name.startsWith(prefix))

/** `names`: those in the log directory. */
export function storedFileCount(names: readonly string[]): number {
  const counts = countNames(names).map((name) => Number(name.slice(prefix.length)))
  return counts.length === 0 ? 0 : Math.min(...counts)
}

export async function removeFileCount(disk: Disk, path: string): Promise<void> {
  const names = countNames(await disk.list(path))
  for (const name of names) await disk.unlink(`${path}/${name}`)
  if (names.length > 0) await disk.syncDirectory(path)
}

export class FileCount {
  readonly #files = new Set<object>()
  #storedPath: string | undefined
  #last: Promise<void> = Promise.resolve()

  constructor(
    private readonly env: Env,
    private readonly path: string,
  ) {}

  add(file: object): Promise<void> {
    this.#files.add(file)
    return this.#store()
  }

  async drop(file: object): Promise<void> {
    this.#files.delete(file)
    await this.#store()
  }

  #store(): Promise<void> {
    const { env, path } = this
    const write = async (): Promise<void> => {
      const wanted = `${path}/${prefix}${this.#files.size}`
      // `meta.properties` says that there is at least one.
      if (this.#storedPath === undefined && this.#files.size <= 1) return
      if (this.#storedPath === undefined) await (await env.disk.open(wanted, { create: true })).close()
      else if (this.#storedPath !== wanted) await env.disk.rename(this.#storedPath, wanted)
      this.#storedPath = wanted
      await whenHandlesAllow(env, () => env.disk.syncDirectory(path))
    }
    this.#last = this.#last.then(write, write)
    return this.#last
  }
}
