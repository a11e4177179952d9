import assert from "node:assert/strict"
import { test } from "node:test"
import { byTier } from "../../../verify/harness/series.js"
import { MalformedError, Reader } from "../base/reader.js"
import { randomMessage } from "./generate.js"
import type { Message } from "./message.js"
import { mutate } from "./mutate.js"
import { allMessages } from "./testdata/all-messages.js"
import { seededInt } from "./testdata/random.js"

/** Runs `check` with random values of every version of every message. */
function forAll(
  rounds: number,
  check: (
    message: Message,
    version: number,
    encoded: Buffer,
    nextInt: (below: number) => number,
    value: unknown,
  ) => void,
): void {
  for (const message of allMessages) {
    for (let version = message.versions.min; version <= message.versions.max; version++) {
      const nextInt = seededInt(version * 31 + message.name.length)
      for (let round = 0; round < rounds; round++) {
        const value = randomMessage(message, version, nextInt)
        check(message, version, message.encodeToBuffer(value as never, version), nextInt, value)
      }
    }
  }
}

function decodesOrIsMalformed(message: Message, version: number, bytes: Buffer): boolean {
  try {
    const value = message.decode(new Reader(bytes), version)
    // Every element has at least one byte, so a small message cannot become a large value.
    assert.ok(elements(value) <= bytes.length, `${elements(value)} elements out of ${bytes.length} bytes`)
    return true
  } catch (error) {
    if (error instanceof MalformedError) return false
    throw new Error(`${message.name} v${version}: ${bytes.toString("hex")}`, { cause: error })
  }
}

function elements(value: unknown): number {
  if (typeof value !== "object" || value === null || Buffer.isBuffer(value)) return 0
  const own = Array.isArray(value) ? value.length : 0
  return Object.values(value).reduce((sum: number, inner) => sum + elements(inner), own)
}

test("an encoded value is decoded to the same value in every version", () => {
  forAll(byTier(5, 20), (message, version, encoded, _randomInt, value) => {
    assert.deepStrictEqual(
      message.decode(new Reader(encoded), version),
      value,
      `${message.name} v${version}: ${encoded.toString("hex")}`,
    )
  })
})

test("decoding in steps gives the same value or error, with one step for each array element", () => {
  const outcome = (read: (reader: Reader) => unknown, bytes: Buffer) => {
    const reader = new Reader(bytes)
    try {
      return { value: read(reader), position: reader.position }
    } catch (error) {
      return { error: String(error) }
    }
  }
  forAll(4, (message, version, encoded, nextInt) => {
    const inSteps = (reader: Reader) => {
      const { elementsLeft } = reader
      const steps = message.readInSteps(reader, version)
      for (let count = 0; ; count++) {
        const { done, value } = steps.next()
        if (!done) continue
        assert.equal(count, elementsLeft - reader.elementsLeft)
        return value
      }
    }
    for (const bytes of [encoded, mutate(encoded, nextInt)])
      assert.deepStrictEqual(
        outcome(inSteps, bytes),
        outcome((reader) => message.read(reader, version), bytes),
        `${message.name} v${version}: ${bytes.toString("hex")}`,
      )
  })
})

test("a message that ends too early is malformed", () => {
  forAll(byTier(1, 4), (message, version, encoded) => {
    for (let length = 0; length < encoded.length; length++) {
      const truncated = encoded.subarray(0, length)
      assert.ok(
        !decodesOrIsMalformed(message, version, truncated),
        `${message.name} v${version} of ${length} bytes decodes`,
      )
    }
  })
})

test("a message with bytes after its end is malformed", () => {
  forAll(1, (message, version, encoded) => {
    assert.ok(!decodesOrIsMalformed(message, version, Buffer.concat([encoded, Buffer.alloc(1)])))
  })
})

test("damaged bytes are decoded or malformed, and cause no other error", () => {
  forAll(8, (message, version, encoded, nextInt) => {
    for (let round = 0; round < 10; round++) decodesOrIsMalformed(message, version, mutate(encoded, nextInt))
  })
})

test("random bytes are decoded or malformed, and cause no other error", () => {
  forAll(4, (message, version, _encoded, nextInt) => {
    const bytes = Buffer.from(Array.from({ length: nextInt(200) }, () => nextInt(256)))
    decodesOrIsMalformed(message, version, bytes)
  })
})
