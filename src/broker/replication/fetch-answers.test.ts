import assert from "node:assert/strict"
import { test } from "node:test"
import type { Peer } from "../../core/net/peer.js"
import { setBatchBaseOffset } from "../../core/protocol/batch-header.js"
import { Errors } from "../../core/protocol/errors.js"
import { inLogWorld, records } from "../storage/fixtures/log-world.js"
import { type AnsweredFetcher, FetchAnswers, type PartitionData, SharedRelease } from "./fetch-answers.js"
import type { FetcherOptions } from "./fetcher-options.js"
import { lonePartition } from "./fixtures/lone-partition.js"
import { FollowerState } from "./follower-state.js"

const ignore = (): void => {}

/**
 * Gives a response to a follower with the offsets 0 to 5 in epoch 3. `asked`: the leader's response to further
 * requests. Resolves with the start, the high watermark and the end of the log.
 */
async function offsetsAfter(data: Partial<PartitionData>, asked: object = {}): Promise<number[]> {
  let offsets: number[] = []
  await inLogWorld(async (t) => {
    for (let batch = 0; batch < 3; batch++) t.append(2, {}, { leaderEpoch: 3 })
    await t.log.flush()
    const partition = lonePartition(t.log, { leader: 1 })
    await partition.allowGaps(async () => true)
    const broken: unknown[] = []
    const peer = { request: async () => ({ response: asked, release: ignore }) } as unknown as Peer
    const calls = { ready: ignore, block: ignore, takeOut: ignore, setAside: ignore, appended: ignore }
    const fetcher: AnsweredFetcher = { leaderId: 1, peer: () => peer, ...calls }
    const options: Partial<FetcherOptions> = {
      env: t.node.env,
      settings: { backoffMs: 100 } as FetcherOptions["settings"],
      truncate: (own, leaderEpoch, truncate) => own.truncate(leaderEpoch, truncate),
      checkpointLogStart: async () => true,
      fetched: ignore,
      onBroken: (error) => broken.push(error),
    }
    const state = new FollowerState(partition)
    state.fetcher = fetcher
    state.reported(1)
    const usual = { errorCode: 0, highWatermark: 0, logStartOffset: 0, divergingEpoch: { epoch: -1, endOffset: -1 } }
    const response = { ...usual, replicatedOffset: 0, ...data } as PartitionData
    new FetchAnswers(fetcher, options as FetcherOptions).take(state, 1, response, new SharedRelease(ignore))
    await t.world.sleep(1000)
    assert.deepEqual(broken, [])
    offsets = [t.log.logStartOffset, t.log.highWatermark, t.log.logEndOffset]
  })
  return offsets
}

const unchanged = [0, 0, 6]

test("the leader's high watermark and start offset count only within the follower's log", async () => {
  assert.deepEqual(await offsetsAfter({ highWatermark: -9, logStartOffset: -9 }), unchanged)
  assert.deepEqual(await offsetsAfter({ highWatermark: 2 ** 62, logStartOffset: 2 ** 62 }), [0, 6, 6])
})

test("no diverging epoch breaks an invariant", async () => {
  for (const epoch of [-9, 0, 3, 2 ** 31 - 1])
    for (const endOffset of [0, 3, 2 ** 62]) await offsetsAfter({ divergingEpoch: { epoch, endOffset } })
})

test("a follower does not continue at an offset that is negative or too large to be counted exactly", async () => {
  const batch = records(2, { leaderEpoch: 3 })
  setBatchBaseOffset(batch, 0, 2 ** 60)
  assert.deepEqual(await offsetsAfter({ records: batch }), unchanged)
  const listed = { topics: [{ partitions: [{ errorCode: 0, offset: 2 ** 60 }] }] }
  assert.deepEqual(await offsetsAfter({ errorCode: Errors.OFFSET_OUT_OF_RANGE }, listed), unchanged)
  for (const [logStartOffset, offset] of [
    [-5, 10],
    [11, 10],
    [0, 2 ** 60],
  ]) {
    const start = { errorCode: 0, logStartOffset, offset, epochs: [], producers: Buffer.alloc(0) }
    assert.deepEqual(await offsetsAfter({ errorCode: Errors.OFFSET_MOVED_TO_TIERED_STORAGE }, start), unchanged)
  }
})
