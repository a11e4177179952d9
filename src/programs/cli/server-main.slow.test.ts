import assert from "node:assert/strict"
import { readdirSync, readFileSync } from "node:fs"
import { basename } from "node:path"
import { test } from "node:test"
import { watchedServer } from "./fixtures/watched-server.js"

const startFilesMax = 8
const features = [
  /^services\/(console|registry|mirror(?!\/exact\/links\.ts))\//,
  /^(core\/(schema|sim)|streams|client\/kafkajs|programs\/testing)\//,
  /^programs\/(cli|command|server)\/(main|server-machine|(?!record-threads).*\/)/,
  /^(services\/gateway\/gateway|core\/http\/api|client\/core|core\/env\/node\/objects\/s3-store)\.ts/,
  /^core\/security\/(tls\/|sasl\/oauth-server)/,
]

/** Without the folder `types`, which has the name of one of Node's modules. */
const bundle = readdirSync("dist").filter((name) => name.includes("."))
const textOf = (file: string): string => readFileSync(`dist/${file}`, "utf8")
const sourcesOf = (file: string): string[] => textOf(file).match(/(?<=^\/\/ src\/).*/gm) ?? []

test("a start loads few files, and no feature that can wait for its first use", async (t) => {
  const { startScripts } = await (await watchedServer(t)).order("report")
  const files = startScripts.map((url) => basename(url)).filter((file) => bundle.includes(file))
  assert.ok(files.flatMap(sourcesOf).includes("programs/node/node.ts") && files.length <= startFilesMax, files.join())
  assert.deepEqual(
    files.flatMap(sourcesOf).filter((source) => features.some((feature) => feature.test(source))),
    [],
  )
  assert.deepEqual(
    startScripts.filter((url) => /node_modules\/(?!@koromix|@node-rs)|\/wasm-/.test(url)),
    [],
  )
})

test("the build has only text, and so nothing that is compiled for one version of Node or one processor", () => {
  assert.deepEqual(
    bundle.filter((file) => !/\.([cm]?js|json)$/.test(file)),
    [],
  )
})
