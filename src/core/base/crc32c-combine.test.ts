import assert from "node:assert/strict"
import { test } from "node:test"
import { crc32c } from "./crc32c.js"
import { crc32cReseeded } from "./crc32c-combine.js"

test("a checksum with another seed equals the one that is computed from the bytes", () => {
  const bytes = Buffer.alloc((1 << 21) - 1, "some text")
  const seeds = [0, 1, 0x80000000, 0xffffffff, 0x12345678]
  for (const length of [0, 1, 21, 65_536, bytes.length])
    for (const from of seeds)
      for (const to of seeds)
        assert.equal(crc32cReseeded(crc32c(bytes, 0, length, from), length, from, to), crc32c(bytes, 0, length, to))
})
