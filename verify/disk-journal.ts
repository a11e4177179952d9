/** Reads the journal of a log directory on a simulated disk from outside. Each round is decoded once. */
import { Inode } from "../src/core/sim/inode.js"
import type { Folder } from "../src/core/sim/names.js"
import {
  isJournalFile,
  type JournalEntry,
  type LiveEntries,
  type Round,
  roundAt,
  takeInRound,
} from "../src/broker/storage/journal/format.js"

interface ReadFile {
  readonly name: string
  readonly file: Inode
  rewrites: number
  rounds: Round[]
}

const places = new WeakMap<JournalEntry, { readonly file: Inode; readonly from: number }>()

/** Where the bytes of the entry are. */
export const placeOf = (entry: JournalEntry): { readonly file: Inode; readonly from: number } => places.get(entry)!

class ReadJournal {
  #changes = -1
  #files: ReadFile[] = []
  entries: LiveEntries = new Map()
  /** For each folder, an object that changes with its entries. */
  readonly versions = new Map<string, object>()

  update(directory: Folder): void {
    let hasLost = this.#changes !== directory.changes && this.#list(directory)
    let added: Round[] = []
    for (const read of this.#files) {
      const { name, file } = read
      if (read.rewrites === file.rewrites + file.size) continue
      read.rewrites = file.rewrites + file.size
      const content = file.view(0, file.size)
      // A power cut can tear the last round.
      while (read.rounds.length > 0 && roundAt(name, content, read.rounds.at(-2)?.end ?? 0) === undefined) {
        read.rounds.pop()
        hasLost = true
      }
      for (;;) {
        const round = roundAt(name, content, read.rounds.at(-1)?.end ?? 0)
        if (round === undefined) break
        for (const entry of round.entries)
          places.set(entry, { file, from: entry.bytes.byteOffset - content.byteOffset })
        read.rounds.push(round)
        added.push(round)
      }
    }
    if (hasLost) {
      this.entries = new Map()
      this.versions.clear()
      added = this.#files.flatMap(({ rounds }) => rounds)
    }
    for (const round of added.sort((a, b) => a.number - b.number)) {
      takeInRound(this.entries, round)
      for (const { folder } of round.entries) this.versions.set(folder, {})
    }
  }

  /** Returns whether files have gone or returned. */
  #list(directory: Folder): boolean {
    this.#changes = directory.changes
    const before = this.#files
    this.#files = [...directory.cached].flatMap(([name, file]) =>
      file instanceof Inode && isJournalFile(name)
        ? [before.find((read) => read.name === name && read.file === file) ?? { name, file, rewrites: -1, rounds: [] }]
        : [],
    )
    return before.length !== this.#files.length || before.some((read) => !this.#files.includes(read))
  }
}

const journals = new WeakMap<Folder, ReadJournal>()

export function journalOf(directory: Folder): Pick<ReadJournal, "entries" | "versions"> {
  let journal = journals.get(directory)
  if (journal === undefined) journals.set(directory, (journal = new ReadJournal()))
  journal.update(directory)
  return journal
}
