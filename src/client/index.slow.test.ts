import assert from "node:assert/strict"
import { execFile, spawnSync } from "node:child_process"
import { test } from "node:test"
import { fileURLToPath } from "node:url"
import { promisify } from "node:util"
import { freePort } from "../../verify/harness/free-port.js"
import { hangMs } from "../../verify/harness/until.js"
import { createBroker } from "../programs/testing/index.js"

const entry = fileURLToPath(new URL("./index.js", import.meta.url))
const unused = `127.0.0.1:${await freePort()}`

/** Runs a program that imports the client. Returns its output and its exit status. */
function runProgram(text: string): { readonly printed: string; readonly status: number | null } {
  const program = `import { Client } from ${JSON.stringify(entry)}\n${text}`
  const { stdout, stderr, status } = spawnSync(process.execPath, ["--input-type=module", "-e", program], {
    encoding: "utf8",
    timeout: hangMs,
  })
  return { printed: stdout + stderr, status }
}

test("a program whose broker is not running gets an error with the address, and ends when the client is closed", () => {
  const { printed, status } = runProgram(`
    const client = new Client({ bootstrap: "${unused}" })
    // On a slow machine, the time can be over before the connection is refused.
    let error
    for (let maxBlock = 300; !/nothing listens/.test(error) && maxBlock < ${hangMs / 2}; maxBlock *= 2)
      error = await client.producer({ maxBlock }).send({ topic: "t", value: "v" }).catch((error) => error)
    console.log(error.code, error.message)
    await client.close()
    console.log("closed")
  `)
  assert.match(printed, new RegExp(`^TIMED_OUT .*${unused}: nothing listens there`))
  assert.match(printed, /closed\n$/)
  assert.equal(status, 0)
})

test("without a logger, a program prints a warning to standard error if no broker can be reached, and an empty logger disables it", () => {
  const program = (options: string) => `
    const client = new Client({ bootstrap: "${unused}"${options} })
    await client.producer({ maxBlock: 3_000 }).send({ topic: "t", value: "v" }).catch(() => {})
    await client.close()`
  const { printed } = runProgram(program(""))
  assert.match(
    printed,
    new RegExp(`^\\S+ WARN {2}no broker can be reached\\. ${unused}: nothing listens there\\..*\\n$`),
  )
  assert.equal(runProgram(program(", logger: {}")).printed, "")
})

test("zstd works from the first record on, for sending and for reading", async () => {
  await using broker = await createBroker({ port: 0, topics: { t: 1 } })
  // Two other processes, because this one has loaded the codec for its broker. It must not block while they run.
  const run = async (text: string): Promise<string> => {
    const program = `import { subscribe } from "node:diagnostics_channel"
      import { Client } from ${JSON.stringify(entry)}
      const client = new Client({ bootstrap: "${broker.bootstrap}" })
      ${text}
      await client.close()`
    const options = { timeout: hangMs }
    return (await promisify(execFile)(process.execPath, ["--input-type=module", "-e", program], options)).stdout
  }
  const sent = await run(`
    subscribe("ottla:producer:send", ({ bytes }) => console.log(bytes < 500 ? "compressed" : "not compressed"))
    await client.producer({ compression: "zstd" }).send({ topic: "t", value: "x".repeat(10_000) })`)
  assert.equal(sent, "compressed\n")
  const read = await run(`
    const [record] = await client.consumer({ topics: ["t"], from: "earliest" }).poll()
    console.log(String(record.value) === "x".repeat(10_000))`)
  assert.equal(read, "true\n")
})

test("requests are published on a channel of node:diagnostics_channel, with their errors", () => {
  const { printed } = runProgram(`
    import { subscribe } from "node:diagnostics_channel"
    const published = Promise.withResolvers()
    subscribe("ottla:client:request", ({ api, address, durationMs, error }) => {
      if (durationMs >= 0) published.resolve([api, address, error.code].join(" "))
    })
    const client = new Client({ bootstrap: "${unused}" })
    client.admin({ timeout: ${hangMs} }).listTopics().catch(() => {})
    console.log(await published.promise)
    await client.close()
  `)
  assert.equal(printed, `Metadata ${unused} refused\n`)
})
