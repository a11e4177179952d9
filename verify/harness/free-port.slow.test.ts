import assert from "node:assert/strict"
import { test } from "node:test"
import { freePort } from "./free-port.js"
import { runOk } from "./processes.js"

test("two running processes never get the same port, although nothing listens there yet", async () => {
  const count = 1000
  const ports: number[] = []
  while (ports.length < count) ports.push(await freePort())
  const program = `
    import { freePort } from ${JSON.stringify(new URL("./free-port.js", import.meta.url).href)}
    for (let index = 0; index < ${count}; index++) console.log(String(await freePort()))`
  const others = (await runOk(process.execPath, ["--input-type=module", "-e", program])).trim().split("\n")
  assert.equal(new Set([...ports, ...others.map(Number)]).size, 2 * count)
})
