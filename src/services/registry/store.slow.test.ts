import assert from "node:assert/strict"
import { test } from "node:test"
import { byTier } from "../../../verify/harness/series.js"
import { Gateway } from "../gateway/gateway.js"
import { clientPort, inClusterWorld } from "../../programs/node/fixtures/cluster-world.js"
import { joinGroup } from "../../core/protocol/messages/join-group.js"
import { findCoordinator } from "../../core/protocol/messages/find-coordinator.js"
import { avro, inRegistryWorld, RegistryCaller } from "./fixtures/registry-world.js"

type Listed = { subject: string; schema: string; id: number }

const key = (subject: string, version: number) => ({ keytype: "SCHEMA", subject, version, magic: 1 })
const value = (subject: string, version: number, id: number, schema: string) => ({ subject, version, id, schema })

test("the records have Confluent's bytes", () =>
  inRegistryWorld(async (r) => {
    await r.register(":.x:s", "{}", { schemaType: "JSON" })
    await r.ok("PUT /config", { compatibility: "FULL" })
    await r.ok("PUT /mode/t", { mode: "IMPORT" })
    await r.ok("DELETE /subjects/:.x:s")
    assert.deepEqual(await r.stored(), [
      ['{"keytype":"NOOP","magic":0}', null],
      ['{"keytype":"CONTEXT","tenant":"default","context":".x","magic":0}', '{"tenant":"default","context":".x"}'],
      [
        '{"keytype":"SCHEMA","subject":":.x:s","version":1,"magic":1}',
        '{"subject":":.x:s","version":1,"id":1,"schemaType":"JSON","schema":"{}","deleted":false}',
      ],
      ['{"keytype":"CONFIG","subject":null,"magic":0}', '{"subject":null,"compatibilityLevel":"FULL"}'],
      ['{"keytype":"MODE","subject":"t","magic":0}', '{"subject":"t","mode":"IMPORT"}'],
      ['{"keytype":"DELETE_SUBJECT","subject":":.x:s","magic":0}', '{"subject":":.x:s","version":1}'],
    ])
  }))

test("records of other registries are read, and removed with the keys that they have", () =>
  inRegistryWorld(async (r) => {
    const keys = [0, 1].map((seq) => JSON.stringify({ seq, node: 1, ...key("s", 1) }))
    await r.store(
      [keys[0], value("s", 1, 4, '{ "type": "string" }')],
      [keys[1], { ...value("s", 1, 4, '{ "type": "string" }'), offset: 1, md5: "x", references: null }],
      [{ keytype: "CONFIG", magic: 0 }, { compatibilityLevel: "NONE" }],
    )
    assert.deepEqual(await r.ok("GET /config"), { compatibilityLevel: "NONE" })
    assert.equal(await r.register("s", '"string"'), 4)
    await r.ok("DELETE /subjects/s")
    await r.ok("DELETE /subjects/s?permanent=true")
    assert.deepEqual(
      (await r.stored()).slice(-2),
      keys.map((each) => [each, null]),
    )
  }))

test("foreign and damaged records are skipped, and their ids are not given again", () =>
  inRegistryWorld(async (r) => {
    await r.store(
      [key("s", 1), value("s", 1, 1, '"int"')],
      ["text", "text"],
      ["null", "null"],
      [{ keytype: "OTHER" }, {}],
      [{ ...key("t", 1), magic: 2 }, value("t", 1, 2, '"long"')],
      [key("t", 2), value("t", 2, 1, '"long"')],
      [key("t", 3), '{"subject":"t","version":3,"id":9,"schema":"\\"lo'],
      [{ keytype: "CONFIG", subject: "s", magic: 0 }, { compatibilityLevel: "OTHER" }],
      [key("u", 1), value("u", 1, 3, "not a schema")],
    )
    assert.deepEqual(await r.ok("GET /subjects"), ["s", "u"])
    assert.equal(await r.register("s", '"long"'), 10)
    await r.fails(42201, "POST /subjects/u/versions", { schema: '"int"' })
    await r.ok("DELETE /subjects/u")
  }))

test("an id is not given again after a permanent deletion and compaction", async () => {
  let compacted: [string, string | null][] = []
  await inRegistryWorld(async (r) => {
    for (const subject of ["s", ":.x:s"]) {
      await r.register(subject, '"int"')
      await r.ok(`DELETE /subjects/${subject}`)
      await r.ok(`DELETE /subjects/${subject}?permanent=true`)
    }
    compacted = [...new Map(await r.stored())].filter(([, value]) => value !== null)
  })
  await inRegistryWorld(async (r) => {
    await r.store(...compacted)
    assert.deepEqual([await r.register("s", '"long"'), await r.register(":.x:s", '"long"')], [2, 2])
  })
})

