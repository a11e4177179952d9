/**
 * The folders and names of simulated files, in memory and on the disk.
 *
 * Keeps the order of changes that are not on the disk yet. A rename is one change: after a power cut, either both
 * halves are there or neither is. `inode.ts` has the file contents. Invariant: when a change is written to the disk,
 * all earlier changes that it depends on are written too.
 */
import { Inode } from "./inode.js"
import { type LetterCase, namesBy } from "./letter-case.js"
import type { SeededRandom } from "./random.js"

export type Named = Inode | Folder

export class Folder {
  readonly cached: Map<string, Named>
  readonly durable: Map<string, Named>
  modifiedMs = 0
  /** Counts the visible changes of this folder. */
  changes = 0
  constructor(
    readonly id: number,
    readonly letterCase: LetterCase,
  ) {
    this.cached = namesBy(letterCase)
    this.durable = namesBy(letterCase)
  }
}

export interface Place {
  readonly folder: Folder
  readonly name: string
}

/** One change of names: a removal, an addition, or both together. */
interface NameChange {
  readonly id: number
  readonly remove: Place | undefined
  readonly add: Place | undefined
  readonly named: Named
}

const key = ({ folder, name }: Place) =>
  `${folder.id}/${folder.letterCase === "distinguished" ? name : name.toLowerCase()}`
const placesOf = (change: NameChange) => [change.remove, change.add].filter((place) => place !== undefined)

export class Names {
  readonly root: Folder
  #pending: NameChange[] = []
  #nextId = 1
  #nextChangeId = 1

  constructor(letterCase: LetterCase = "distinguished") {
    this.root = new Folder(0, letterCase)
  }

  newFolder(): Folder {
    return new Folder(this.#nextId++, this.root.letterCase)
  }

  newInode(): Inode {
    return new Inode(this.#nextId++)
  }

  get pendingChanges(): number {
    return this.#pending.length
  }

  /**
   * Returns the file or folder at a path, or undefined. Paths are split at slashes; `.` is ignored, `..` is the parent
   * folder.
   */
  find(path: string): Named | undefined {
    const all = parts(path)
    return this.#find(all, all.length)
  }

  #find(all: readonly string[], depth: number): Named | undefined {
    let at: Named = this.root
    for (let i = 0; i < depth; i++) {
      if (!(at instanceof Folder)) return undefined
      const next: Named | undefined = at.cached.get(all[i]!)
      if (next === undefined) return undefined
      at = next
    }
    return at
  }

  /** Returns the folder of a path and its last name. Undefined if the folder does not exist. */
  place(path: string): Place | undefined {
    const all = parts(path)
    const name = all.at(-1)
    if (name === undefined) return undefined
    const folder = this.#find(all, all.length - 1)
    return folder instanceof Folder ? { folder, name } : undefined
  }

  add(place: Place, named: Named): void {
    place.folder.cached.set(place.name, named)
    place.folder.changes += 1
    this.#pending.push({ id: this.#nextChangeId++, remove: undefined, add: place, named })
  }

  remove(place: Place): void {
    const named = place.folder.cached.get(place.name)!
    place.folder.cached.delete(place.name)
    place.folder.changes += 1
    this.#pending.push({ id: this.#nextChangeId++, remove: place, add: undefined, named })
  }

  rename(from: Place, to: Place): void {
    const named = from.folder.cached.get(from.name)!
    from.folder.cached.delete(from.name)
    to.folder.cached.set(to.name, named)
    from.folder.changes += 1
    to.folder.changes += 1
    this.#pending.push({ id: this.#nextChangeId++, remove: from, add: to, named })
  }

  /** Returns a number that stands for all changes so far: a sync that starts now covers them. */
  mark(): number {
    return this.#nextChangeId
  }

  /** Writes the folder's changes up to the mark to the disk. */
  syncFolder(folder: Folder, mark: number): void {
    const needed = new Set<string>()
    const commit = new Set<NameChange>()
    for (const change of this.#pending.filter((each) => each.id < mark).reverse()) {
      const places = placesOf(change)
      if (!places.some((place) => place.folder === folder || needed.has(key(place)))) continue
      commit.add(change)
      for (const place of places) needed.add(key(place))
    }
    this.#commit((change) => commit.has(change))
    this.#pending = this.#pending.filter((change) => !commit.has(change))
  }

  /** Does the same as `syncFolder` for all folders. */
  syncAll(mark: number): void {
    this.#commit((change) => change.id < mark)
    this.#pending = this.#pending.filter((change) => change.id >= mark)
  }

  #commit(chosen: (change: NameChange, index: number) => boolean): void {
    for (const [index, change] of this.#pending.entries()) {
      if (!chosen(change, index)) continue
      change.remove?.folder.durable.delete(change.remove.name)
      change.add?.folder.durable.set(change.add.name, change.named)
    }
  }

  /**
   * Keeps either the first changes (as an ordered journal does) or any of them. Afterwards programs see the names on
   * the disk.
   */
  powerCut(random: SeededRandom, keep: number): void {
    if (random.chance(0.5)) {
      let kept = 0
      while (kept < this.#pending.length && random.chance(keep)) kept += 1
      this.#commit((_change, index) => index < kept)
    } else this.#commit(() => random.chance(keep))
    this.#pending = []
    for (const folder of this.folders("durable")) {
      folder.cached.clear()
      folder.changes += 1
      for (const [name, named] of folder.durable) folder.cached.set(name, named)
    }
  }

  /** Returns a copy of the names and contents that programs see. All of it is on the disk. */
  copy(): Names {
    const copied = new Names(this.root.letterCase)
    const copyFolder = (from: Folder, to: Folder) => {
      to.modifiedMs = from.modifiedMs
      for (const [name, named] of from.cached) {
        let twin: Named
        if (named instanceof Inode) twin = named.copy(copied.#nextId++)
        else copyFolder(named, (twin = copied.newFolder()))
        to.cached.set(name, twin)
        to.durable.set(name, twin)
      }
    }
    copyFolder(this.root, copied.root)
    return copied
  }

  *folders(image: "cached" | "durable" = "cached", from: Folder = this.root): Generator<Folder> {
    yield from
    for (const named of from[image].values()) if (named instanceof Folder) yield* this.folders(image, named)
  }

  *inodes(): Generator<Inode> {
    for (const folder of this.folders())
      for (const named of folder.cached.values()) if (named instanceof Inode) yield named
  }
}

/** Cache of recently split paths, because the same few paths are used repeatedly. */
const splitPaths = new Map<string, readonly string[]>()
const splitPathsMax = 4096

export function parts(path: string): readonly string[] {
  let result = splitPaths.get(path)
  if (result !== undefined) return result
  if (splitPaths.size >= splitPathsMax) splitPaths.clear()
  splitPaths.set(path, (result = split(path)))
  return result
}

function split(path: string): string[] {
  const result: string[] = []
  for (const part of path.split("/")) {
    if (part === "" || part === ".") continue
    if (part === "..") result.pop()
    else result.push(part)
  }
  return result
}
