import assert from "node:assert/strict"
import { test } from "node:test"
import { runInNewContext } from "node:vm"
import { withClosureCounter } from "./closures.js"

const cases: readonly (readonly [rule: string, source: string, closures: number])[] = [
  ["an arrow function counts each time that it is created", "let f; for (const n of [1, 2, 3]) f = () => n; f();", 3],
  ["a call of a closure does not count", "const f = function () { return 1; }; f() + f();", 1],
  ["a closure that returns a closure counts with it", "const add = (a) => (b) => a + b; add(1)(2) + add(3)(4);", 3],
  [
    "each method of an object literal counts",
    "const o = { a() { return 1; }, get b() { return 2; } }; o.a() + o.b;",
    2,
  ],
  ["a field of a class counts, and a method does not", "class A { f = () => 1; m() {} } new A().f() + new A().f();", 2],
  ["a function in a function counts", "function f() { function g() { return 1; } return g(); } f() + f();", 2],
  ["a bound function counts", "Math.max.bind(null, 1)(2);", 1],
]

for (const [rule, source, closures] of cases)
  test(rule, () => {
    const global = { createdClosures: 0 }
    assert.equal(runInNewContext(withClosureCounter(source), global), runInNewContext(source))
    assert.equal(global.createdClosures, closures)
  })
