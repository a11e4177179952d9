import assert from "node:assert/strict"
import { EventEmitter, once } from "node:events"
import { PassThrough } from "node:stream"
import { text } from "node:stream/consumers"
import { after, before, test } from "node:test"
import { RunningBroker } from "../fixtures/command.js"
import { run } from "../run.js"

const broker = new RunningBroker()
before(() => broker.start())
after(() => broker.stop())

const create = async (...words: string[]) => assert.equal((await broker.run(["topic", "create", ...words])).code, 0)
const countOf = async (topic: string) => (await broker.run(["cat", topic])).out.split("\n").length - 1

/** Starts `ottla produce` with an input that does not end. */
function started(input: string, ...words: string[]) {
  const streams = { stdin: new PassThrough(), stdout: new PassThrough(), stderr: new PassThrough() }
  const io = Object.assign(new EventEmitter(), streams, { env: { OTTLA_BOOTSTRAP: broker.bootstrap } })
  io.stdin.write(input)
  const ended = run(["produce", ...words], io).then(async (code) => ({
    code,
    out: await text(io.stdout.end()),
    err: await text(io.stderr.end()),
  }))
  return { io, ended }
}

test("a line that ends the reading is named, and the summary has the stored records", async () => {
  await create("keyed")
  assert.deepEqual(await broker.run(["produce", "keyed", "-K", ":"], "a:1\nb:2\nc\nd:4\n"), {
    code: 4,
    out: "",
    err:
      'ottla: line 3 has no ":" between key and value: "c"\n' +
      "ottla: 2 records were stored, 1 was not stored (line 3); nothing was read after line 3\n",
  })
  assert.equal(await countOf("keyed"), 2)
})

test("each record that is too large is named by its line, and the others are stored", async () => {
  await create("small", "-c", "max.message.bytes=200")
  const large = "x".repeat(400)
  const { code, err } = await broker.run(["produce", "small"], `a\n${large}\n\n${large}\nb\n`)
  assert.equal(code, 4)
  assert.match(
    err,
    /^ottla: line 2: .*\nottla: line 4: .*\nottla: 3 records were stored, 2 were not stored \(.* 2\)\n$/,
  )
})

test("an error that every record gets ends the command, also while it waits for input", async () => {
  await create("compacted", "-c", "cleanup.policy=compact")
  const { code, err } = await started("a\nb\n", "compacted").ended
  assert.equal(code, 1)
  assert.match(err, /^ottla: line 1: .*without key.*\nottla: 0 records were stored, 2 were not .* after line 2\n$/)
})

test("a topic for which every record is too large ends the command", async () => {
  await create("tiny", "-c", "max.message.bytes=100")
  const { code, err } = await started(`${"x".repeat(100)}\n`.repeat(100), "tiny").ended
  assert.equal(code, 1)
  assert.match(err, /100 records in a row were too large\n.* 100 were not stored .* after line 100\n$/)
})

test("after a signal each stored record is printed and counted, also during a pause of --rate", async () => {
  await create("stopped")
  const { io, ended } = started("a\nb\n", "stopped", "-o", "jsonl", "--rate", "0.001/s")
  await once(io.stdout, "readable")
  io.emit("SIGTERM")
  const { code, out, err } = await ended
  assert.deepEqual([code, out.split("\n").length - 1, await countOf("stopped")], [4, 1, 1])
  assert.equal(err, "ottla: 1 record was stored; nothing was read after line 1\n")
})

test("a command that changes something finishes its work when its output is closed", async () => {
  await create("piped", "verified", "inserted")
  const lines = [
    "seq 20000 | ottla produce piped -o jsonl",
    "ottla kafka verifiable-producer --bootstrap-server $OTTLA_BOOTSTRAP --topic verified --max-messages 3",
    `ottla query "SHOW TOPICS; CREATE STREAM s (a INT) WITH (KAFKA_TOPIC='inserted', VALUE_FORMAT='JSON'); INSERT INTO s (a) VALUES (1)"`,
  ]
  const codes = []
  for (const line of lines) codes.push((await broker.shell(`${line} | true`)).code)
  assert.deepEqual(await Promise.all(["piped", "verified", "inserted"].map(countOf)), [20_000, 3, 1])
  assert.deepEqual(codes, [0, 0, 0])
})

test("an output that cannot be written gives one line and an exit code", {
  skip: process.platform !== "linux",
}, async () => {
  await broker.run(["produce", "full"], '{"a":1}\n')
  for (const line of ["cat full", "query 'SELECT * FROM `full`'", "topic list"]) {
    const { code, err } = await broker.shell(`ottla ${line} >/dev/full`)
    assert.match(err, /^ottla: standard output cannot be written: ENOSPC.*\n$/)
    assert.equal(code, 1)
  }
  const { code, err } = await broker.shell("seq 3 | ottla produce full -o jsonl >/dev/full")
  assert.match(err, /^ottla: standard output .*\nottla: 3 records were stored\n$/)
  assert.equal(code, 4)
})
