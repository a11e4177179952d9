import assert from "node:assert/strict"
import { after, before, test } from "node:test"
import { until } from "../../../../verify/harness/until.js"
import { Client } from "../../../client/index.js"
import { RunningBroker } from "../fixtures/command.js"
import { jsonKeys } from "../json-schema.js"

const broker = new RunningBroker()
before(() => broker.start("offsets.topic.num.partitions=1", "share.coordinator.state.topic.num.partitions=1"))
after(() => broker.stop())

async function ok(line: string): Promise<string> {
  const { code, out, err } = await broker.shell(line)
  assert.equal(code, 0, `${line}\n${out}${err}`)
  return out
}

const first = async (line: string): Promise<Record<string, unknown>> => JSON.parse(await ok(`${line} -o json`))[0]

test("a record whose program fails becomes a dead letter, and is processed after a redrive", async () => {
  await ok("ottla topic create jobs -p 1 && printf '%s\\n' good '$(bad)' | ottla produce jobs")
  // The program stops its worker after the last record.
  const fails = 'v=$(cat); echo "$v $OTTLA_OFFSET $OTTLA_ATTEMPT"; [ $OTTLA_ATTEMPT = 2 ] && kill $PPID; [ $v = good ]'
  const work = "ottla queue work g --topic jobs --from earliest --attempts 2 --delay 10ms"
  const out = await ok(`${work} -- sh -c '${fails} || { echo no >&2; exit 3; }'`)
  assert.equal(out, "good 0 1\n$(bad) 1 1\n$(bad) 1 2\n")

  const letter = await first("ottla queue peek g")
  assert.deepEqual(Object.keys(letter), jsonKeys["queue peek"])
  assert.deepEqual([letter.offset, letter.deliveryCount, letter.value], [1, 2, "$(bad)"])
  assert.match(String(letter.message), /sh ended with exit code 3: no/)
  const counts = await first("ottla queue describe g")
  assert.deepEqual(Object.keys(counts), jsonKeys["queue describe"])
  assert.deepEqual([counts.locked, counts.accepted, counts.redelivered, counts.rejected], [0, 1, 1, 1])

  const planned = await first("ottla queue redrive g --dry-run")
  assert.deepEqual([Object.keys(planned), planned.sent], [jsonKeys["queue redrive"], 1])
  assert.equal(await ok("ottla queue redrive g"), "1 record of group g was sent back\n")
  assert.equal(await ok(`${work} -- sh -c 'cat; kill $PPID'`), "$(bad)")
  assert.equal(await ok("ottla queue peek g"), "group g has no dead letters\n")
})

test("peek says when there are more letters than it shows", async () => {
  const headers = ["group=p", "topic=jobs", "partition=0", "offset=0"].map((each) => `-H __dlq.errors.${each}`)
  await ok(`seq 101 | ottla produce p.dead-letters ${headers.join(" ")}`)
  const some = await broker.shell("ottla queue peek p -o json")
  assert.equal(JSON.parse(some.out).length, 100)
  assert.match(some.err, /more than 100 .*--max/)
  const all = await broker.shell("ottla queue peek p -o json --max 101")
  assert.deepEqual([JSON.parse(all.out).length, all.err], [101, ""])
})

test("single letters are dropped or sent back, with a confirmation if another group gets them", async () => {
  const headers = ["group=d", "topic=back", "partition=0", "offset=0"].map((each) => `-H __dlq.errors.${each}`)
  await ok(`ottla topic create back -p 1 && seq 3 | ottla produce d.dead-letters ${headers.join(" ")}`)
  const dropped = await first("ottla queue drop d --id 0:0")
  assert.deepEqual([Object.keys(dropped), dropped.dropped], [jsonKeys["queue drop"], 1])
  await ok("ottla group seek java --topic back --to earliest")
  assert.match((await broker.shell("ottla queue redrive d --id 0:1")).err, /the group java .* --include-other-groups$/m)
  const confirmed = await broker.shell("ottla queue redrive d --id 0:1 --include-other-groups")
  assert.match(confirmed.err, /appended to back, so the group java/)
  assert.equal((await first("ottla queue peek d")).id, "0:2")
})

test("a program is killed at its time limit, and an idle worker ends", async () => {
  await ok("ottla topic create slow -p 1 && echo a | ottla produce slow")
  await ok("ottla queue work s -t slow --from earliest --attempts 1 --timeout 50ms --idle 3s -- sh -c 'sleep 600; :'")
  assert.match(String((await first("ottla queue peek s")).message), /killed after 50 ms/)
})

test("a worker reports a failure, and is not idle before the next attempt or busy with a program's child", async () => {
  await ok("ottla topic create later -p 1 && printf '\\377' | ottla produce later --file /dev/stdin")
  const program = "echo $OTTLA_ATTEMPT; [ $OTTLA_ATTEMPT = 1 ] || { sleep 600 >/dev/null & echo $! >&2; }; exit 1"
  const work = "ottla queue work l -t later --from earliest --attempts 2 --delay 1200ms --idle 1s"
  const { out, err } = await broker.shell(`${work} -- sh -c '${program}'`)
  assert.equal(out, "1\n2\n")
  process.kill(Number(/^\d+$/m.exec(err)![0]))
  assert.match(err, /later-0@0, attempt 1: Error: sh ended with exit code 1/)
  assert.match(await ok("ottla queue peek l"), / base64:\/w== /)
})

