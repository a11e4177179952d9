import assert from "node:assert/strict"
import { execFileSync } from "node:child_process"
import { test } from "node:test"
import { record } from "./fixtures/schemas.js"

test("the deepest values are converted to and from JSON also by code that is not optimised yet", () => {
  const nested = (inner: unknown) => record("List", { next: ["null", inner] })
  const cases = [
    [nested("List"), `${'{"next":'.repeat(999)}null${"}".repeat(999)}`],
    [nested({ type: "array", items: ["null", "List"] }), `${'{"next":['.repeat(499)}null${"]}".repeat(499)}`],
    [nested({ type: "map", values: ["null", "List"] }), `${'{"next":{"k":'.repeat(499)}null${"}}".repeat(499)}`],
  ]
  const program = `
    const { avroValues } = await import(${JSON.stringify(new URL("./values.js", import.meta.url).href)})
    const { source } = await import(${JSON.stringify(new URL("./fixtures/schemas.js", import.meta.url).href)})
    for (const [schema, text] of JSON.parse(process.argv[1])) {
      const codec = avroValues.codec(source(schema), {})
      console.log(codec.decodeJson(codec.encodeJson(text, 0), 0) === text)
    }`
  const args = ["--no-opt", "--no-maglev", "--input-type=module", "-e", program, JSON.stringify(cases)]
  assert.equal(execFileSync(process.execPath, args, { encoding: "utf8" }), "true\ntrue\ntrue\n")
})
