import assert from "node:assert/strict"
import { test } from "node:test"
import { seekFlags } from "./seek-flags.js"
import { commandLine } from "./shell.js"

test("the commands beside a move name the offsets of its preview", () => {
  const rows = [5, 5, 9, 2].map((after, partition) => ({ topic: "t", partition, before: 2, after }))
  assert.deepEqual(seekFlags(rows).map(commandLine), ["--to 5 --topic=t -p 0-1", "--to 9 --topic=t -p 2"])
})