test("nothing is written to a topic that would lose schemas", async () => {
  for (const [partitions, policy, reason] of [
    [1, "delete", /cleanup\.policy=delete/],
    [2, "compact", /2 partitions/],
  ] as const)
    await inRegistryWorld(async (r) => {
      await r.g.t.createTopic("_schemas", partitions, { "cleanup.policy": policy })
      assert.match(await r.fails(50001, "POST /subjects/s/versions", { schema: '"int"' }), reason)
      assert.deepEqual(await r.stored(), [])
    })
})

test("while another kind of registry runs, reads work and changes are refused", () =>
  inRegistryWorld(async (r) => {
    const { client } = r.g.t
    await r.store([key("s", 1), value("s", 1, 1, '"int"')])
    await client.send(findCoordinator, 2, { key: "schema-registry", keyType: 0, coordinatorKeys: [] })
    await r.g.t.passTime(1000)
    const protocols = [{ name: "v0", metadata: Buffer.from("{}") }]
    const member = { groupId: "schema-registry", memberId: "", groupInstanceId: null, protocolType: "sr", protocols }
    await client.send(joinGroup, 2, { ...member, sessionTimeoutMs: 10_000, rebalanceTimeoutMs: 10_000 })
    assert.equal(await r.register("s", '"int"'), 1)
    assert.match(await r.fails(50004, "POST /subjects/s/versions", { schema: '"long"' }), /another schema registry/)
    await r.g.t.passTime(30_000)
    assert.equal(await r.register("s", '"long"'), 2)
  }))

test("without brokers, known schemas are served and unknown ones are an error that clients retry", () =>
  inRegistryWorld(async (r) => {
    await r.register("s", '"int"')
    r.g.t.node.crash("power")
    await r.g.t.passTime(60_000)
    assert.deepEqual(await r.ok("GET /schemas/ids/1"), { schema: '"int"' })
    assert.equal(await r.register("s", '"int"'), 1)
    await r.fails(50001, "GET /schemas/ids/2")
    await r.fails(50002, "POST /subjects/s/versions", { schema: '"long"' })
    r.g.t.node.restart()
    await r.g.t.start()
    assert.equal(await r.register("s", '"long"'), 2)
  }))

test("reads do not become slower while the topic does not exist", () =>
  inRegistryWorld(async (r) => {
    await r.ok("GET /subjects")
    const beganMs = r.g.t.world.nowMs
    for (let count = 0; count < 10; count++) await r.fails(40401, "GET /subjects/s/versions")
    assert.ok(r.g.t.world.nowMs - beganMs < 100)
  }))

test("a topic that was deleted and created again is read from its start", () =>
  inRegistryWorld(async (r) => {
    await r.register("old", '"int"')
    await r.g.t.deleteTopic("_schemas")
    await r.g.t.passTime(20_000)
    assert.deepEqual(await r.ok("GET /subjects"), [])
    await r.another().register("new", '"long"')
    await r.register("newer", '"string"')
    assert.deepEqual(await r.ok("GET /subjects"), ["new", "newer"])
  }))

test("each node sees a change as soon as another has acknowledged it", () =>
  inRegistryWorld(async (r) => {
    const nodes = [r, r.another(), r.another()]
    for (let step = 0; step < 9; step++) {
      const id = await nodes[step % 3]!.register("s", avro("R", `f${step}?`))
      const other = nodes[(step + 1) % 3]!
      assert.equal(id, step + 1)
      assert.equal((await other.ok(`GET /schemas/ids/${id}`)).schema, avro("R", `f${step}?`))
      assert.equal((await other.ok("GET /subjects/s/versions/latest")).id, id)
    }
  }))

