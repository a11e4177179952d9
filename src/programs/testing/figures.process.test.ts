import assert from "node:assert/strict"
import { execFile } from "node:child_process"
import { test } from "node:test"
import { promisify } from "node:util"
import { promiseHooks } from "node:v8"
import { createBroker } from "ottla/testing"
import { hangMs } from "../../../verify/harness/until.js"

/** Limits for the size of the package and for its work. Promises measure work, because machines differ in speed. */
const importedCharactersMax = 1.71e6
const startPromisesMax = 5000
const idleConsumersBytesMax = 150e6

/** Runs `text` as a program in its own process, and returns the number that it prints. */
async function printedBy(text: string): Promise<number> {
  const { stdout } = await promisify(execFile)(process.execPath, ["--input-type=module", "-e", text], {
    timeout: hangMs,
  })
  return Number(stdout)
}

test("importing the client loads little code: no broker, codec or schema library", async () => {
  const characters = await printedBy(`
    import { Session } from "node:inspector"
    const session = new Session()
    let characters = 0
    session.connect()
    session.on("Debugger.scriptParsed", ({ params }) => {
      if (params.url.startsWith("file:")) characters += params.length
    })
    session.post("Debugger.enable")
    await import("ottla/client")
    session.disconnect()
    console.log(characters)
  `)
  assert.ok(characters > 1e5 && characters < importedCharactersMax, `${characters} characters`)
})

test("two hundred brokers in one file start with little work each, and leave no handles open", async () => {
  const resources = () => process.getActiveResourcesInfo().filter((name) => !/^(TTY|Pipe)/.test(name)).length
  const before = resources()
  const starts: number[] = []
  for (let count = 0; count < 200; count++) {
    let promises = 0
    const stopCounting = promiseHooks.onInit(() => void promises++)
    const broker = await createBroker({ port: count % 2 === 0 ? 0 : false, topics: { t: 1 } })
    stopCounting()
    starts.push(promises)
    await broker.produce("t", "v")
    await broker.close()
  }
  const median = starts.sort((a, b) => a - b)[100]!
  assert.ok(median < startPromisesMax, `${median} promises`)
  assert.ok(resources() <= before, process.getActiveResourcesInfo().join())
})

test("a hundred idle consumers together use less than 150 MB", async () => {
  await using broker = await createBroker({ port: 0, topics: { t: 10 } })
  const bytes = await printedBy(`
    import { Client } from "ottla/client"
    const client = new Client({ bootstrap: "${broker.bootstrap}" })
    const consumers = Array.from({ length: 100 }, () => client.consumer({ topics: ["t"] }))
    const polls = consumers.map((consumer) => consumer.poll().catch(() => {}))
    const isReading = (consumer) => {
      try {
        return consumer.position("t", 9) !== undefined
      } catch {
        return false
      }
    }
    while (!consumers.every(isReading)) await new Promise((resolve) => setTimeout(resolve, 20))
    console.log(process.memoryUsage.rss())
    await client.close()
    await Promise.all(polls)
  `)
  assert.ok(bytes < idleConsumersBytesMax, `${Math.round(bytes / 1e6)} MB`)
})
