import assert from "node:assert/strict"
import { existsSync, mkdirSync, mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { test } from "node:test"
import type { Context } from "./context.js"
import { onFreshServer } from "./context.js"
import { dataDirectory } from "./data-directory.js"
import { UsageError } from "./options.js"
import type { System } from "./systems.js"

test("the benchmark deletes only what is in the folder that it has created", async () => {
  const parent = mkdtempSync(join(tmpdir(), "ottla-bench-data-"))
  try {
    for (const name of ["ottla", "segments"]) mkdirSync(join(parent, name))
    const directory = dataDirectory(parent)
    assert.equal(dataDirectory(parent), directory, "the next run uses it again")
    const prepared: string[] = []
    const system = {
      name: "ottla",
      prepare: async (path: string) => {
        prepared.push(path)
        throw new Error("enough")
      },
    } as unknown as System
    await assert.rejects(
      onFreshServer({ directory } as Context, system, async () => {}),
      /enough/,
    )
    assert.deepEqual(prepared, [join(parent, "ottla-bench", "ottla")])
    for (const name of ["ottla", "segments"]) assert.ok(existsSync(join(parent, name)), name)
  } finally {
    rmSync(parent, { recursive: true })
  }
})

test("a folder of the user with the name of the benchmark's folder is refused", () => {
  const parent = mkdtempSync(join(tmpdir(), "ottla-bench-data-"))
  try {
    mkdirSync(join(parent, "ottla-bench"))
    assert.throws(() => dataDirectory(parent), UsageError)
  } finally {
    rmSync(parent, { recursive: true })
  }
})
