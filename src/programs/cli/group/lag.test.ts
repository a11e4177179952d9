import assert from "node:assert/strict"
import { test } from "node:test"
import { partitionsText } from "../../../core/base/partitions-text.js"
import { type LagRow, summary } from "./lag.js"

test("a summary of the lag contains the rate since the last refresh", () => {
  const row = (committed: bigint, lag: bigint): LagRow => ({
    groupId: "g",
    topic: "t",
    partition: 0,
    committed,
    leaderEpoch: null,
    end: committed + lag,
    lag,
    memberId: null,
    clientId: null,
    clientHost: null,
  })
  assert.equal(summary([row(5n, 10n)], new Map(), 2000), "lag 10")
  assert.equal(summary([row(205n, 3n)], new Map([["t-0", row(5n, 10n)]]), 2000), "lag 3, 100 offsets/s committed")
})

test("partitions are printed as ranges for each topic", () => {
  const of = (topic: string, ...partitions: number[]) => partitions.map((partition) => ({ topic, partition }))
  assert.equal(partitionsText([...of("a", 2, 0, 1, 5), ...of("b", 1)]), "a 0-2,5, b 1")
  assert.equal(partitionsText([]), "none")
})
