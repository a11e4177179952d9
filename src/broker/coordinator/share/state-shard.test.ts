import assert from "node:assert/strict"
import { test } from "node:test"
import { Errors } from "../../../core/protocol/errors.js"
import type { StateWrite } from "./contract.js"
import { isSnapshot, type StateRecord } from "./state-records.js"
import { type Decided, StateShard } from "./state-shard.js"

const key = { groupId: "g", topicId: "topic", partition: 0 }

const batch = (firstOffset: number, lastOffset: number, deliveryState: number, deliveryCount: number) => ({
  firstOffset,
  lastOffset,
  deliveryState,
  deliveryCount,
  uncounted: 0,
  declines: 0,
  notBeforeMs: 0,
})

class Coordinator {
  readonly log: StateRecord[] = []
  readonly shard: StateShard

  constructor({ updatesPerSnapshot = 500, batchBytesMax = 1 << 20 } = {}) {
    this.shard = new StateShard({
      updatesPerSnapshot,
      batchBytesMax: () => batchBytesMax,
      partitionCount: (topicId) => (topicId === key.topicId ? 2 : undefined),
      endOffset: 0,
      onLoaded() {},
    })
  }

  apply<Result>({ result, record }: Decided<Result>): Result {
    if (record !== undefined) {
      this.log.push(record)
      this.shard.replay(record)
    }
    return result
  }

  initialize(stateEpoch = 1, startOffset = -1, of = key) {
    return this.apply(this.shard.initialize(of, stateEpoch, startOffset, 1000)).errorCode
  }

  write(fields: Partial<StateWrite>) {
    const write = { stateEpoch: 1, leaderEpoch: 0, startOffset: -1, deliveryCompleteCount: -1, batches: [], ...fields }
    return this.apply(this.shard.write(key, write, 2000)).errorCode
  }

  read(leaderEpoch = -1) {
    return this.apply(this.shard.read(key, leaderEpoch, 2000))
  }

  get state() {
    return { ...this.read(), ...this.shard.summary(key).result }
  }

  get kinds(): string {
    return this.log.map(({ value }) => (value === null ? "-" : isSnapshot(value) ? "S" : "u")).join("")
  }
}

test("a share partition must be initialized before it is read or written, and again after its deletion", () => {
  const c = new Coordinator()
  for (let round = 0; round < 2; round++) {
    assert.equal(c.read().errorCode, Errors.INVALID_REQUEST)
    assert.equal(c.write({}), Errors.INVALID_REQUEST)
    assert.deepEqual([c.state.errorCode, c.state.startOffset], [Errors.NONE, -1])
    assert.equal(c.apply(c.shard.delete(key)).errorCode, Errors.NONE)
    assert.equal(c.initialize(1, 7), Errors.NONE)
    assert.deepEqual([c.state.startOffset, c.state.deliveryCompleteCount], [7, 0])
    c.apply(c.shard.delete(key))
  }
  assert.equal(c.kinds, "S-S-")
  assert.equal(c.shard.topics.size, 0)
})

test("a partition that the metadata lacks gets no state", () => {
  const c = new Coordinator()
  assert.equal(c.initialize(1, 0, { ...key, partition: 2 }), Errors.UNKNOWN_TOPIC_OR_PARTITION)
  assert.equal(c.initialize(1, 0, { ...key, topicId: "other" }), Errors.UNKNOWN_TOPIC_OR_PARTITION)
  assert.equal(c.initialize(1, 0, { ...key, partition: -1 }), Errors.INVALID_REQUEST)
  assert.equal(c.kinds, "")
})

test("the read of a new leader is stored once and fences the earlier leader, also after a reset", () => {
  const c = new Coordinator()
  c.initialize()
  c.read(3)
  c.read(3)
  assert.equal(c.kinds, "Su")
  assert.equal(c.write({ leaderEpoch: 2 }), Errors.FENCED_LEADER_EPOCH)
  assert.equal(c.write({ leaderEpoch: 3 }), Errors.NONE)
  c.initialize(2, 0)
  assert.equal(c.read(2).errorCode, Errors.FENCED_LEADER_EPOCH)
})

