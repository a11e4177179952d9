import assert from "node:assert/strict"
import { test } from "node:test"
import { Names } from "../../core/sim/names.js"
import { World } from "../../core/sim/world.js"
import { refuseSharedFiles } from "./shared-files.js"

test("applications and stores whose names differ in case are refused only where they would share files", async () => {
  for (const letterCase of ["distinguished", "ignored"] as const) {
    const world = new World(1)
    await world.run(async () => {
      const { disk, env } = world.addNode("machine")
      disk.replaceWith(new Names(letterCase))
      const open = async (id: string, ...stores: string[]): Promise<string> => {
        await env.disk.makeDirectory(`/${id}`)
        return refuseSharedFiles(env.disk, `/${id}`, id, stores).then(() => "opened", String)
      }
      assert.deepEqual([await open("App", "a", "B"), await open("App", "a")], ["opened", "opened"])
      assert.match(await open("App", "a", "A"), letterCase === "ignored" ? /stores a and A/ : /opened/)
      assert.match(await open("app", "a"), letterCase === "ignored" ? /applications App and app/ : /opened/)
    })
  }
})
