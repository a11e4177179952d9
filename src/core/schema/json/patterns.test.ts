import assert from "node:assert/strict"
import { test } from "node:test"
import * as fc from "fast-check"
import { lookAroundPattern } from "./look-around.js"
import { compilePattern } from "./patterns.js"

test("the patterns that zod writes, and the classes of spaces, match as in JavaScript", () => {
  const patterns = [
    /^P(?:(\d+W)|(?!.*W)(?=\d|T\d)(\d+Y)?(\d+M)?(\d+D)?(T(?=\d)(\d+H)?(\d+M)?(\d+([.,]\d+)?S)?)?)$/u,
    /^(\p{Extended_Pictographic}|\p{Emoji_Component})+$/u,
    /^.{1,2000}$/u,
    /^\s$/u,
    /^\S+$/u,
    /^[^\s@]$/u,
    /^[\s\S]$/u,
    /^[\s-a]$/,
    /\\s/u,
  ]
  const texts = [
    "",
    "P",
    "PT",
    "P1W",
    "P1Y2W",
    "P1DT2.5S",
    "\\s",
    ..."😀\u00a0\ufeff\v\u200b -@A",
    "a".repeat(2000),
    "a".repeat(2001),
  ]
  for (const expected of patterns)
    assert.deepEqual(
      texts.filter(compilePattern(expected.source).test),
      texts.filter((text) => expected.test(text)),
      expected.source,
    )
})

test("random patterns with look-around match as in JavaScript", async () => {
  const { pattern } = fc.letrec<{ pattern: string; part: string }>((tie) => ({
    pattern: fc.array(tie("part"), { maxLength: 3 }).map((parts) => parts.join("")),
    part: fc.oneof(
      { maxDepth: 3 },
      fc.constantFrom("a", "b", "[^a]", ".", "^", "$", "|", "\\b", "\\B", "\\u0061"),
      fc.tuple(fc.constantFrom("=", "!", "<=", "<!"), tie("pattern")).map(([kind, inner]) => `(?${kind}${inner})`),
      fc
        .tuple(tie("pattern"), fc.constantFrom("*", "+?", "?", "{2}", "{1,2}", "{2,}"))
        .map(([inner, count]) => `(${inner})${count}`),
    ),
  }))
  const text = fc.string({ unit: fc.constantFrom(..."ab "), maxLength: 5 })
  const agrees = fc.property(
    pattern,
    text,
    (source, each) => lookAroundPattern(source)!.test(each) === new RegExp(source, "u").test(each),
  )
  await fc.assert(agrees, { seed: 1, numRuns: 3000 })
})

test("look-around does not backtrack", () => {
  assert.equal(compilePattern("a(?=(a+)+$)").test(`${"a".repeat(20_000)}!`), false)
})

test("a pattern that needs too many steps for a text is ended", () => {
  assert.throws(() => lookAroundPattern(".{1,2000}$")!.test("a".repeat(10_000)), /steps/)
})
