import assert from "node:assert/strict"
import { test } from "node:test"
import { byTier } from "../../../../verify/harness/series.js"
import { ClientCore } from "../../../client/core.js"
import { standardAuthorizer } from "../../../core/config/security.js"
import { loadServerConfig } from "../../../core/config/server-config.js"
import { type ClusterWorld, inClusterWorld } from "../fixtures/cluster-world.js"
import { scram } from "../fixtures/secured-world.js"
import { checkListeners } from "../start-checks.js"
import { describeQuorum } from "../../../core/protocol/messages/describe-quorum.js"

const ports = { PLAINTEXT: 9092, CONTROLLER: 9093, SECURE: 9094, QUORUM: 9095 }
type Name = keyof typeof ports

/** Nodes 1 to 3 are brokers and controllers, and node 4 is a broker. Nodes connect to the first listener of a list. */
const settingsOf = (t: ClusterWorld, id: number, brokers: Name[], controllers: Name[], password = "node-secret") => ({
  "process.roles": id === 4 ? "broker" : "broker,controller",
  listeners: [...brokers, ...(id === 4 ? [] : controllers)]
    .sort()
    .map((name) => `${name}://${t.addressOf(id)}:${ports[name]}`)
    .join(),
  "listener.security.protocol.map":
    "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SECURE:SASL_PLAINTEXT,QUORUM:SASL_PLAINTEXT",
  "inter.broker.listener.name": brokers[0]!,
  "controller.listener.names": controllers.join(),
  "controller.quorum.voters": [1, 2, 3]
    .map((voter) => `${voter}@${t.addressOf(voter)}:${ports[controllers[0]!]}`)
    .join(),
  "sasl.enabled.mechanisms": "SCRAM-SHA-256",
  "sasl.mechanism.inter.broker.protocol": "SCRAM-SHA-256",
  "sasl.mechanism.controller.protocol": "SCRAM-SHA-256",
  "sasl.jaas.config": `ScramLoginModule required username="node" password="${password}";`,
  "super.users": "User:node",
  "default.replication.factor": "3",
  "min.insync.replicas": "2",
  "num.partitions": "4",
})

const clientOf = (t: ClusterWorld, name: Name) =>
  new ClientCore(t.clients.env, {
    bootstrap: [1, 2, 3].map((id) => `${t.addressOf(id)}:${ports[name]}`),
    ...(name === "SECURE" && { sasl: scram("node") }),
  })

test("controllers that use SCRAM form a cluster, start again after a power cut, and refuse a node with a wrong password", () =>
  inClusterWorld([1, 2, 3, 4], async (t) => {
    const first = { "ottla.initial.users": "SCRAM-SHA-256=[name=node,password=node-secret]" }
    for (const [round, users] of [first, {}].entries()) {
      for (const id of [1, 2, 3]) t.crash(id, "power")
      await Promise.all(
        [1, 2, 3].map((id) =>
          t.start(id, {
            ...settingsOf(t, id, ["SECURE"], ["QUORUM"]),
            "authorizer.class.name": standardAuthorizer,
            ...users,
          }),
        ),
      )
      await using client = clientOf(t, "SECURE")
      await client.admin().createTopics([{ name: "t" }])
      assert.equal(Number((await client.producer().send({ topic: "t", partition: 0, value: "x" })).offset), round)
    }
    void t.start(4, settingsOf(t, 4, ["SECURE"], ["QUORUM"], "wrong"))
    await t.passTime(10_000)
    assert.equal(t.of(4).node, undefined)
    assert.ok(t.hasLogged(/node-4 warn the authentication with another node has failed.*invalid credentials/))
    assert.ok(t.hasLogged(/node-1 warn login refused.*wrong password/))
  }))

