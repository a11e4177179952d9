import assert from "node:assert/strict"
import { test } from "node:test"
import { SentRecords } from "./sent-records.js"

/** Two values were acknowledged at the offsets 0 and 1. The outcome of a third is unknown. */
function violationsOf(...log: string[]): Promise<string[]> {
  const sent = new SentRecords("t")
  for (const offset of [0n, 1n]) sent.acknowledge(sent.next(0), offset)
  sent.next(0)
  return sent.violations(log.map((value, at) => ({ partition: 0, offset: BigInt(at), value: Buffer.from(value) })))
}

test("a record without an acknowledgement may be stored or not", async () => {
  assert.deepEqual(await violationsOf("0/0", "0/1"), [])
  assert.deepEqual(await violationsOf("0/0", "0/1", "0/2"), [])
})

test("a lost, doubled, moved or changed record is found", async () => {
  assert.deepEqual(await violationsOf("0/0"), ["the acknowledged record 0/1 of t is lost"])
  assert.deepEqual(await violationsOf("0/0", "0/1", "0/1"), ["t-0 at offset 2 is a duplicate"])
  assert.deepEqual(await violationsOf("0/0", "0/2", "0/1"), ["t-0 at offset 2 has moved"])
  assert.deepEqual(await violationsOf("0/0", "0/1", "0/9"), ["t-0 at offset 2 was never sent"])
})
