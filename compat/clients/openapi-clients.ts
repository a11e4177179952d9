/**
 * Generates clients for four languages from the OpenAPI document, with the defaults of OpenAPI Generator, and runs a
 * program of `openapi-programs/` with each. The programs publish, subscribe, poll, commit and seek.
 */
import { cpSync, readdirSync, readFileSync, writeFileSync } from "node:fs"
import { delimiter, join } from "node:path"
import type { Check } from "../check.js"
import { expectEqual, installed, pathOf, repository, runOk, temporaryDirectory, workDirectory } from "../work.js"
import { pythonWith } from "./kafka-python.js"
import { brokerWithHttp } from "./openapi.js"

const version = "7.27.0"
const timeoutMs = 600_000
/** Saves CPU time in a short Java program. */
const quickJava = "-XX:TieredStopAtLevel=1"

const copyProgram = (name: string, folder: string): void =>
  cpSync(join(repository, "compat/clients/openapi-programs", name), join(folder, name))

/** Each compiles the client in `cwd` with its program, and returns the command that runs it. */
const builders: Readonly<Record<string, (cwd: string) => Promise<[string, ...string[]]>>> = {
  async "typescript-fetch"(cwd) {
    copyProgram("main.mjs", cwd)
    const flags = "--strict --checkJs --skipLibCheck --target es2022 --module nodenext --outDir out main.mjs".split(" ")
    writeFileSync(join(cwd, "package.json"), "{}")
    await runOk(process.execPath, [join(repository, "node_modules/typescript/bin/tsc"), ...flags], { cwd, timeoutMs })
    return [process.execPath, "-e", 'import("./out/main.mjs").then(({ main }) => main(...process.argv.slice(1)))']
  },
  async python(cwd) {
    copyProgram("main.py", cwd)
    return [
      await pythonWith("pydantic, urllib3, dateutil", `--requirement=${join(cwd, "requirements.txt")}`),
      "main.py",
    ]
  },
  async java(cwd) {
    const sources = join(cwd, "src/main/java")
    copyProgram("Main.java", sources)
    const goal = ["-q", "-B", "dependency:build-classpath", "-Dmdep.outputFile=jars"]
    await runOk("mvn", goal, { cwd, timeoutMs })
    const path = ["-cp", join(cwd, "classes") + delimiter + readFileSync(join(cwd, "jars"), "utf8")]
    const files = readdirSync(sources, { recursive: true, encoding: "utf8" }).filter((name) => name.endsWith(".java"))
    await runOk("javac", [`-J${quickJava}`, ...path, "-d", join(cwd, "classes"), ...files], { cwd: sources, timeoutMs })
    return ["java", quickJava, ...path, "Main"]
  },
  async go(cwd) {
    copyProgram("main.go", join(cwd, "main"))
    await runOk("go", ["build", "-buildvcs=false", "-o", "program", "./main"], { cwd, timeoutMs })
    return [join(cwd, "program")]
  },
}

const expectedOutput = `published 1700000000000
batch 2
failed 1 MESSAGE_TOO_LARGE
polled 0 a b25l abc
polled 1 - dHdv -
polled 2 a - -
polled 3 - eyJuIjoxfQ== -
committed 4
polled 3 - eyJuIjoxfQ== -
`
const expectedRecords = [
  ["a", "b25l", [{ name: "trace_id", value: "abc" }]],
  [null, "dHdv", []],
  ["a", null, []],
  [null, "eyJuIjoxfQ==", []],
]

async function generate(document: string): Promise<string> {
  const artifact = `-Dartifact=org.openapitools:openapi-generator-cli:${version}`
  const goal = ["-q", "-B", "dependency:copy", artifact, `-DoutputDirectory=${workDirectory}`]
  const jar = await installed(join(workDirectory, `openapi-generator-cli-${version}.jar`), "mvn", goal)
  const cwd = temporaryDirectory("openapi-clients")
  const inputSpec = join(cwd, "openapi.json")
  writeFileSync(inputSpec, document)
  const configs = Object.keys(builders).map((generatorName) => {
    const outputDir = join(cwd, generatorName)
    writeFileSync(`${outputDir}.json`, JSON.stringify({ generatorName, inputSpec, outputDir }))
    return `${outputDir}.json`
  })
  await runOk("java", [quickJava, "-jar", jar, "batch", "--threads", "1", ...configs], { cwd, timeoutMs })
  return cwd
}

export const openapiClients: Check = {
  name: "openapi-clients",
  about: `OpenAPI Generator ${version}`,
  needsBroker: false,
  async run({ against }) {
    if (against === "kafka") return "Apache Kafka has no HTTP API"
    for (const tool of ["javac", "mvn", "go", "python3"]) await pathOf(tool)
    const { broker, base } = await brokerWithHttp()
    try {
      const folder = await generate(await (await fetch(`${base}/openapi.json`)).text())
      for (const [name, build] of Object.entries(builders)) {
        const cwd = join(folder, name)
        const [command, ...args] = await build(cwd)
        const body = JSON.stringify({ topic: name, partitions: 1, configs: { "retention.ms": "-1" } })
        const created = await fetch(`${base}/topics`, {
          method: "POST",
          headers: { "content-type": "application/json" },
          body,
        })
        expectEqual(created.status, 201, await created.text())
        expectEqual(await runOk(command, [...args, base, name], { cwd }), expectedOutput, `the output of ${name}`)
        const page = await fetch(`${base}/topics/${name}/partitions/0/records`)
        const { messages } = (await page.json()) as { messages: Record<string, unknown>[] }
        const records = messages.map(({ key, value, headers }) => [key, value, headers])
        expectEqual(records, expectedRecords, `the records of ${name}`)
      }
      return `${Object.keys(builders).join(", ")}: six requests, headers, absent keys, tombstones, errors of a batch`
    } finally {
      await broker.kill()
    }
  },
}