for (const seed of byTier([1], [1, 2, 3]))
  test(`three rolling restarts secure all listeners of a running cluster without a failed record, seed ${seed}`, () =>
    inClusterWorld(
      [1, 2, 3, 4],
      async (t) => {
        await Promise.all([1, 2, 3, 4].map((id) => t.start(id, settingsOf(t, id, ["PLAINTEXT"], ["CONTROLLER"]))))
        const admin = clientOf(t, "PLAINTEXT").admin()
        await admin.setUser({ name: "node", password: "node-secret" })
        await admin.createTopics([{ name: "t" }])
        let count = 0
        const steps: [Name[], Name[]][] = [
          [
            ["PLAINTEXT", "SECURE"],
            ["CONTROLLER", "QUORUM"],
          ],
          [
            ["SECURE", "PLAINTEXT"],
            ["QUORUM", "CONTROLLER"],
          ],
          [["SECURE"], ["QUORUM"]],
        ]
        for (const [brokers, controllers] of steps) {
          await using client = clientOf(t, brokers[0]!)
          const producer = client.producer()
          let isRolling = true
          const produce = async () => {
            for (; isRolling; count++) {
              const beganMs = t.world.nowMs
              const sent = await producer.sendAll(
                [0, 1, 2, 3].map((partition) => ({ topic: "t", partition, value: "x" })),
              )
              assert.deepEqual(
                sent.map(({ offset }) => Number(offset)),
                [count, count, count, count],
              )
              assert.ok(t.world.nowMs - beganMs < 2000)
              await t.passTime(200)
            }
          }
          const roll = async () => {
            for (const id of seed % 2 === 0 ? [4, 3, 2, 1] : [1, 2, 3, 4]) {
              await t.stop(id)
              await t.start(id, settingsOf(t, id, brokers, controllers))
              await t.passTime(2000)
            }
            isRolling = false
          }
          await Promise.all([produce(), roll()])
          if (controllers.length === 1) continue
          const { nodes } = await t.ask(1, describeQuorum, {
            topics: [{ topicName: "__cluster_metadata", partitions: [{ partitionIndex: 0 }] }],
          })
          assert.deepEqual(
            nodes.map(({ listeners }) => listeners.map(({ name }) => name)),
            [controllers, controllers, controllers],
          )
        }
        assert.deepEqual(
          t.logLines.filter((line) => / (login|request) refused|authentication with/.test(line)),
          [],
        )
      },
      { seed },
    ))

test("a listener for other machines needs --insecure if strangers could use it or read credentials", () => {
  const acls = { "authorizer.class.name": standardAuthorizer }
  for (const [protocol, settings, danger] of [
    ["PLAINTEXT", acls, /no authentication/],
    ["SSL", {}, /anonymous/],
    ["SSL", { "ssl.client.auth": "requested" }, /anonymous/],
    ["SSL", { ...acls, "super.users": "User:ANONYMOUS" }, /anonymous/],
    ["SSL", { ...acls, "allow.everyone.if.no.acl.found": "true" }, /anonymous/],
    ["SSL", acls],
    ["SSL", { "ssl.client.auth": "required" }],
    ["SASL_PLAINTEXT", { "sasl.enabled.mechanisms": "SCRAM-SHA-256,PLAIN" }, /PLAIN without TLS/],
    ["SASL_PLAINTEXT", { "sasl.enabled.mechanisms": "SCRAM-SHA-256" }],
    ["SASL_SSL", { "sasl.enabled.mechanisms": "PLAIN" }],
  ] as [string, object, RegExp?][]) {
    const check = (host: string, insecure = false) =>
      checkListeners(
        loadServerConfig({ overrides: { listeners: `${protocol}://${host}:9092`, ...settings } }).config!,
        { insecure },
      )
    check("127.0.0.1")
    check("", true)
    if (danger === undefined) check("")
    else assert.throws(() => check(""), danger)
  }
})

test("a security setting that Ottla cannot carry out prevents the start", () => {
  const base = { listeners: "SASL_SSL://:9092", "sasl.enabled.mechanisms": "PLAIN" }
  for (const [name, value] of Object.entries({
    "authorizer.class.name": "com.example.Authorizer",
    "principal.builder.class": "com.example.Builder",
    "sasl.server.callback.handler.class": "com.example.Ldap",
    "sasl.enabled.mechanisms": "GSSAPI",
    "super.users": "admin",
  }))
    assert.match(
      loadServerConfig({ overrides: { ...base, [name]: value } }).errors.join(),
      new RegExp(`^${name}: .*${value}`),
    )
})

test("a node that is only a controller may name the listener between brokers", () => {
  const properties = "process.roles=controller\nlisteners=CONTROLLER://:9093\ninter.broker.listener.name=BROKER"
  assert.deepEqual(loadServerConfig({ properties }).errors, [])
})

test("a secured node warns of the listeners on which anonymous clients may do everything", () => {
  const properties = "listeners=SASL_SSL://:1,SSL://:2\nsasl.enabled.mechanisms=PLAIN\nsuper.users=User:a\n"
  assert.match(loadServerConfig({ properties }).warnings.join(), /everything on the listeners SSL\./)
  assert.deepEqual(loadServerConfig({ properties: `${properties}ssl.client.auth=required` }).warnings, [])
})

test("a prefix of a listener in upper case is reported", () => {
  assert.match(
    loadServerConfig({ properties: "listener.name.SSL.ssl.client.auth=required" }).warnings.join(),
    /lower case/,
  )
})