test("a reset drops the batches, may lower the start, and fences writes and resets of other state epochs", () => {
  const c = new Coordinator()
  c.initialize()
  c.write({ startOffset: 10, batches: [batch(11, 12, 2, 1)] })
  assert.equal(c.initialize(2, 4), Errors.NONE)
  assert.equal(c.write({ stateEpoch: 1, startOffset: 20 }), Errors.FENCED_STATE_EPOCH)
  assert.equal(c.write({ stateEpoch: 3, startOffset: 20 }), Errors.FENCED_STATE_EPOCH)
  assert.equal(c.initialize(1, 9), Errors.FENCED_STATE_EPOCH)
  assert.deepEqual([c.state.stateEpoch, c.state.startOffset, c.state.batches], [2, 4, []])
})

test("a first initialization that arrives again changes nothing", () => {
  const c = new Coordinator()
  c.initialize()
  c.write({ startOffset: 10 })
  assert.equal(c.initialize(), Errors.NONE)
  assert.equal(c.state.startOffset, 10)
})

test("writes have the same result in every order, with and without snapshots", () => {
  const writes: Partial<StateWrite>[] = [
    { startOffset: 0, deliveryCompleteCount: 0, batches: [batch(0, 9, 0, 1)] },
    { startOffset: 0, deliveryCompleteCount: 5, batches: [batch(1, 5, 2, 1)] },
    { startOffset: 6, deliveryCompleteCount: 0, batches: [batch(0, 0, 2, 1), batch(6, 9, 0, 2)] },
    { startOffset: 6, deliveryCompleteCount: 1, batches: [batch(8, 8, 4, 2)] },
  ]
  const orders = <T>(items: readonly T[]): T[][] =>
    items.length === 0
      ? [[]]
      : items.flatMap((item) => orders(items.filter((other) => other !== item)).map((rest) => [item, ...rest]))
  for (const updatesPerSnapshot of [0, 2, 500])
    for (const order of orders(writes)) {
      const c = new Coordinator({ updatesPerSnapshot })
      c.initialize()
      for (const write of order) c.write(write)
      const { startOffset, deliveryCompleteCount, batches } = c.state
      assert.deepEqual([startOffset, deliveryCompleteCount], [6, 1])
      assert.deepEqual(batches, [batch(6, 7, 0, 2), batch(8, 8, 4, 2), batch(9, 9, 0, 2)])
    }
})

test("a snapshot follows the set number of updates, and the log from there on gives the same state", () => {
  const c = new Coordinator({ updatesPerSnapshot: 3 })
  c.initialize()
  for (let at = 0; at < 9; at++) c.write({ startOffset: at, batches: [batch(2 * at, 2 * at, 2, 1)] })
  assert.equal(c.kinds, "SuuuSuuuSu")
  assert.equal(c.shard.states()[0]!.neededFrom, 8)
  for (let from = 0; from <= 8; from++) {
    const next = new Coordinator()
    for (const record of c.log.slice(from)) next.shard.replay(record)
    assert.deepEqual(next.state, c.state)
  }
})

test("a state that is too large for a snapshot continues with updates until it is smaller", () => {
  const c = new Coordinator({ updatesPerSnapshot: 1, batchBytesMax: 1000 })
  c.initialize()
  c.write({ batches: Array.from({ length: 100 }, (_, at) => batch(2 * at, 2 * at, 2, 1)) })
  assert.equal(c.shard.coldSnapshot(c.shard.states()[0]!, 3000), undefined)
  c.write({ startOffset: 190 })
  c.write({})
  assert.equal(c.kinds, "SuuS")
})

test("a snapshot in parts loses no batch, wherever it is interrupted, and frees the older records at its end", () => {
  const c = new Coordinator({ updatesPerSnapshot: 1, batchBytesMax: 1000 })
  c.initialize()
  c.write({ batches: Array.from({ length: 100 }, (_, at) => batch(2 * at, 2 * at, 2, 1)) })
  const snapshotAt = c.log.length
  let offset = 1
  for (const record of c.shard.snapshotInParts(c.shard.states()[0]!, 3000)) {
    c.apply({ result: undefined, record })
    c.write({ batches: [batch(offset, offset, 4, 2)] })
    offset += 2
    const next = new Coordinator()
    for (const each of c.log.slice(c.shard.states()[0]!.neededFrom)) next.shard.replay(each)
    assert.equal(next.shard.states()[0]!.batches.list().length, 100 + (offset - 1) / 2)
  }
  assert.equal(c.shard.states()[0]!.neededFrom, snapshotAt)
})
