/**
 * Applies the rules of Windows for open files to the simulated disk of one process.
 *
 * An open file can be renamed, but not replaced. Its folders can be neither renamed nor removed. Its deletion is
 * refused, which is stricter than Windows: there the name can remain in use until the file is closed.
 */
import { DiskError } from "../env/env.js"
import type { Inode } from "./inode.js"
import { Folder } from "./names.js"
import type { SeededRandom } from "./random.js"

export interface WindowsOptions {
  /** Chance that another program has a file open at the moment of its rename or deletion. */
  readonly heldChance: number
}

export class WindowsRules {
  readonly #descriptors = new WeakMap<Inode, number>()

  constructor(
    private readonly options: WindowsOptions,
    private readonly random: SeededRandom,
  ) {}

  /** Returns the function that notes the close. */
  opened(inode: Inode): () => void {
    const count = (change: number): void =>
      void this.#descriptors.set(inode, (this.#descriptors.get(inode) ?? 0) + change)
    count(1)
    return () => count(-1)
  }

  checkRename(path: string, moved: Inode | Folder, replaced: Inode | Folder | undefined): void {
    if (this.#isHeld(moved instanceof Folder ? moved : replaced)) throw new DiskError("EPERM", "rename", path)
  }

  checkRemoval(operation: string, path: string, removed: Inode | Folder): void {
    if (this.#isHeld(removed)) throw new DiskError("EBUSY", operation, path)
  }

  #isHeld(named: Inode | Folder | undefined): boolean {
    return (named !== undefined && this.#isOpen(named)) || this.random.chance(this.options.heldChance)
  }

  #isOpen(named: Inode | Folder): boolean {
    if (named instanceof Folder) return [...named.cached.values()].some((child) => this.#isOpen(child))
    return (this.#descriptors.get(named) ?? 0) > 0
  }
}
