import assert from "node:assert/strict"
import { test } from "node:test"
import { emptyImage } from "./image.js"
import { removalProblem, removalRecords, removedDirectoriesMax } from "./removed-nodes.js"
import { replayBatch } from "./replay.js"
import { snapshotRecords } from "./snapshot.js"

test("beyond the limit, the directory that was removed first is forgotten, also after a snapshot", () => {
  const directories = Array.from({ length: removedDirectoriesMax }, (_, index) => `old-${index}`).reverse()
  const full = replayBatch(emptyImage, removalRecords(emptyImage, 1, directories), 0, 1)
  const loaded = replayBatch(emptyImage, [...snapshotRecords(full)], 0, 1)
  const image = replayBatch(loaded, removalRecords(loaded, 2, ["new", "new"]), loaded.offset + 1, 1)
  const accepted = [...directories, "new"].filter((directory) => removalProblem(image, [directory]) === undefined)
  assert.deepEqual(accepted, [directories[0]])
})
