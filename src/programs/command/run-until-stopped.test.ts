import assert from "node:assert/strict"
import { test } from "node:test"
import type { Env } from "../../core/env/env.js"
import { runUntilStopped } from "./run-until-stopped.js"

test("a stop that runs out of time says so, and ends the process with code 1", (t) => {
  const lines: string[] = []
  const env = { log: { log: (level: string, message: string) => void lines.push(`${level} ${message}`) } } as Env
  t.mock.timers.enable({ apis: ["setTimeout"] })
  const exit = t.mock.method(process, "exit", () => {})
  const on = t.mock.method(process, "on", () => process)
  runUntilStopped(env, () => new Promise(() => {}))
  const [signal, listener] = on.mock.calls[0]!.arguments as unknown as [string, (signal: string) => void]
  listener(signal)
  t.mock.timers.runAll()
  assert.deepEqual(lines, ["info stopping", "error the stop was not clean: it has not ended within 60 s"])
  assert.deepEqual(exit.mock.calls[0]!.arguments, [1])
})
