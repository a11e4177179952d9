import assert from "node:assert/strict"
import { test } from "node:test"
import { categoryOf } from "./categories.js"
import type { Frame } from "./stacks.js"

const frames = (kind: Frame["kind"], ...names: string[]): Frame[] => names.map((name) => ({ name, kind }))

test("in the kernel, the nearest caller with a pattern decides", () => {
  const sending = frames("kernel", "kmem_cache_alloc", "tcp_sendmsg", "__x64_sys_sendfile64")
  assert.equal(categoryOf(sending), "kernel: other network")
  assert.equal(categoryOf(sending.toSpliced(1, 1)), "kernel: file system and disk")
})

test("a page fault is neither a copy nor the work of the function that caused it", () => {
  const fault = frames("kernel", "handle_mm_fault")
  for (const caller of [frames("kernel", "_copy_to_iter"), frames("javascript", "decode0 :5:17")])
    assert.equal(categoryOf([...fault, ...caller]), "kernel: other (scheduling, page faults)")
})

test("a builtin counts for the JavaScript function that called it, and not for that function's callers", () => {
  const [lookup, decode] = [frames("builtin", "Builtins_LoadIC"), frames("javascript", "decode0 :5:17")]
  assert.equal(categoryOf([...lookup, ...decode]), "parsing and encoding")
  assert.equal(categoryOf([...lookup, ...frames("javascript", "append a.js:1"), ...decode]), "other JavaScript")
})

test("everything that the checksum function calls counts as checksums", () => {
  const callers = frames("javascript", "(anonymous) a.js:1", "crc32c a.js:2")
  assert.equal(categoryOf([...frames("builtin", "JS:wasm-function[0]-0-turbofan"), ...callers]), "checksums")
})

test("memory that the optimizer allocates counts as compilation", () => {
  assert.equal(categoryOf(frames("native", "malloc", "v8::internal::compiler::GraphReducer::ReduceTop")), "compilation")
})
