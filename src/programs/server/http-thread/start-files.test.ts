import assert from "node:assert/strict"
import { test } from "node:test"
import type { Env } from "../../../core/env/env.js"
import { simulate } from "../../../core/sim/world.js"
import { replaceFile } from "../../../broker/storage/files/checkpoint-files.js"
import { withStartFiles } from "./start-files.js"

test("a later opening gets the files of the start, and then follows the disk", async () => {
  await simulate(1, async (world) => {
    const { env } = world.addNode("server")
    const files = new Map()
    const open = async (env: Env) => ({ env, key: String(await env.disk.readFile("/tls/key", 100)) })
    await env.disk.makeDirectory("/tls")
    await replaceFile(env.disk, "/tls", "key", Buffer.from("first"))
    await withStartFiles(env, files, open)
    await replaceFile(env.disk, "/tls", "key", Buffer.from("second"))
    const later = await withStartFiles(env, files, open)
    assert.deepEqual([later.key, (await open(later.env)).key], ["first", "second"])
  })
})
