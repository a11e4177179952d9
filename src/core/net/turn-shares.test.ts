import assert from "node:assert/strict"
import { test } from "node:test"
import { shareBytes, TurnShares, turnBytesMax } from "./turn-shares.js"

function flooded(connections: number) {
  const turns: (() => void)[] = []
  const shares = new TurnShares({ soon: (run) => void turns.push(run) })
  const started = new Array<number>(connections).fill(0)
  for (const index of started.keys()) {
    const resume = () => {
      while (shares.admit(share, shareBytes)) started[index]!++
    }
    const share = { round: 0, usedBytes: 0, isWaiting: false, resume }
    resume()
  }
  started.fill(0)
  return { shares, started, nextTurn: () => turns.shift()!() }
}

test("a flood adds a limited number of bytes in a turn, and its connections get equal parts", () => {
  const { started, nextTurn } = flooded(64)
  nextTurn()
  assert.equal(
    started.reduce((sum, count) => sum + count),
    turnBytesMax / shareBytes,
  )
  for (let turn = 0; turn < 100; turn++) nextTurn()
  assert.ok(Math.max(...started) - Math.min(...started) <= 1, `${started}`)
})

test("a light client never waits beside a flood", () => {
  const { shares, nextTurn } = flooded(64)
  const light = { round: 0, usedBytes: 0, isWaiting: false, resume: () => assert.fail("it has waited") }
  for (let turn = 0; turn < 200; turn++) {
    if (turn % 2 === 0) assert.ok(shares.admit(light, 1000))
    nextTurn()
  }
})

test("a single connection gets the whole turn", () => {
  const { started, nextTurn } = flooded(1)
  nextTurn()
  assert.deepEqual(started, [turnBytesMax / shareBytes])
})

test("requests that are larger than a share start one in each turn", () => {
  const turns: (() => void)[] = []
  const shares = new TurnShares({ soon: (run) => void turns.push(run) })
  let started = 0
  for (let connection = 0; connection < 5; connection++) {
    const resume = () => void (started += Number(shares.admit(share, 1 << 20)))
    const share = { round: 0, usedBytes: 0, isWaiting: false, resume }
    resume()
  }
  for (let count = 1; count <= 5; count++, turns.shift()!()) assert.equal(started, count)
})
