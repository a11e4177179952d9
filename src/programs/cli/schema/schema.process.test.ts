import assert from "node:assert/strict"
import { mkdirSync, truncateSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { after, before, test } from "node:test"
import { isLong } from "../../../../verify/harness/series.js"
import { avroText, order } from "../../../client/schema/fixtures/serde-world.js"
import { SchemaRegistry } from "../../../client/index.js"
import { type Ran, RunningBroker, runOttla, runProgram } from "../fixtures/command.js"
import { freePort } from "../../../../verify/harness/free-port.js"
import { jsonKeys } from "../json-schema.js"

const broker = new RunningBroker()
const url = `http://127.0.0.1:${await freePort()}`
const registry = new SchemaRegistry(url)
before(() =>
  broker.start(`ottla.http.listeners=${url}`, "offsets.topic.num.partitions=1", "group.initial.rebalance.delay.ms=0"),
)
after(() => broker.stop())

const ottla = (line: string, input = ""): Promise<Ran> =>
  runOttla(line.split(" "), {
    input,
    env: { OTTLA_BOOTSTRAP: broker.bootstrap, OTTLA_REGISTRY: url, OTTLA_PROFILE: "" },
  })

async function printed(line: string, input = "", code = 0): Promise<string> {
  const ran = await ottla(line, input)
  assert.equal(ran.code, code, `${line}: ${ran.out}${ran.err}`)
  return ran.out
}

function file(name: string, content: string | Buffer | object): string {
  const path = join(broker.directory, name)
  writeFileSync(path, typeof content === "string" || Buffer.isBuffer(content) ? content : JSON.stringify(content))
  return path
}

const big = { name: "big", type: "long", default: 0 }

test("a file with a byte-order mark and CRLF is registered, and get prints a file that is the same version", async () => {
  const text = `\ufeff${JSON.stringify(order(), null, 2).replaceAll("\n", "\r\n")}`
  const done = await printed(`schema register a ${file("a.avsc", Buffer.from(text))}`)
  assert.match(done, /^subject a has the schema as version 1 with id \d+\n$/)
  assert.equal(await printed("schema register a - --type avro", await printed("schema get a --version 1")), done)
  assert.match(await printed("schema list"), /^a +1 +\d+ +AVRO$/m)
  await printed("schema get a --version 2", "", 3)
  await printed(`schema register a ${file("a.json", order())}`, "", 2)
})

test("check and register name the path that breaks, until the level allows it", async () => {
  await registry.register("b", avroText(order()))
  const path = file("b.avsc", order({ name: "price", type: "double" }))
  assert.match(
    await printed(`schema check b ${path}`, "", 1),
    /version 1 of subject b \(BACKWARD\)\n {2}.*'\/fields\/1'.*\n$/,
  )
  assert.equal(await printed(`schema check b ${path} -o name`, "", 1), "/fields/1\n")
  assert.match((await ottla(`schema register b ${path}`)).err, /not compatible.*\n {2}.*'\/fields\/1'/)
  assert.equal(await printed("schema config b --set forward"), "FORWARD\n")
  await printed(`schema check b ${path}`)
  assert.equal(await printed("schema config b --unset"), "BACKWARD\n")
  assert.equal(await printed("schema mode b --set readonly"), "READONLY\n")
})

test("diff compares the last two versions, and ignores the layout of a file", async () => {
  for (const each of [order(), order(big)]) await registry.register("c", avroText(each))
  assert.match(await printed("schema diff c"), /^--- c version 1\n\+\+\+ c version 2\n@@.*^\+ +"name": "big",$/ms)
  assert.equal(await printed(`schema diff c ${file("c.avsc", JSON.stringify(order(big), null, 7))}`), "")
})

test("delete needs a confirmation, and reports each subject", async () => {
  await registry.register("d", avroText(order()))
  await printed("schema delete d", "", 2)
  assert.equal(await printed("schema delete d --dry-run"), "would delete subject d\n")
  assert.equal(await printed("schema delete d missing --permanent -y", "", 4), "deleted subject d permanently\n")
  assert.ok(!(await registry.subjects({ deleted: true })).includes("d"))
  await printed("schema delete d -y", "", 3)
})

if (isLong)
  test("tsc accepts the types of all three languages in one file, also if their names would be the same", async () => {
    await registry.register("e-line", {
      schemaType: "PROTOBUF",
      schema: 'syntax = "proto3"; message L { string a = 1; }',
    })
    const proto = file("e.proto", 'syntax = "proto3"; import "l.proto"; message O { repeated L lines = 1; }')
    await printed(`schema register e-order ${proto} --reference l.proto=e-line`)
    await registry.register(
      "e.order",
      avroText(order({ name: "at", type: { type: "enum", name: "At", symbols: ["A"] } })),
    )
    await registry.register("e_order", { schemaType: "JSON", schema: '{"type":"array","items":{"type":"string"}}' })
    await printed(`schema types e* --file ${join(broker.directory, "schemas.d.ts")}`)
    const program = `import type { EOrder, EOrder_2, EOrder_3 } from "./schemas.js"
    export const all = (a: EOrder, b: EOrder_2, c: EOrder_3): [string, "A", string[]] => [a.lines[0].a, b.at, c]`
    const options = ["--noEmit", "--strict", "--module", "node16", "--types", "node", "--target", "es2022"]
    const tsc = await runProgram(process.execPath, [
      "node_modules/typescript/bin/tsc",
      ...options,
      file("use.ts", program),
    ])
    assert.deepEqual([tsc.code, tsc.out], [0, ""])
    await registry.register("e-enum", { schemaType: "PROTOBUF", schema: 'syntax = "proto3"; enum E { A = 0; }' })
    assert.match(await printed("schema types e-*", "", 4), /EOrder/)
  })

test("JSON is produced and consumed with all digits, and records that do not match are reported", async () => {
  await registry.register("f-value", avroText(order(big)))
  await registry.register("f-key", { schemaType: "AVRO", schema: '"string"' })
  const value = '{"id":1,"big":9223372036854775807}'
  const sent = await ottla("produce f --schema --key-schema -K | --null", `"k"|${value}\n"k"|{"id":"x"}\n"k"|\n`)
  assert.equal(sent.code, 4)
  assert.match(
    sent.err,
    /line 2: the value cannot be encoded: .* subject f-value at \/id: .*2 records were stored, 1 was not/s,
  )
  const lines = await printed("cat f --schema --key-schema -f json")
  assert.ok(lines.includes(`"key":"k","keyEncoding":"json","value":${value},"valueEncoding":"json"`), lines)
  await printed("produce f", "plain\n")
  const read = await ottla("cat f --schema")
  assert.deepEqual([read.code, read.out], [4, `${value}\n\n`])
  assert.match(read.err, /the value at offset 2 of f-0 cannot be decoded/)
  await printed("produce without-subject --schema", "{}\n", 3)
})

test("JSON output has the documented keys", async () => {
  const path = file("h.avsc", order())
  for (const line of [
    `register h ${path}`,
    "list h",
    "get h",
    `check h ${path}`,
    "config h",
    "mode h",
    "delete h -y",
  ]) {
    const command = `schema ${line.split(" ")[0]}` as keyof typeof jsonKeys
    assert.deepEqual(Object.keys(JSON.parse(await printed(`schema ${line} -o jsonl`))), jsonKeys[command])
  }
})

test("a group commits no record that it could not print because the registry was down", async () => {
  await registry.register("g-value", avroText(order()))
  await printed("produce g --schema", '{"id":1}\n')
  const consume = "consume g --schema -g readers -o earliest -e"
  const failed = await ottla(`${consume} --registry ${url}/elsewhere`)
  assert.deepEqual([failed.code, failed.out], [1, ""])
  assert.equal(await printed(consume), '{"id":1}\n')
})

test("register follows imports and takes an edition, check registers nothing, and an empty line is no record", async () => {
  mkdirSync(join(broker.directory, "protos.d"))
  file("protos.d/id.proto", 'syntax = "proto3"; import "google/protobuf/empty.proto"; message Id { int32 n = 1; }')
  file("protos.d/tag.proto", 'syntax = "proto3"; import public "protos.d/id.proto"; message Tag { Id id = 1; }')
  const span = file(
    "protos.d/span.proto",
    `edition = "2023"; import "protos.d/tag.proto";
    message Span { Tag tag = 1; string name = 2 [features.field_presence = IMPLICIT]; reserved old; }`,
  )
  assert.match((await ottla(`schema check spans-value ${span}`)).err, /id.proto is new or has changed/)
  await printed(`schema register spans-value ${span}`)
  const json = '{"tag":{"id":{"n":1}},"name":"a"}\n'
  await printed("produce spans --schema", `${json}\n`)
  assert.equal(await printed("cat spans --schema"), json)
  const loop = file("protos.d/loop.proto", 'import "loop.proto";')
  assert.match((await ottla(`schema register loop ${loop}`)).err, /form a cycle/)
})

test("a file that is too large is refused by its size", async () => {
  const path = file("huge.avsc", "")
  truncateSync(path, 65 << 20)
  for (const line of [`schema register huge ${path}`, `produce huge --file ${path}`])
    assert.match((await ottla(line)).err, /cannot be read: it has more than 67108864 bytes/)
})
