import assert from "node:assert/strict"
import { readdirSync, readFileSync } from "node:fs"
import { join } from "node:path"
import { test } from "node:test"
import type { Env } from "../core/env/env.js"
import { inBackground } from "./background.js"

test("an error of work that nothing awaits is logged and passed on, and does not end the process", async () => {
  const logged: unknown[] = []
  const env = { log: { log: (...entry: unknown[]) => void logged.push(entry) } } as unknown as Env
  const failures: unknown[] = []
  const error = new Error("no field of this name")
  inBackground(env, "reading an answer", Promise.reject(error), (failure) => {
    failures.push(failure)
    throw new Error("that fails, too")
  })
  // An unhandled rejection would fail this test.
  await new Promise((resolve) => setImmediate(resolve))
  assert.deepEqual(failures, [error])
  assert.match(JSON.stringify(logged), /reading an answer.*no field of this name/)
})

/**
 * `void work()` leaves the errors of `work` without a handler. It is only allowed for arrow functions that return
 * nothing.
 */
const unawaited = /(?<!=> )(?<!return )\bvoid [a-z]\w*[.(]/

test("all promises of the client that are not awaited go through inBackground", () => {
  const root = join(process.cwd(), "src/client")
  const files = (readdirSync(root, { recursive: true }) as string[]).filter(
    (name) => name.endsWith(".ts") && !name.endsWith(".test.ts") && !name.startsWith("kafkajs"),
  )
  // Both settle a promise that another part of the code handles.
  const allowed = ["abort.ts", "typed/topic.ts"]
  const found = files
    .filter((name) => !allowed.includes(name))
    .filter((name) => unawaited.test(readFileSync(join(root, name), "utf8")))
  assert.ok(files.length > 30)
  assert.deepEqual(found, [])
})
