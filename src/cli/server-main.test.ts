import assert from "node:assert/strict"
import { execFileSync } from "node:child_process"
import { readdirSync, readFileSync } from "node:fs"
import { basename } from "node:path"
import { test } from "node:test"
import { watchedServer } from "./fixtures/watched-server.js"

const startFilesMax = 8
const features = [
  /^(console|registry|schema|streams|mirror(?!\/exact\/links\.ts)|kafkajs|testing|sim)\//,
  /^cli\/(main|server-machine|(?!record-threads).*\/)/,
  /^(gateway\/gateway|http\/api|client\/core|env\/node\/objects\/s3-store)\.ts/,
  /^security\/(tls\/|sasl\/oauth-server)/,
]

/** Without the folder `types`, which has the name of one of Node's modules. */
const bundle = readdirSync("dist").filter((name) => name.includes("."))
const textOf = (file: string): string => readFileSync(`dist/${file}`, "utf8")
const sourcesOf = (file: string): string[] => textOf(file).match(/(?<=^\/\/ src\/).*/gm) ?? []
const cache = bundle.find((file) => file.endsWith(".cache"))!
const precompiled = cache.replace(".cache", ".js")

test("a start loads few files, and no feature that can wait for its first use", async (t) => {
  const { startScripts } = await (await watchedServer(t)).order("report")
  const files = startScripts.map((url) => basename(url)).filter((file) => bundle.includes(file))
  assert.ok(files.includes(precompiled) && files.length <= startFilesMax, files.join())
  assert.deepEqual(
    files.flatMap(sourcesOf).filter((source) => features.some((feature) => feature.test(source))),
    [],
  )
  assert.deepEqual(
    startScripts.filter((url) => /node_modules\/(?!@stricli|@koromix|@node-rs)|\/wasm-/.test(url)),
    [],
  )
})

test("V8 accepts the cached code of the start", () => {
  assert.ok(sourcesOf(precompiled).includes("node/node.ts"))
  // V8 refuses the code in a process with other options, such as this one.
  const options = `{ cachedData: fs.readFileSync("dist/${cache}") }`
  const isRejected = `new vm.Script(fs.readFileSync("dist/${precompiled}", "utf8"), ${options}).cachedDataRejected`
  assert.match(execFileSync(process.execPath, ["-p", isRejected], { encoding: "utf8" }), /false/)
})

test("the code of the start exports no variable that changes, because other files get copies", () => {
  for (const source of new Set(sourcesOf(precompiled)))
    assert.ok(!/^export (let|var) /m.test(readFileSync(`src/${source}`, "utf8")), source)
})
