import assert from "node:assert/strict"
import { test } from "node:test"
import { emptyImage, type MetadataImage, type TopicImage } from "../../../metadata/image.js"
import { regexLengthMax } from "../../../../core/base/bounded-regex.js"
import { compileRegex } from "../../../../core/base/re2.js"
import { RegexResolution } from "./regular-expressions.js"

const image = (names: readonly string[]): MetadataImage => ({
  ...emptyImage,
  offset: 7,
  topics: names.reduce(
    (topics, name) => topics.set(name, { name, topicId: name, partitions: [] } satisfies TopicImage),
    emptyImage.topics,
  ),
})

function resolved(regex: string, names: readonly string[]): string[] {
  const resolution = new RegexResolution([regex], image(names))
  while (!resolution.advance());
  return [...resolution.topics.get(regex)!].sort()
}

test("an expression must match the whole name, and matches internal topics like others", () => {
  assert.deepEqual(resolved("foo", ["foo", "foobar", "barfoo"]), ["foo"])
  assert.deepEqual(resolved("foo|bar.*", ["foo", "foobar", "bar", "barfoo"]), ["bar", "barfoo", "foo"])
  assert.deepEqual(resolved(".*", ["a", "__consumer_offsets", "__transaction_state"]), [
    "__consumer_offsets",
    "__transaction_state",
    "a",
  ])
  assert.deepEqual(resolved("__consumer_offsets", ["__consumer_offsets"]), ["__consumer_offsets"])
})

test("the syntax is that of RE2", () => {
  assert.deepEqual(resolved("(?i)ORDERS-[[:digit:]]{2}", ["orders-12", "orders-1"]), ["orders-12"])
  assert.deepEqual(resolved("\\p{Lu}+", ["ABC", "abc"]), ["ABC"])
  for (const regex of ["(", "[", "a{2,1}", "*", "(?<=a)b", "(a)\\1", "(?!x)y", "\\"])
    assert.equal(typeof compileRegex(regex), "string", regex)
})

test("an expression that is too large is refused before it is compiled", () => {
  const refused = [
    "a".repeat(regexLengthMax + 1),
    "x{1000}",
    "(a{30}){30}",
    "((a{1,10}){1,10}){1,10}",
    "(?:a?){400}",
    ".*[ab].{500}",
    "a?".repeat(200),
    "(x+x+)+y".repeat(60),
    "\\pL{1000}",
    "[^x]{1000}",
  ]
  for (const regex of refused) assert.equal(typeof compileRegex(regex), "string", regex.slice(0, 40))
})

test("usual expressions are accepted", () => {
  const names = Array.from({ length: 100 }, (_, index) => `payments.region-${index}.v1`)
  const taken = [
    ".*",
    "^orders-(eu|us)[.][a-z0-9]+$",
    "(foo|bar|baz)-\\d{4}-\\d{2}-\\d{2}",
    names.join("|"),
    `(${names.join("|")}).*`,
    "[a-zA-Z0-9._\\-]{1,100}",
    "[]{}]x",
    "a{x}",
  ]
  for (const regex of taken) assert.notEqual(typeof compileRegex(regex), "string", regex.slice(0, 40))
  assert.deepEqual(resolved(names.join("|"), [...names, "payments"]).length, 100)
})

/** Counts how often `work` reads a character of a string. */
function characterReadsOf(work: () => void): number {
  const { charCodeAt } = String.prototype
  let reads = 0
  String.prototype.charCodeAt = function (this: string, at: number) {
    reads++
    return charCodeAt.call(this, at)
  }
  try {
    work()
  } finally {
    String.prototype.charCodeAt = charCodeAt
  }
  return reads
}

test("expressions that cause exponential backtracking in other engines read each character only a few times", () => {
  for (const regex of [
    "(a+)+$",
    "(a|aa)+b",
    "(a*)*b",
    "(.*)*(.*)*(.*)*x",
    "(a|a?)+b",
    ".*a.*a.*a.*b",
    "(?:a?){60}b",
    "(?i)(?P<x>a|aa)+b",
  ]) {
    const compiled = compileRegex(regex)
    assert.ok(typeof compiled !== "string", regex)
    // The short name is first, because a backtracking engine would need years for the long one.
    for (const length of [12, 249]) {
      const reads = characterReadsOf(() => assert.equal(compiled.matches("a".repeat(length)), regex === "(a+)+$"))
      // The engine of JavaScript backtracks, and its reads cannot be counted.
      assert.ok(reads > 0 && reads <= 8 * length, `${regex}: ${reads} reads of ${length} characters`)
    }
  }
})

test("a resolution handles many topics in steps", () => {
  const names = Array.from({ length: 5000 }, (_, index) => `topic-${index}`)
  const resolution = new RegexResolution(["topic-1.*", "nothing"], image(names))
  let portions = 1
  while (!resolution.advance()) portions++
  assert.ok(portions > 1)
  assert.equal(resolution.topics.get("topic-1.*")!.size, 1111)
  assert.equal(resolution.topics.get("nothing")!.size, 0)
  assert.equal(resolution.version, 7)
})
