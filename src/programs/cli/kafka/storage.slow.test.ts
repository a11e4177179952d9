import assert from "node:assert/strict"
import { writeFileSync } from "node:fs"
import { test } from "node:test"
import { hangMs } from "../../../../verify/harness/until.js"
import { RunningBroker } from "../fixtures/command.js"
import { freePort } from "../../../../verify/harness/free-port.js"

for (const users of [[], ["alice"]])
  test(`a majority of formatted static voters forms the cluster, with ${users.length} first users`, {
    timeout: hangMs,
  }, async (t) => {
    const ports = [await freePort(), await freePort(), await freePort()]
    const nodes = [new RunningBroker(), new RunningBroker()]
    t.after(() => Promise.all(nodes.map((node) => node.stop())))
    await Promise.all(
      nodes.map(async (node, id) => {
        const settings = [
          `node.id=${id}`,
          "process.roles=broker,controller",
          `listeners=PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:${ports[id]}`,
          "controller.listener.names=CONTROLLER",
          `controller.quorum.voters=${ports.map((port, voter) => `${voter}@127.0.0.1:${port}`)}`,
          `log.dirs=${node.directory}/data`,
        ]
        const config = `${node.directory}/server.properties`
        writeFileSync(config, settings.join("\n"))
        const scram = users.map((name) => `--add-scram=SCRAM-SHA-256=[name=${name},password=pw]`)
        const { code, err } = await node.run([
          "kafka",
          "storage",
          "format",
          "-c",
          config,
          "-t",
          `${"B".repeat(21)}A`,
          ...scram,
        ])
        assert.equal(code, 0, err)
        assert.match(err, /only for a new cluster/)
        await node.start(...settings)
      }),
    )
    const listed: { name: string }[] = JSON.parse((await nodes[0]!.run(["user", "list", "-o", "json"])).out)
    assert.deepEqual(
      listed.map(({ name }) => name),
      users,
    )
  })
