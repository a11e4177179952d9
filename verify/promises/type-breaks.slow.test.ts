import assert from "node:assert/strict"
import { mkdtempSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { test } from "node:test"
import ts from "typescript"
import { exportsOf } from "./declarations.js"
import { TypeComparison } from "./type-breaks.js"

/** The members of a class before and after a change, and the break that is reported. */
const changes: readonly (readonly [before: string, now: string, found?: string])[] = [
  ["f(a: string): void", "f(a: string | number, b?: 1): number; g(): void"],
  ["f(a: { x?: 1 }): { y: 1 }", "f(a: { x?: 1; z?: 1 }): { y: 1; z: 1 }"],
  ["code: 'a' | 'b'", "code: 'a' | 'b' | 'c'"],
  ["#a: 1; private b: 1; f(other: C): C", "#c: 1; d: 1; f(other: C): C"],
  ["f(call: (a: 1) => void): void", "f(call: (a: 1, b: 2) => void): void"],
  ["f(): void", "", ".f is gone"],
  ["f(): void", "\n/** @internal */\nf(): void", ".f is gone"],
  ["f(a: 1 | 2): void", "f(a: 1): void", ".f(0) was 1 | 2 and is 1"],
  ["f(): void", "f(a: 1): void", ".f(0) is now required"],
  ["f(...rest: [a: 1]): void", "f(...rest: [a: 1, b: 1]): void", ".f(1) is now required"],
  ["f(a?: { x?: 1; y?: 1 }): void", "f(a?: { x?: 1 }): void", ".f(0).y is gone"],
  ["f(a: { x?: 1 }): void", "f(a: { x: 1 }): void", ".f(0).x is now required"],
  ["f(): Promise<{ x: bigint }[]>", "f(): Promise<{ x: number }[]>", ".f()<0><0>.x was bigint and is number"],
  ["x: string", "x?: string", ".x was string and is string | undefined"],
  ["x: 1[]", "x: readonly 1[]", ".x was 1[] and is readonly 1[]"],
  ["x: Record<string, 1>", "x: Record<string, 2>", ".x[string] was 1 and is 2"],
  ["f(call: (a: 1) => void): void", "f(call: (a: 1 | 2) => void): void", ".f(0)(0) was 1 and is 1 | 2"],
  ["f<T>(a: T): void", "f<T extends string>(a: T): void", ".f(0) was unknown and is string"],
]

test("a change of a type is reported if it breaks a program, and an extension is not", (t) => {
  const folder = mkdtempSync(join(tmpdir(), "ottla-types-"))
  t.after(() => rmSync(folder, { recursive: true }))
  const files = changes.map(([before, now], index) =>
    [before, now].map((members, side) => {
      const file = join(folder, `${index}-${side}.ts`)
      writeFileSync(file, `export declare class C { ${members} }`)
      return file
    }),
  )
  const program = ts.createProgram(files.flat(), { strict: true, lib: ["lib.es5.d.ts"], types: [] })
  for (const [index, [before, now, found]] of changes.entries()) {
    const [old, current] = files[index]!.map((file) => exportsOf(program, file, {}))
    const comparison = new TypeComparison(program.getTypeChecker())
    comparison.addModule("m", old!, current!)
    assert.deepEqual(comparison.breaks(), found === undefined ? [] : [`m C${found}`], `${before} -> ${now}`)
  }
})
