import assert from "node:assert/strict"
import { test } from "node:test"
import { Errors } from "../../core/protocol/errors.js"
import { anyReason } from "../storage/fixtures/any-reason.js"
import { inLogWorld } from "../storage/fixtures/log-world.js"
import { readRecords } from "./partition-reads.js"

test("committed records that are deleted while they are read are out of range, not an empty response", () =>
  inLogWorld(
    async (t) => {
      const { log } = t
      t.append(3)
      await log.flush()
      log.updateHighWatermark(3)
      const request = {
        fetchOffset: 0,
        maxBytes: 1000,
        minOneMessage: true,
        currentLeaderEpoch: -1,
        lastFetchedEpoch: -1,
      }
      const partition = {
        log,
        highWatermark: 3,
        lastStableOffset: 3,
        logStartOffset: 0,
        endOffsetForEpoch: () => assert.fail(),
      }
      const reading = readRecords(partition, request, "read_committed")
      log.maybeIncrementLogStartOffset(2, anyReason)
      assert.equal((await reading).errorCode, Errors.OFFSET_OUT_OF_RANGE)
    },
    { manager: { hotCacheBytes: 0 } },
  ))
