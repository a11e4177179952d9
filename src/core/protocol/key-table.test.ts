import assert from "node:assert/strict"
import { Buffer } from "node:buffer"
import { test } from "node:test"
import { keyLifeMs, type KeyRecord, KeyTable } from "./key-table.js"

test("a key that is used again has only its new entries, however far its log is compacted", () => {
  let nowMs = 0
  const clock = { monotonicMs: () => nowMs, wallMs: () => 0 }
  const table = new KeyTable(clock)
  const log: KeyRecord[] = []
  const write = (records: readonly KeyRecord[]): void => {
    for (const record of records) table.replay(record)
    log.push(...records)
  }
  const request = (known: number, text: string) => ({ key: "k", known, entry: Buffer.from(text), renews: false })
  for (const known of [0, 1, 2]) write(table.decide(request(known, "old"), 0).records)
  nowMs += keyLifeMs
  write(table.expired())
  assert.equal(table.bytes, 0)
  for (const known of [0, 0, 1]) write(table.decide(request(known, "new"), 0).records)
  for (let end = 0; end <= log.length; end++) {
    const loaded = new KeyTable(clock)
    for (const [at, record] of log.entries())
      if (!log.slice(at + 1, end).some(({ index }) => index === record.index)) loaded.replay(record)
    assert.deepEqual(loaded.decide(request(0, ""), 0).response.entries.map(String), ["new", "new"])
    assert.equal(loaded.bytes, table.bytes)
  }
})
