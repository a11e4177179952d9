import assert from "node:assert/strict"
import { test } from "node:test"
import { growthOf } from "./growth.js"

const run = (valueAt: (sample: number) => number): number[] => Array.from({ length: 60 }, (_, at) => valueAt(at))

const cases: [rule: string, values: number[], isFlat: boolean][] = [
  ["growth during the warm-up is allowed", run((at) => 100 * Math.min(at, 30)), true],
  ["peaks that end are allowed", run((at) => (at > 45 && at % 4 > 0 ? 900 : 100)), true],
  ["a fall is allowed", run((at) => 100 - at), true],
  ["steady growth fails", run((at) => 100 + at), false],
  ["growth below regular peaks fails", run((at) => (at % 2 === 0 ? 900 : 100 + at)), false],
  ["a single step after the warm-up fails", run((at) => (at < 45 ? 100 : 111)), false],
  ["a probe that counts nothing fails", run(() => 0), false],
  ["a run with too few samples fails", [1, 1, 1], false],
]

for (const [rule, values, isFlat] of cases) test(rule, () => assert.equal(growthOf(values, 10).isFlat, isFlat))
