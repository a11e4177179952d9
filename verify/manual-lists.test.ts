/** Compares the lists of the manual with what they list: pages, messages and APIs. */
import assert from "node:assert/strict"
import { readdirSync, readFileSync } from "node:fs"
import { test } from "node:test"
import { ottlaApis } from "../src/core/protocol/messages/index.js"

const read = (path: string): string => readFileSync(path, "utf8")
const filesIn = (folder: string, ending: string): string[] =>
  readdirSync(folder, { recursive: true, encoding: "utf8" })
    .filter((path) => path.endsWith(ending))
    .map((path) => path.replaceAll("\\", "/"))

test("the index links to every page", () => {
  const index = read("docs/README.md")
  const missing = filesIn("docs", ".md").filter((path) => path !== "README.md" && !index.includes(`](${path})`))
  assert.deepEqual(missing, [])
})

test("the programs of the tutorial are the files of the shop", () => {
  const programs = [...read("docs/tutorial.md").matchAll(/Write `(src\/[\w.]+)`.*\n\n```ts\n([\s\S]*?)```/g)]
  assert.equal(programs.length, 7)
  for (const [, file, program] of programs) assert.equal(program, read(`examples/shop/${file}`), file)
})

test("each message of the page of messages is in the product's code", () => {
  const lines = filesIn("src", ".ts")
    .filter((path) => !/\.test\.ts$|\/(fixtures|testdata)\//.test(path))
    .flatMap((path) => read(`src/${path}`).split("\n"))
    .filter((line) => !/^\s*(\/\/|\/?\*)/.test(line))
  const messages = read("docs/reference/messages.md").match(/(?<=^\| `)[^`]+/gm) ?? []
  assert.ok(messages.length >= 30)
  const missing = messages.filter((message) => {
    const parts = message.split(" … ")
    return !lines.some((line) => parts.every((part) => line.includes(part)))
  })
  assert.deepEqual(missing, [])
})

test("the page about formats lists exactly Ottla's own APIs", () => {
  const listed = read("docs/reference/formats.md").match(/(?<=^\| )\d{5} \| \w+/gm)
  assert.deepEqual(listed, ottlaApis.map(({ key, name }) => `${key} | ${name}`).sort())
})
