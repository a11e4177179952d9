/**
 * Runs the programs and commands of a manual, and checks what they print. The manual is the present one, or that of
 * the last release.
 */
import assert from "node:assert/strict"
import { writeFileSync } from "node:fs"
import { join } from "node:path"
import { transformSync } from "esbuild"
import { blocksOf, page, readme } from "./manual-pages.js"
import { runOk } from "./processes.js"

export interface Manual {
  /** The folder that has `docs` and the README. */
  readonly root: string
  readonly pagesWithPrograms: readonly string[]
  readonly pagesThatAreCompiled: readonly string[]
}

/** Where the programs of a manual run. */
export interface Reader {
  readonly manual: Manual
  /** A folder for the programs, from which they can import the package. */
  readonly folder: string
  /** The folder that has `dist`. */
  readonly packageRoot: string
  /** Those of a new broker with default settings. */
  readonly ports: Ports
}

export type Ports = readonly [kafka: string | number, http: string | number]

/** Fewer programs mean that the blocks of the pages are not found. */
const programsMin = 12

export const withPorts = (text: string, [kafka, http]: Ports): string =>
  text.replaceAll(":9092", `:${kafka}`).replaceAll(":8082", `:${http}`)

function programsOf(root: string, pages: readonly string[]): { readonly name: string; readonly text: string }[] {
  const programs = [readme, ...pages].flatMap((name) =>
    blocksOf("ts", page(name, root)).map((text, index) => ({
      name: `${name.replace("../", "").replace(/\W/g, "-")}-${index + 1}`,
      text,
    })),
  )
  assert.ok(programs.length >= programsMin)
  return programs
}

/** Writes all programs for the compiler, and returns their paths. */
export const writePrograms = ({ root, pagesWithPrograms, pagesThatAreCompiled }: Manual, folder: string): string[] =>
  programsOf(root, [...pagesWithPrograms, ...pagesThatAreCompiled]).map(({ name, text }) => {
    const file = join(folder, `${name}.ts`)
    writeFileSync(file, text)
    return file
  })

const scriptOf = ({ manual, ports }: Reader, name: string, mark: RegExp): string =>
  withPorts(blocksOf("sh", page(name, manual.root)).find((text) => mark.test(text))!, ports)

/** By the rule that each checks. They use one broker, in this order. */
export const manualRuns: Readonly<Record<string, (reader: Reader) => Promise<void>>> = {
  async "the first commands of the README store a record and print it"(reader) {
    const options = { cwd: reader.packageRoot, env: { OTTLA_BOOTSTRAP: `127.0.0.1:${reader.ports[0]}` } }
    const stdout = await runOk("sh", ["-euc", scriptOf(reader, readme, /produce greetings/)], options)
    assert.equal(stdout.trim().split("\n").at(-1), "hello world")
  },

  async "every program of the manual runs, and prints the lines in its comments"({ manual, folder, ports }) {
    for (const { name, text } of programsOf(manual.root, manual.pagesWithPrograms)) {
      const file = join(folder, `${name}.js`)
      writeFileSync(file, transformSync(withPorts(text, ports), { loader: "ts", target: "node26" }).code)
      const stdout = await runOk(process.execPath, [file], { cwd: folder })
      const lines = stdout.split("\n")
      for (const [, promised] of text.matchAll(/\/\/ prints: (.*)$/gm))
        assert.ok(lines.includes(promised!), `${name} does not print ${promised}, but\n${stdout}\n${text}`)
    }
  },

  async "the curl commands store a record, read it as a group, and commit it"(reader) {
    const script = scriptOf(reader, "getting-started", /^curl/).replace(/^curl -sS/gm, "curl -sSf -w '\\n'")
    const answers = (await runOk("sh", ["-euc", script]))
      .trim()
      .split("\n")
      .map((line) => JSON.parse(line))
    assert.equal(answers.length, 5)
    const [made, stored, subscribed, polled, committed] = answers
    assert.deepEqual([made.topic, made.partitions], ["clicks", 3])
    assert.equal(subscribed.group, "counters")
    const { timestamp, ...place } = stored
    assert.deepEqual(polled.messages, [{ ...place, timestamp, key: "ann", valueJson: { page: "/tea" }, headers: [] }])
    assert.deepEqual(committed.offsets, { clicks: { [stored.partition]: 1 } })
  },

  async "the curl commands of a worker receive a delayed record and acknowledge it"(reader) {
    const stdout = await runOk("sh", ["-euc", scriptOf(reader, "build/http-api", /\/queues\//)])
    assert.match(stdout, /"attempt":1,.*"valueJson":\{"image":"tea.png"\}.*\n.*"outcome":"accepted"/)
  },
}