test("a program that cannot be started ends the worker, and a second signal kills the programs", async () => {
  await ok("ottla topic create many -p 1 && seq 5 | ottla produce many")
  const work = "ottla queue work m -t many --from earliest --attempts 1 --idle 3s"
  const script = `f=$(mktemp); echo '#!/absent' > $f; chmod +x $f; ${work} -- $f; code=$?; rm $f; exit $code`
  const { code, err } = await broker.shell(script)
  assert.deepEqual([code, /cannot be started.*#!/.test(err)], [1, true], err)
  assert.ok(Number((await first("ottla group lag m")).lag) >= 4)
  // The output ends only when the program has ended.
  const killed = await broker.shell(`${work} -- sh -c 'kill $PPID; kill -INT $PPID; sleep 600; echo alive' | cat`)
  assert.equal(killed.out, "")
})

test("a program is not taken for the group", async () => {
  const { code, err } = await broker.shell("ottla queue work -t jobs -- sh true")
  assert.deepEqual([code, err], [2, "ottla: name the share group before --\n"])
})

test("a worker with a wrong program or topic takes no record", async () => {
  for (const [line, code, pattern] of [
    ["-t jobs -- ./missing.sh", 2, /missing.sh is not a program/],
    ["-t jobs", 2, /name the program/],
    ["-t jobs --attempts 1001 -- true", 2, /--attempts/],
    ["-t jobs --dead-letter-topic jobs -- true", 2, /--dead-letter-topic: /],
    ["-t absent -- true", 3, /absent/],
  ] as const) {
    const ran = await broker.shell(`ottla queue work w ${line}`)
    assert.deepEqual([ran.code, pattern.test(ran.err)], [code, true], ran.err)
  }
})

test("the commands find the dead-letter topic that a worker has named, and say what is wrong with it", async () => {
  await ok("ottla topic create failed -p 1 --config retention.ms=3600000 && seq 2 | ottla produce named")
  const work = "ottla queue work n -t named --from earliest --attempts 1 --idle 1s --dead-letter-topic failed"
  assert.match((await broker.shell(`${work} -- false`)).err, /less safe than their jobs: failed: .*retention/)
  assert.equal((await first("ottla queue drop n --id 0:0")).dropped, 1)
  assert.equal((await first("ottla queue redrive n --dry-run")).sent, 1)
  await ok("ottla topic create n.dead-letters -p 1")
  assert.match((await broker.shell("ottla queue peek n")).err, /--dead-letter-topic failed/)
})

test("list and describe show the rules of a queue, its replaced and cancelled jobs, and its schedule", async () => {
  await using client = new Client({ bootstrap: broker.bootstrap })
  await client
    .queue({ group: "u", topics: ["pages"], from: "earliest", unique: "last", limit: { jobs: 9, per: "1m" } })
    .ready()
  await client.producer().sendAll(["1", "2", null, "3"].map((value) => ({ topic: "pages", key: "k", value })))
  const schedule = client.schedule({ name: "yearly", cron: "@yearly", topic: "pages", value: "" })
  void schedule.run()
  await until("the schedule is stored", () => schedule.status.nextTickMs !== null)
  await ok("ottla queue pause u")
  for (const line of ["ottla queue list", "ottla queue describe u"])
    assert.match(await ok(line), / 1 +1 +paused, unique last, 9 per 1m\n.*\nyearly +pages +@yearly +UTC +- +\d+-01-01/s)
  for (const name of ["queue list", "queue schedules"] as const)
    assert.deepEqual(Object.keys(await first(`ottla ${name}`)), jsonKeys[name])
  const silent = await broker.shell("ottla queue work u --topic pages --idle 1s -- cat")
  assert.deepEqual([silent.code, /--unique last.*--unique none/.test(silent.err)], [2, true])
  assert.equal(
    await ok("ottla queue resume u && ottla queue work u --topic pages --unique last -- sh -c 'cat; kill $PPID'"),
    "3",
  )
  assert.match((await broker.shell("ottla queue pause typo")).err, /there is no queue typo/)
})

test("peek and redrive name the cause for which failed jobs have no letters yet", async () => {
  await ok("ottla topic create held -p 1 && ottla topic create dlq.held -p 1 && echo a | ottla produce held")
  await ok("ottla config set group/h errors.deadletterqueue.topic.name=dlq.held")
  await using client = new Client({ bootstrap: broker.bootstrap })
  await (await client.queue({ group: "h", topics: ["held"], from: "earliest" }).receive())[0]!.reject()
  for (const command of ["peek", "redrive"])
    assert.match(
      (await broker.shell(`ottla queue ${command} h`)).err,
      /1 failed job has no dead letter yet\. In held-0: .*dlq\.held needs errors\.deadletterqueue\.group\.enable=true/,
    )
})
