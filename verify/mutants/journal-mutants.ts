/** Lists deliberate faults of the journal. */
import type { Mutant } from "./mutants.js"

const one = (name: string, file: string, find: string, replace = ""): Mutant => ({
  name: `journal: ${name}`,
  workload: "journal",
  edits: [{ file: `broker/storage/${file}.js`, find, replace }],
})

export const journalMutants: readonly Mutant[] = [
  one("a round is not synced", "journal/journal", "target.file.writeAndSync(", "target.file.write("),
  one(
    "acknowledges before the round",
    "journal/journal",
    "this.#next.logs.push(log);",
    "this.#next.logs.push(log); log.journaledTo(log.journaledOffset);",
  ),
  one(
    "a round also acknowledges the next one",
    "journal/journal",
    "journaledTo(offsets[index])",
    "journaledTo(logs[index].journaledOffset)",
  ),
  one(
    "a failed round counts as written",
    "journal/journal",
    ".then(this.#roundEnded,",
    ".catch(() => {}).then(this.#roundEnded,",
  ),
  one(
    "takes an append after unsynced records",
    "log/log-writer",
    "return Math.max(this.#common.flushedOffset, this.#journaledOffset) >= this.#common.writtenOffset;",
    "return true;",
  ),
  one("a checkpoint syncs no log", "journal/space", "if (!await this.syncLogs()) return false;"),
  one("a checkpoint ignores a log that it cannot sync", "journal/space", "if (results.includes(false)) return false;"),
  one(
    "a checkpoint gives up files that filled during it",
    "journal/space",
    "for (const { lastRound } of going)",
    "for (const { lastRound } of [...this.files.full])",
  ),
  one("a truncation cancels no entries", "log/log-writer", "await journal.cancel(this.folder);"),
  one(
    "a removed segment keeps its entries",
    "deletion/segment-deletion",
    "await this.#common.journal?.cancel(this.#common.folder, going);",
  ),
  one(
    "a new log gets the entries of a deleted one",
    "directory/log-directory",
    "await this.journal?.cancel(folderOf(path));",
  ),
  one("a moved log gets the entries of an earlier one", "directory/log-directory", "await this.journal?.cancel(name);"),
  one("a deleted folder keeps its entries", "directory/log-directory", "await this.#cancelFormer(former);", ";"),
  one(
    "accepts a torn round",
    "journal/format",
    "crc32c(content, at + lengthAt, end) !== content.readUInt32LE(at + checksumAt)",
    "false",
  ),
  one(
    "accepts a stale round",
    "journal/format",
    "journalFileName(content.subarray(at, at + fileIdBytes)) !== fileName",
    "false",
  ),
  one(
    "uses a file before its new name is synced",
    "journal/presence",
    "await whenHandlesAllow(env, () => disk.syncDirectory(path));",
  ),
  one("uses a new file before its name is synced", "journal/files", "await disk.syncDirectory(this.path);"),
  one(
    "does not mark the directory",
    "journal/files",
    "if (!this.#isMarked) await markJournal(this.env.disk, this.path, true);",
  ),
  one("replay syncs no segment", "journal/segment-writer", "if (!await syncEarlierWrites(env, file)) {", "return; {"),
  one("replay syncs no folder", "journal/segment-writer", "await env.disk.syncDirectory(", "void ("),
  one(
    "replay trusts the page cache",
    "journal/segment-writer",
    "return copyToNewFile(env.disk, file, 0, await file.size(), file.path);",
    "return;",
  ),
  one(
    "removes the newest file first",
    "journal/presence",
    "for (const name of names.slice(0, -1))",
    "for (const name of names.reverse().slice(0, -1))",
  ),
]
