import assert from "node:assert/strict"
import { readdirSync, readFileSync } from "node:fs"
import { test } from "node:test"
import { objectReasons, type Reason, reasons } from "./deletion-reasons.js"
import { inLogWorld } from "../fixtures/log-world.js"

const deletingCall =
  /\.(unlink|removeDirectory|removeFiles|removeFolder|removeSegments|raiseStart|restartedAt)\(|file\.truncate\(|([sS]tore|objects)\.delete\(/g
const checked = "checks a reason"

/** The number of deleting calls in each file of the server, and why they lose no record. */
const places: Readonly<Record<string, readonly [number, string]>> = {
  "programs/node/restore/logs-copy.ts": [1, "the mark of a clean stop"],
  "services/query/service/topic-copy.ts": [2, "rows of a copy in memory"],
  "broker/raft/snapshot-file.ts": [1, "a temporary file"],
  "broker/raft/snapshots.ts": [4, "temporary files, and snapshots before a stored one"],
  "broker/replication/mirror/diverged-file.ts": [1, "a file without records"],
  "broker/storage/compaction/interrupted-replacement.ts": [1, "compaction: the new segment is on the disk"],
  "broker/storage/compaction/segment-replacement.ts": [2, "compaction: the new segment is on the disk"],
  "broker/storage/damage/segment-file.ts": [1, "passes calls on"],
  "broker/storage/deletion/deletion-reasons.ts": [1, checked],
  "broker/storage/journal/file-count.ts": [1, "an empty file"],
  "broker/storage/journal/files.ts": [1, "invariant J2"],
  "broker/storage/journal/presence.ts": [3, "invariant J5"],
  "broker/storage/journal/replay.ts": [1, "invariant J8: files without entries"],
  "broker/storage/directory/log-copy.ts": [2, "an unfinished backup"],
  "broker/storage/directory/log-directory.ts": [1, "the mark of a clean stop"],
  "broker/storage/directory/log-folders.ts": [1, "the topic id of a new log"],
  "broker/storage/recovery/log-loading.ts": [1, "a folder that was deleted with a reason"],
  "broker/storage/log-manager.ts": [3, checked],
  "broker/storage/log/log-truncation.ts": [7, checked],
  "broker/storage/log/log-writer.ts": [1, "a write that has failed"],
  "broker/storage/recovery/open-log.ts": [6, "recovery: only above the recovery point, or below a stored start"],
  "broker/storage/producers/producer-snapshots.ts": [3, "snapshots that are unusable or above the end"],
  "broker/storage/producers/inner-snapshots.ts": [1, "snapshots that later ones replace"],
  "broker/storage/directory/shared-syncs.ts": [1, "passes on the calls of segment-files.ts"],
  "broker/storage/files/rewritten-file.ts": [1, "indexes and temporary files"],
  "broker/storage/deletion/segment-deletion.ts": [3, checked],
  "broker/storage/segment/segment-files.ts": [3, "an index without entries, or one that is built again"],
  "broker/storage/space/removals.ts": [5, "files and folders that were deleted with a reason"],
  "broker/storage/space/repeating-disk.ts": [2, "passes calls on"],
  "broker/storage/recovery/tail.ts": [1, "a temporary file"],
  "broker/storage/tiered/chunk-cache.ts": [2, "a cache"],
  "broker/storage/tiered/local-segments.ts": [1, checked],
  "broker/storage/tiered/marked-store.ts": [1, "passes calls on"],
}

test("each place that deletes a file or an object, or moves a start offset, has a reason", () => {
  const found: Record<string, number> = {}
  for (const path of readdirSync("src", { recursive: true, encoding: "utf8" })) {
    if (
      !path.endsWith(".ts") ||
      /^(core\/(env|sim)|streams|programs\/(testing|cli|server))\/|\.test\.|\/fixtures\//.test(path)
    )
      continue
    const text = readFileSync(`src/${path}`, "utf8")
    const calls = text.match(deletingCall)
    if (calls !== null) found[path] = calls.length
    if (places[path]?.[1] === checked) assert.match(text, /checkDeletion\(/, path)
  }
  assert.deepEqual(found, Object.fromEntries(Object.entries(places).map(([path, [count]]) => [path, count])))
})

test("the manual lists each reason", () => {
  const manual = readFileSync("docs/reference/storage.md", "utf8")
  for (const name of Object.keys({ ...reasons, ...objectReasons })) assert.ok(manual.includes(`\`${name}\``), name)
})

test("a reason whose condition does not hold deletes nothing", () =>
  inLogWorld(async (t) => {
    for (let count = 0; count < 10; count++) t.append()
    await t.log.flush()
    t.log.updateHighWatermark(10)
    const [leader, follower] = [{ isLeader: true }, { isLeader: false }]
    const wrong: readonly Reason[] = [
      reasons.retention(0, 0),
      reasons.deleteRecords(follower),
      reasons.snapshot(5),
      reasons.leaderStart(leader, 5),
      reasons.leaderStart(follower, 4),
      reasons.diverged(leader, { leaderEpoch: 0, endOffset: 5 }),
      reasons.diverged(follower, { leaderEpoch: 0, endOffset: 6 }),
      reasons.uncommitted(6),
      reasons.inStore(4),
      reasons.deletedInStore(5),
      reasons.tieringOff(),
      reasons.otherCopy(undefined),
      reasons.topicDeleted(new Set()),
      reasons.reassigned(0, [0]),
      reasons.unfinishedCopy(t.log),
      reasons.failedDirectory(t.manager.directoryOf(t.log)),
      reasons.sourceStart(4),
      reasons.copyAgain({ startsAgain: false }),
      reasons.failBack({ from: 6, to: 10 }),
      reasons.recover({ leader: 0 }),
    ]
    const state = { logStartOffset: 0, offset: 5, epochs: [], producers: Buffer.alloc(0) }
    for (const reason of wrong) {
      assert.throws(() => t.log.maybeIncrementLogStartOffset(5, reason), /no reason/)
      await assert.rejects(t.log.truncateTo(5, reason), /no reason/)
      await assert.rejects(t.log.truncateFullyAndStartAt(5, reason), /no reason/)
      await assert.rejects(t.log.restartAfterRemote(state, reason), /no reason/)
      await assert.rejects(t.manager.delete(t.log, reason), /no reason/)
    }
    assert.deepEqual([t.log.localStartOffset, t.log.logEndOffset], [0, 10])
  }))
