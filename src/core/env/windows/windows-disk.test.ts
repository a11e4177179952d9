import assert from "node:assert/strict"
import { test } from "node:test"
import type { SimulatedNode } from "../../sim/node.js"
import { IncarnationDisk } from "../../sim/process-disk.js"
import { simulate } from "../../sim/world.js"
import { diskConformance } from "../disk.conformance.js"
import type { Disk, File } from "../env.js"
import { HeldFileError } from "./held-files.js"

async function onWindows(story: (disk: Disk, node: SimulatedNode) => Promise<void>, heldChance = 0.3): Promise<void> {
  for (let seed = 0; seed < 5; seed++)
    await simulate(seed, async (world) => {
      const node = world.addNode("a", { disk: { windows: { heldChance } } })
      await node.env.disk.makeDirectory("/d")
      await story(node.env.disk, node)
    })
}

async function written(disk: Disk, path: string, text: string): Promise<File> {
  const file = await disk.open(path, { exclusive: true })
  await file.write([Buffer.from(text)], 0)
  return file
}

async function textOf(file: File): Promise<string> {
  const bytes = Buffer.alloc(100)
  return bytes.toString("latin1", 0, await file.read(bytes, 0, bytes.length, 0))
}

diskConformance("simulated disk of Windows", (body) => onWindows((disk) => body(disk, "/d")))

test("the simulated rules refuse to replace or delete an open file, and to rename or remove its folder", () =>
  onWindows(async (_, node) => {
    const disk = new IncarnationDisk(node.disk, node.incarnation)
    const file = await written(disk, "/d/f", "old")
    await written(disk, "/g", "new")
    await assert.rejects(disk.rename("/g", "/d/f"), { code: "EPERM" })
    await assert.rejects(disk.rename("/d", "/e"), { code: "EPERM" })
    await assert.rejects(disk.unlink("/d/f"), { code: "EBUSY" })
    await assert.rejects(disk.removeDirectory("/d"), { code: "EBUSY" })
    await file.close()
    await disk.rename("/g", "/d/f")
  }, 0))

test("files are written, opened and closed while their folder is renamed", () =>
  onWindows(async (disk, node) => {
    const file = await written(disk, "/d/f", "")
    const other = await written(disk, "/d/g", "")
    const work = Promise.all([disk.open("/d/f"), other.close(), disk.rename("/d", "/e")])
    for (let at = 0; at < 10; at++) await file.write([Buffer.from(`${at}`)], at)
    const [reader] = await work
    assert.equal(await textOf(reader), "0123456789")
    assert.equal(String(await disk.readFile("/e/f", 100)), "0123456789")
    assert.equal(node.disk.openFiles, 2)
  }))

test("a file that has lost its name can be read until its close, and is gone after the close or a crash", async () => {
  const losses: ((disk: Disk) => Promise<void>)[] = [
    (disk) => disk.unlink("/d/f"),
    (disk) => written(disk, "/d/g", "new").then(() => disk.rename("/d/g", "/d/f")),
    (disk) => disk.removeDirectory("/d").then(() => disk.makeDirectory("/d")),
  ]
  for (const lose of losses)
    for (const crashes of [false, true])
      await onWindows(async (disk, node) => {
        const file = await written(disk, "/d/f", "old")
        await lose(disk)
        await disk.rename("/d", "/e")
        assert.doesNotMatch(`${await disk.list("/e")}`, /deleted/)
        assert.equal(await textOf(file), "old")
        if (crashes) {
          node.crash("kill")
          node.restart()
          for (const path of ["/", "/e"]) await node.env.disk.list(path)
        } else await file.close()
        assert.doesNotMatch(`${node.disk.paths()}`, /deleted/)
      }, 0)
})

test("the wait for another program ends, and the file that was not replaced still gets its writes", () =>
  onWindows(async (disk) => {
    const file = await written(disk, "/d/f", "old")
    await written(disk, "/d/g", "new")
    await assert.rejects(disk.rename("/d/g", "/d/f"), HeldFileError)
    await file.write([Buffer.from("er")], 3)
    assert.equal(String(await disk.readFile("/d/f", 100)), "older")
  }, 1))
