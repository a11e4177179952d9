import assert from "node:assert/strict"
import { mkdirSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { after, test } from "node:test"
import { endEverything, temporaryDirectory } from "../../../verify/harness/processes.js"
import type { Io } from "../command/io.js"
import { readSettings } from "./server-settings.js"

after(endEverything)

/** Reads a file with this text, beside which the folder `name` has the data of a node. */
function readBeside(name: string, text: string): unknown {
  const folder = temporaryDirectory("settings")
  mkdirSync(join(folder, name))
  writeFileSync(join(folder, name, "meta.properties"), "")
  writeFileSync(join(folder, "server.properties"), text)
  return readSettings({ env: {} } as Io, { config: join(folder, "server.properties") })
}

test("a data directory that is missing here, but exists beside the file of settings, is refused", (t) => {
  const before = process.cwd()
  t.after(() => process.chdir(before))
  process.chdir(temporaryDirectory("elsewhere"))
  mkdirSync("data")
  const cases = [
    ["data", ""],
    ["b", "log.dirs=/a, b"],
    ["b", "log.dir=b"],
    ["b", "log.dirs=/a\nmetadata.log.dir=b"],
  ] as const
  for (const [name, text] of cases)
    assert.throws(() => readBeside(name, text), new RegExp(`such as ${name}, .*run the command in /`), text)
  readBeside("data", "log.dirs=other")
  writeFileSync("data/meta.properties", "")
  readBeside("data", "")
})
