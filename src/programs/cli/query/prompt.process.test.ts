import assert from "node:assert/strict"
import { spawn, spawnSync } from "node:child_process"
import { once } from "node:events"
import { after, before, test } from "node:test"
import { freePort } from "../../../../verify/harness/free-port.js"
import { hangMs } from "../../../../verify/harness/until.js"
import { RunningBroker } from "../fixtures/command.js"

const broker = new RunningBroker()
const server = `http://127.0.0.1:${await freePort()}`
before(() => broker.start(`ottla.http.listeners=${server}`))
after(() => broker.stop())

const skip = spawnSync("script", ["--version"]).status !== 0 && "a terminal needs `script` of util-linux"

/** Types each text when the terminal shows its pattern. */
async function atPrompt(address: string, steps: readonly (readonly [RegExp, string])[]): Promise<void> {
  const env = { ...process.env, TERM: "xterm", XDG_CONFIG_HOME: broker.directory, OTTLA_REGISTRY: address }
  const command = `exec "${process.execPath}" dist/ottla.js query -b ${broker.bootstrap}`
  const child = spawn("script", ["-qec", command, "/dev/null"], { env, timeout: hangMs })
  const left = [...steps]
  let shown = ""
  child.stdout.on("data", (chunk: Buffer) => {
    shown += chunk
    if (!left[0]?.[0].test(shown)) return
    shown = ""
    child.stdin.write(left.shift()![1])
  })
  const [code] = await once(child, "close")
  assert.deepEqual([code, left], [0, []], shown)
}

test("the prompt finds the service, goes on after a mistake and Ctrl-C, and remembers whole statements", {
  skip,
}, async () => {
  await atPrompt(server, [
    [
      /in the query service.*ottla> /s,
      "CREATE STREAM s (a STRING) WITH (PARTITIONS = 1);\rINSERT INTO s VALUES ('x;');\rSELEKT;\r",
    ],
    [/Did you mean SELECT.*ottla> /s, "SET 'auto.offset.reset' = 'earliest';\rPRINT s;\r"],
    [/"A":"x;"/, "\x03"],
    [/ottla> /, "SELECT UCASE(a) -- b;\r  FROM s;\r"],
    [/X;.*ottla> /s, "exit\r"],
  ])
  await atPrompt(`${server}/nothing`, [
    [/there is no query service.*ottla> /s, "\x1b[A\r"],
    [/SELECT UCASE\(a\) FROM s;.*X;.*ottla> /s, "\x04"],
  ])
})

test("--server keeps digits and exit codes, and INSERT registers a schema or uses the present one", async () => {
  const texts = ["AVRO", "PROTOBUF", "JSON_SR"].map(
    (
      format,
    ) => `CREATE STREAM ${format} (k INT KEY, n BIGINT, d DECIMAL(4, 2), at TIMESTAMP) WITH (PARTITIONS = 1, FORMAT = '${format}');
      ${`INSERT INTO ${format} VALUES (1, 9007199254740993, 1.5, '2026-01-31T10:00:00');`.repeat(2)}
      SELECT k, n, d, at = '2026-01-31T10:00:00' AS t FROM ${format};`,
  )
  const { code, out, err } = await broker.run([
    "query",
    "--server",
    server,
    "-o",
    "jsonl",
    `${texts.join("")} DESCRIBE none`,
  ])
  assert.deepEqual([code, out], [3, '{"K":1,"N":9007199254740993,"D":1.50,"T":true}\n'.repeat(6)], err + out)
})
