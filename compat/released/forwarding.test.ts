import assert from "node:assert/strict"
import { test } from "node:test"
import { parseDifferences } from "./differences.js"
import { Forwarding } from "./forwarding.js"

const current = new Map([
  ["src/client/group/consumer.js", "export {\n  Consumer,\n  a as Reader\n};"],
  ["src/client/group/pauses.js", "export {\n  pause\n};"],
  ["src/broker/storage/pauses.js", "export {\n  pause\n};"],
])
const formerNames = parseDifferences("renamed: Fetcher -> Reader\nneedless: prepare")
const codeOf = (name: string): string =>
  new Forwarding("/build", current, formerNames).codeOf("src/client/consumer.js", [name])

test("a name is found after its module has moved or was split, and after it was renamed", () => {
  assert.match(codeOf("Consumer"), /\{ Consumer as Consumer \} from ".*\/client\/group\/consumer.js"/)
  assert.match(codeOf("pause"), /\{ pause as pause \} from ".*\/client\/group\/pauses.js"/)
  assert.match(codeOf("Fetcher"), /\{ Reader as Fetcher \} from/)
})

test("a name that is gone can be imported, and throws when it is used", async () => {
  const { Pool } = await import(`data:text/javascript,${encodeURIComponent(codeOf("Pool"))}`)
  for (const use of [() => Pool(), () => new Pool(), () => Pool.size]) assert.throws(use, /internal name Pool is gone/)
})

test("a needless function can be called, and does nothing", async () => {
  const { prepare } = await import(`data:text/javascript,${encodeURIComponent(codeOf("prepare"))}`)
  assert.equal(prepare(), undefined)
})
