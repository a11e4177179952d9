/**
 * Gives each folder of a log directory to one partition only, where the file system ignores letter case.
 *
 * There `Orders-0` and `orders-0` are one folder. A name is held from before its folder is created until the folder has
 * another name. Taking it needs no I/O, so of two concurrent creations only one reaches the disk.
 *
 * Take the name before you create or rename a folder. A listing can show another spelling, and the controller cannot
 * prevent a collision, because it knows only its own file system.
 */
import { DiskError } from "../../../core/env/env.js"

export class FolderTakenError extends DiskError {
  constructor(
    path: string,
    /** The name under which the folder is in use. */
    readonly holder: string,
  ) {
    super("EEXIST", "makeDirectory", path)
    this.message = `${path} is the folder of ${holder}, because this file system ignores letter case: delete one of the two topics, or use a file system that distinguishes case`
  }
}

export class FolderHolders {
  /** The names by their `key`. */
  readonly #names = new Map<string, string>()

  constructor(
    private readonly directory: string,
    readonly ignoresCase: boolean,
  ) {}

  /** Names with the same key are one folder. */
  key(name: string): string {
    return this.ignoresCase ? name.toLowerCase() : name
  }

  /** Errors: FolderTakenError. */
  take(name: string): void {
    if (!this.ignoresCase) return
    const holder = this.#names.get(this.key(name)) ?? name
    if (holder !== name) throw new FolderTakenError(`${this.directory}/${name}`, holder)
    this.#names.set(this.key(name), name)
  }

  /** Holds the name from before `create` runs, unless that fails. Errors: FolderTakenError, and those of `create`. */
  async takeFor<T>(name: string, create: () => Promise<T>): Promise<T> {
    this.take(name)
    try {
      return await create()
    } catch (error) {
      this.release(name)
      throw error
    }
  }

  release(name: string): void {
    this.#names.delete(this.key(name))
  }
}
