import assert from "node:assert/strict"
import { writeFileSync } from "node:fs"
import { join } from "node:path"
import { after, before, test } from "node:test"
import { RunningBroker } from "../fixtures/command.js"
import { freePort } from "../fixtures/free-port.js"

const [source, copy] = [new RunningBroker(), new RunningBroker()]
before(() => Promise.all([source.start(), copy.start()]))
after(() => Promise.all([source.stop(), copy.stop()]))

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
  assert.match(await mirror(`create m --source-config ${file}`), /mirror m \(exact\)/)
  assert.match(await mirror("start m"), /1 topic; partitions: 1 MIRRORING/)
  const [dryRun, unconfirmed] = await Promise.all([
    mirror("stop m --dry-run -o json"),
    mirror("stop m", 2),
    mirror("stop m --topic order --yes", 3),
    mirror("stop m --topic= --yes", 2),
    mirror("describe other", 3),
  ])
  assert.equal(JSON.parse(dryRun).partitions[0].state, "MIRRORING")
  assert.match(unconfirmed, /split brain.*transactions.*add --yes/s)
  await Promise.all([mirror("stop m --yes"), mirror("fence m --yes")])
  const [there, here] = await Promise.all([source, copy].map((each) => each.run(["produce", "orders"], "c\n")))
  assert.match(there!.err, /read-only/)
  assert.equal(here!.code, 0, here!.err)
})
