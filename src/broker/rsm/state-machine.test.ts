import assert from "node:assert/strict"
import { test } from "node:test"
import { type ReplicatedLog, StateMachine } from "./state-machine.js"

class MemoryLog implements ReplicatedLog<string> {
  records: string[] = []
  isLeader = true
  append(records: readonly string[]) {
    if (!this.isLeader) return undefined
    const baseOffset = this.records.length
    this.records.push(...records)
    return { baseOffset, nextOffset: this.records.length, epoch: 1 }
  }
}

function machine() {
  const log = new MemoryLog()
  const committed: string[] = []
  const state = new StateMachine<string, string>(log, {
    initial: "",
    replay: (image, records) => image + records.join(""),
    onCommitted: (image) => committed.push(image),
    pendingMax: 3,
  })
  return { log, state, committed }
}

test("a decision is based on all appended records, and readers see only committed ones", async () => {
  const { state } = machine()
  const first = state.submit(() => ({ records: ["a"], response: 1 }), 0)
  const second = state.submit((image) => ({ records: [image], response: 2 }), 0)
  assert.equal(state.head, "aa")
  assert.equal(state.committed, "")
  state.committedTo(1)
  assert.equal(await first, 1)
  assert.equal(state.committed, "a")
  state.committedTo(2)
  assert.equal(await second, 2)
})

test("a response without records waits for the pending records that it may depend on", async () => {
  const { state } = machine()
  const order: string[] = []
  const write = state.submit(() => ({ records: ["a"], response: "write" }), 0).then((done) => order.push(String(done)))
  const query = state.submit((image) => ({ records: [], response: image }), 0).then((done) => order.push(String(done)))
  await Promise.resolve()
  assert.deepEqual(order, [])
  state.committedTo(1)
  await Promise.all([write, query])
  assert.deepEqual(order, ["write", "a"])
})

test("losing the leadership refuses pending decisions and undoes their changes", async () => {
  const { state, log } = machine()
  const pending = state.submit(() => ({ records: ["a"], response: 1 }), 0)
  state.lostLeadership(0)
  assert.equal(await pending, "lost-leadership")
  assert.equal(state.head, "")
  log.isLeader = false
  assert.equal(await state.submit(() => ({ records: ["b"], response: 1 }), 0), "not-leader")
  assert.equal(state.head, "")
})

test("decisions beyond the limit of pending ones are refused", async () => {
  const { state } = machine()
  for (let i = 0; i < 3; i++) void state.submit(() => ({ records: ["x"], response: i }), 0)
  assert.equal(await state.submit(() => ({ records: ["x"], response: 9 }), 0), "too-many-pending")
})

test("replaying the log returns the image that the decisions created", () => {
  const { state, log } = machine()
  void state.submit(() => ({ records: ["a", "b"], response: 0 }), 0)
  void state.submit((image) => ({ records: [image.toUpperCase()], response: 0 }), 0)
  const { state: other } = machine()
  for (const [offset, record] of log.records.entries()) other.replicated([record], offset, offset + 1, 1)
  other.committedTo(log.records.length)
  assert.equal(other.committed, state.head)
})

test("records of another leader are committed like own ones, and a new leader decides on them at once", async () => {
  const { state, log, committed } = machine()
  log.records.push("a", "b")
  state.replicated(["a"], 0, 1, 1)
  state.replicated(["b"], 1, 2, 1)
  state.committedTo(1)
  assert.deepEqual(committed, ["a"])
  const answer = state.submit((image) => ({ records: [image], response: image }), 0)
  assert.equal(state.head, "abab")
  state.committedTo(3)
  assert.equal(await answer, "ab")
  assert.deepEqual(committed, ["a", "abab"])
})

test("a former leader reports no success, although its records may be committed", async () => {
  const { state, committed } = machine()
  const answer = state.submit(() => ({ records: ["a"], response: 1 }), 0)
  state.resigned()
  assert.equal(await answer, "lost-leadership")
  assert.equal(state.head, "a")
  state.committedTo(1)
  assert.deepEqual(committed, ["a"])
})

test("if the log loses its end, the newest image returns to the remaining records", async () => {
  const { state, log } = machine()
  const kept = state.submit(() => ({ records: ["a"], response: 1 }), 0)
  const lost = state.submit(() => ({ records: ["b", "c"], response: 2 }), 0)
  log.records.length = 1
  state.truncatedTo(1)
  assert.equal(await lost, "lost-leadership")
  assert.equal(state.head, "a")
  state.committedTo(1)
  assert.equal(await kept, 1)
  state.replicated(["x"], 1, 2, 2)
  assert.equal(state.head, "ax")
})

test("many records that are committed at once are reported in steps, and each response comes with its step, even if the leader has resigned", async () => {
  const log = new MemoryLog()
  const committed: string[] = []
  const turns: (() => void)[] = []
  const state = new StateMachine<string, string>(log, {
    initial: "",
    replay: (image, records) => image + records.join(""),
    onCommitted: (image) => committed.push(image),
    pendingMax: 10,
    steps: { records: 2, later: (run) => turns.push(run) },
  })
  const decisions = ["ab", "c", "d", "e"].map((records) =>
    state.submit(() => ({ records: [...records], response: records }), 0),
  )
  state.committedTo(4)
  assert.deepEqual(committed, ["ab"])
  state.resigned()
  assert.equal(await decisions[3], "lost-leadership")
  turns.shift()!()
  assert.deepEqual([committed, turns.length], [["ab", "abcd"], 0])
  assert.deepEqual(await Promise.all(decisions.slice(0, 3)), ["ab", "c", "d"])
  // A follower may learn that a batch is committed before it has replayed it.
  state.committedTo(6)
  state.replicated(["f"], 5, 6, 2)
  turns.shift()!()
  assert.equal(state.committed, "abcdef")
})

test("an exception after the records are appended is a broken invariant, and one before is not", async () => {
  const defect = (): never => {
    throw new TypeError("a defect")
  }
  const state = new StateMachine<string, string>(new MemoryLog(), {
    initial: "",
    replay: defect,
    onCommitted() {},
    pendingMax: 3,
  })
  await assert.rejects(state.submit(defect, 0), TypeError)
  await assert.rejects(
    state.submit(() => ({ records: ["a"], response: 1 }), 0),
    { name: "InvariantError" },
  )
})