for (let seed = 1; seed <= Number(process.env.REGISTRY_SEEDS ?? byTier(1, 8)); seed++)
  test(`no id is lost or given twice while brokers crash and registries are cut off, seed ${seed}`, () =>
    inClusterWorld(
      [1, 2, 3],
      async (t) => {
        const { random } = t.clients.env
        const settings = { "controller.quorum.voters": t.voters([1, 2, 3]), "min.insync.replicas": "2" }
        await t.startAll(settings)
        const bootstrap = [1, 2, 3].map((id) => `${t.addressOf(id)}:${clientPort}`)
        const open = (name: string) =>
          new RegistryCaller(new Gateway(t.world.addNode(name).env, { bootstrap, version: "0", isOnLoopback: true }))
        const names = ["a", "b", "c"]
        const acknowledged: Listed[] = []
        let isOver = false
        const work = names.map(open).map(async (node, index) => {
          for (let count = 0; !isOver; count++) {
            // Some schemas are sent to all nodes. Only one type of a field may ever be in a subject.
            const field = { name: `f${random.int(2) === 0 ? count : `${index}_${count}`}`, type: "int", default: 0 }
            const shared = { name: "shared", type: ["int", "boolean"][random.int(2)] }
            const schema = JSON.stringify({ type: "record", name: "R", fields: [shared, field] })
            const subject = `s${t.world.nowMs >> 9}`
            const { status, text } = await node.ask(`POST /subjects/${subject}/versions`, { schema })
            assert.ok([200, 409, 500].includes(status), text)
            if (status === 200) acknowledged.push({ subject, schema, id: JSON.parse(text).id })
            await t.passTime(random.int(60))
          }
        })
        for (let round = 0; round < 6; round++) {
          await t.passTime(500)
          const id = 1 + random.int(3)
          const cut = names[random.int(3)]!
          const isCrash = random.int(2) === 0
          if (isCrash) t.crash(id, random.int(2) === 0 ? "power" : "kill")
          // Requests of this registry arrive late, when another one may be the writer.
          for (const each of [1, 2, 3]) t.world.network.cutLink(cut, `node-${each}`, false)
          await t.passTime(random.int(3000))
          t.world.network.heal()
          if (isCrash) await t.start(id, settings)
        }
        isOver = true
        await Promise.all(work)
        assert.ok(acknowledged.length > 50, `${acknowledged.length}`)
        const fresh = open("fresh")
        const all: Listed[] = await fresh.ok("GET /schemas")
        for (const { subject, schema, id } of acknowledged)
          assert.ok(
            all.some((each: Listed) => each.subject === subject && each.schema === schema && each.id === id),
            `${subject} ${id}`,
          )
        const distinct = (of: (each: Listed) => unknown) => new Set(all.map(of)).size
        assert.equal(
          distinct(({ id }) => id),
          distinct(({ schema }) => schema),
        )
        assert.equal(
          distinct(({ subject, schema }) => subject + schema),
          all.length,
        )
        assert.equal(
          distinct(({ subject, schema }) => subject + schema.includes("boolean")),
          distinct(({ subject }) => subject),
        )
        assert.ok(!t.hasLogged(/skips a record/))
      },
      { seed },
    ))

test("a change whose response is lost while another node takes over is carried out once", () =>
  inRegistryWorld(async (r) => {
    const { world, node } = r.g.t
    const cutOff = new RegistryCaller(
      new Gateway(world.addNode("cut").env, { bootstrap: r.bootstrap, version: "0", isOnLoopback: true }),
    )
    for (const field of ["a?", "b?", "c?"]) await cutOff.register("s", avro("R", field))
    const before = (await r.stored()).length
    // Responses to this node are slow, so it learns the result only after the other one has taken over.
    world.network.slowLink(node.name, "cut", { least: 400e6, spread: 0 })
    const deleted = cutOff.ok("DELETE /subjects/s/versions/latest")
    while ((await r.ok("GET /subjects/s/versions")).length === 3) await r.g.t.passTime(1)
    assert.equal((await r.stored()).length, before + 1)
    world.network.cutLink(node.name, "cut", false)
    await r.register("other", '"int"')
    await r.g.t.passTime(12_000)
    world.network.heal()
    assert.equal(await deleted, 3)
    assert.deepEqual(await r.ok("GET /subjects/s/versions"), [1, 2])
  }))

test("the version of a record that cannot be read is not used again, and null properties can be read", () =>
  inRegistryWorld(async (r) => {
    await r.store(
      [key("s", 1), { ...value("s", 1, 1, '"int"'), metadata: { properties: { owner: null } } }],
      [key("s", 2), { ...value("s", 2, 2, "x"), schemaType: "XML" }],
    )
    await r.register("s", '"long"')
    assert.deepEqual(await r.ok("GET /subjects/s/versions"), [1, 3])
  }))
