import assert from "node:assert/strict"
import { writeFileSync } from "node:fs"
import { join } from "node:path"
import { after, before, test } from "node:test"
import { RunningBroker } from "../fixtures/command.js"
import { freePort } from "../../../../verify/harness/free-port.js"

const [source, copy, other] = [new RunningBroker(), new RunningBroker(), new RunningBroker()]
before(() => Promise.all([source, copy, other].map((each) => each.start())))
after(() => Promise.all([source, copy, other].map((each) => each.stop())))

async function mirror(line: string, code = 0): Promise<string> {
  const ran = await copy.run(["mirror", ...line.split(" ")])
  assert.equal(ran.code, code, ran.err)
  return ran.out + ran.err
}

test("create refuses a source that is missing, silent or the destination itself", async () => {
  const [missing, silent, itself] = await Promise.all([
    mirror("create m", 2),
    mirror(`create m --source 127.0.0.1:${await freePort()}`, 1),
    mirror(`create m --source ${copy.bootstrap}`, 1),
  ])
  assert.match(missing, /name the source/)
  assert.match(silent, /the source 127\.0\.0\.1:\d+: /)
  assert.match(itself, /is the destination itself/)
})

test("a mirror from a saved file is started, stopped after a confirmation, and fenced", async () => {
  const file = join(source.directory, "client.properties")
  writeFileSync(file, `\uFEFF# saved\r\nbootstrap.servers = ${source.bootstrap}\r\nacks=all\r\n`)
  await source.run(["produce", "orders"], "a\nb\n")
  const created = await mirror(`create m --source-config ${file} -b ${copy.bootstrap}`)
  assert.match(created, new RegExp(`mirror m \\(exact\\).*ottla mirror start m -b ${copy.bootstrap}\n`, "s"))
  const [early, silent] = await Promise.all([
    mirror("promote m", 1),
    mirror(`alter m --source 127.0.0.1:${await freePort()}`, 1),
  ])
  assert.match(early, /has not copied any topic. First run: ottla mirror start m/)
  assert.match(silent, /the source 127\.0\.0\.1:\d+: /)
  assert.match(await mirror("start m --topic orders,pay*"), /1 MIRRORING.*write pay\.\*.*no topic matches pay\*/s)
  const [moved, again, altered, trimmed, deleted] = await Promise.all([
    mirror(`alter m --source ${other.bootstrap}`, 1),
    mirror("start m"),
    copy.run(["topic", "alter", "orders", "-c", "retention.ms=1d", "-c", "flush.ms=5", "--dry-run"]),
    copy.run(["topic", "trim", "orders", "--before", "1", "--yes"]),
    copy.run(["topic", "delete", "orders", "--dry-run"]),
  ])
  assert.match(moved, /is the cluster \S+, but the mirror m copies the cluster /)
  assert.match(again, /only the topics of earlier starts/)
  assert.match(altered.err, /the mirror m overwrites retention\.ms\. /)
  assert.match(trimmed.err, /the mirror m copies it/)
  assert.match(deleted.err, /the mirror m copies orders again/)
  const [dryRun, unconfirmed] = await Promise.all([
    copy.run(["mirror", "stop", "m", "--dry-run", "-o", "json"]),
    mirror("stop m", 2),
    mirror("stop m --topic order --yes", 3),
    mirror("stop m --topic= --yes", 2),
    mirror("describe other", 3),
  ])
  assert.equal(JSON.parse(dryRun.out).partitions[0].state, "MIRRORING")
  assert.match(unconfirmed, /groups were last copied.*split brain.*transactions.*add --yes/s)
  await Promise.all([mirror("stop m --yes"), mirror("fence m --yes")])
  const [there, here] = await Promise.all([source, copy].map((each) => each.run(["produce", "orders"], "c\n")))
  assert.match(there!.err, /read-only/)
  assert.equal(here!.code, 0, here!.err)

  assert.match(await mirror("compare m", 4), /records orders-0: only this cluster.*Compared:/s)
  await mirror("delete m")
  assert.match(await mirror("fence m --undo", 3), /add --source and --topic/)
  await mirror(`fence m --undo --source ${source.bootstrap} --topic ord.*`)
  assert.equal((await source.run(["produce", "orders"], "d\n")).code, 0)
})
