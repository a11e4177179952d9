import assert from "node:assert/strict"
import { test } from "node:test"
import type { WireClient } from "../../../core/net/wire-client.js"
import {
  auditLines,
  connectAs,
  inSecuredWorld,
  isServed,
  logIn,
  plain,
  scram,
  setUser,
} from "../../../programs/node/fixtures/secured-world.js"
import { Errors } from "../../../core/protocol/errors.js"
import { apis, ottlaApis } from "../../../core/protocol/messages/index.js"
import { relayClient } from "../../../core/protocol/messages/relay-client.js"
import { saslAuthenticate } from "../../../core/protocol/messages/sasl-authenticate.js"
import { saslHandshake } from "../../../core/protocol/messages/sasl-handshake.js"
import { failuresBurstMax } from "./failed-logins.js"
import { loginIntervalMsMin, loginTimeoutMs } from "./sasl-session.js"

const handshake = (client: WireClient, mechanism = "SCRAM-SHA-256", version = 1) =>
  client.send(saslHandshake, version, { mechanism })
const say = (client: WireClient, text: string) => client.send(saslAuthenticate, 2, { authBytes: Buffer.from(text) })

test("in each state of a login, every API except those of the login closes the connection without a response", () =>
  inSecuredWorld(async (t) => {
    const during = ["SaslHandshake", "ApiVersions", "SaslAuthenticate"]
    const states: [(client: WireClient) => Promise<unknown>, string[]][] = [
      [async () => {}, ["SaslHandshake", "ApiVersions"]],
      [(client) => handshake(client), during],
      [(client) => handshake(client).then(() => say(client, "n,,n=alice,r=abc")), during],
      [(client) => logIn(t, client, plain("admin")).then(() => handshake(client, "PLAIN")), during],
      [(client) => logIn(t, client, plain("admin", "wrong")), []],
    ]
    for (const [reach, expected] of states) {
      const answered: string[] = []
      for (const api of [...apis, ...ottlaApis]) {
        const client = await t.connect()
        await reach(client)
        await client.send(api, api.maxVersion, api.request.create()).then(
          () => answered.push(api.name),
          (error) => assert.equal(error.name, "ConnectionClosed"),
        )
        assert.equal(await isServed(client), false, api.name)
      }
      assert.deepEqual(answered, expected)
    }
  }))

test("a request behind a wrong password in the same packet is not carried out", () =>
  inSecuredWorld(async (t) => {
    const client = await t.connect()
    const [, login, served] = await Promise.all([
      handshake(client, "PLAIN"),
      say(client, "\0admin\0wrong"),
      isServed(client),
    ])
    assert.deepEqual([login.errorCode, served], [Errors.SASL_AUTHENTICATION_FAILED, false])
  }))

test("a wrong password and an unknown user get the same delayed response, and only the log has the reason", () =>
  inSecuredWorld(async (t) => {
    for (const [login, user] of [
      [plain, "bob"],
      [scram, "alice"],
    ] as const) {
      const beganMs = t.world.nowMs
      const wrong = await logIn(t, await t.connect(), login(user, "wrong"))
      assert.ok(t.world.nowMs - beganMs >= 100)
      assert.equal(wrong.errorCode, Errors.SASL_AUTHENTICATION_FAILED)
      assert.deepEqual(await logIn(t, await t.connect(), login("stranger")), wrong)
    }
    assert.deepEqual(
      (await auditLines(t, "refusals")).map(({ user, reason }) => `${user}: ${reason}`),
      [
        "bob: wrong password",
        "stranger: unknown user",
        "alice: wrong password",
        "stranger: unknown user for SCRAM-SHA-256",
      ],
    )
  }))

test("an unknown user has its own salt, which stays the same after a restart", () =>
  inSecuredWorld(async (t) => {
    const saltOf = async (user: string) => {
      const client = await t.connect()
      await handshake(client)
      return /,s=.*,i=4096$/.exec((await say(client, `n,,n=${user},r=abc`)).authBytes.toString())![0]
    }
    const salt = await saltOf("stranger")
    assert.notEqual(await saltOf("other"), salt)
    await t.restart()
    assert.equal(await saltOf("stranger"), salt)
  }))

test("a mechanism that is not enabled gets the list of the enabled ones", () =>
  inSecuredWorld(async (t) => {
    const client = await t.connect()
    assert.deepEqual(await handshake(client, "GSSAPI"), {
      errorCode: Errors.UNSUPPORTED_SASL_MECHANISM,
      mechanisms: ["PLAIN", "SCRAM-SHA-256"],
    })
    await client.closed
  }))

test("after SaslHandshake v0 the messages have no header", () =>
  inSecuredWorld(async (t) => {
    const client = await t.connect()
    await handshake(client, "PLAIN", 0)
    client.sendBytes(Buffer.from("\0\0\0\x0f\0bob\0bob-secret"))
    assert.equal(await client.expect(-1, (reader) => reader.remaining), 0)
    assert.ok(await isServed(client))
  }))

test("no login results in the anonymous principal", () =>
  inSecuredWorld(async (t) => {
    assert.equal((await logIn(t, await t.connect(), plain("ANONYMOUS"))).errorCode, Errors.SASL_AUTHENTICATION_FAILED)
  }))

test("names and passwords can have commas, equals signs, quotes and any letters", () =>
  inSecuredWorld(async (t) => {
    for (const name of ["CN=a,OU=b", "=2C=3D", 'say "x"', "Žofie 日本", "__proto__", "a\nb"]) {
      assert.equal(await setUser(t.client, name, `${name}-secret`), 0)
      assert.ok(await isServed(await connectAs(t, scram(name))))
    }
  }))

test("before its login, a connection has ten seconds and 64 KiB for a request", () =>
  inSecuredWorld(async (t) => {
    const [silent, large] = [await t.connect(), await t.connect()]
    large.sendBytes(Buffer.from([0, 1, 0, 1]))
    await t.passTime(loginTimeoutMs - 1000)
    assert.deepEqual([silent.isClosed, large.isClosed], [false, true])
    await t.passTime(2000)
    assert.ok(silent.isClosed)
    await t.createTopic()
    assert.equal((await t.produce("x".repeat(200_000))).errorCode, 0)
  }))

test("a session ends after connections.max.reauth.ms, unless the same user logs in again with the same mechanism", () =>
  inSecuredWorld(
    async (t) => {
      const [renewed, late, otherUser, otherMechanism] = await Promise.all(
        [1, 2, 3, 4].map(() => connectAs(t, plain("bob"))),
      )
      await t.passTime(4000)
      assert.equal((await logIn(t, renewed!, plain("bob"))).sessionLifetimeMs, 5000)
      assert.match((await logIn(t, otherUser!, plain("admin"))).errorMessage!, /Cannot change principals/)
      assert.match(
        (await logIn(t, otherMechanism!, scram("alice"))).errorMessage!,
        /not supported for re-authentication/,
      )
      await t.passTime(2000)
      assert.deepEqual(await Promise.all([renewed!, late!, otherUser!, otherMechanism!].map(isServed)), [
        true,
        false,
        false,
        false,
      ])
    },
    { "listener.name.plaintext.plain.connections.max.reauth.ms": "5000" },
  ))

test("a new password leaves open connections alone, and new ones need it", () =>
  inSecuredWorld(async (t) => {
    await setUser(t.client, "carol", "old")
    const client = await connectAs(t, scram("carol", "old"))
    await setUser(t.client, "carol", "new")
    await t.passTime(5000)
    assert.ok(await isServed(client))
    await assert.rejects(connectAs(t, scram("carol", "old")))
    assert.ok(await isServed(await connectAs(t, scram("carol", "new"))))
  }))

test("the connections of a deleted user are closed within a second, even if the user is created again at once", () =>
  inSecuredWorld(async (t) => {
    const other = await connectAs(t, scram("alice"))
    for (const passwords of [[undefined], [undefined, "new"], ["new", undefined, "newer"]]) {
      await setUser(t.client, "carol", "old")
      const client = await connectAs(t, scram("carol", "old"))
      for (const password of passwords) await setUser(t.client, "carol", password)
      await t.passTime(1000)
      assert.ok(client.isClosed, String(passwords))
    }
    assert.ok(await isServed(other))
  }))

test("an address that guesses passwords gets few results, and its other users do not wait", () =>
  inSecuredWorld(async (t) => {
    const guesses = Promise.allSettled(
      Array.from({ length: 1000 }, async (_, index) => logIn(t, await t.connect(), plain("bob", `guess-${index}`))),
    )
    await t.passTime(200)
    const beganMs = t.world.nowMs
    await connectAs(t, plain("admin"))
    assert.ok(t.world.nowMs - beganMs < 50)
    await connectAs(t, plain("bob"))
    assert.ok(t.world.nowMs - beganMs > 4000, "a right guess waits too")
    const results = (await guesses).filter(({ status }) => status === "fulfilled").length
    assert.ok(results > failuresBurstMax && results < 160, String(results))
  }))

test("only a node can relay its connection, which then needs a new login and has the client's address", () =>
  inSecuredWorld(async (t) => {
    const relay = async (client: WireClient, listenerName = "PLAINTEXT") =>
      (await client.send(relayClient, 0, { listenerName, clientAddress: "192.0.2.7" })).errorCode
    assert.equal(await relay(await connectAs(t, plain("bob"))), Errors.CLUSTER_AUTHORIZATION_FAILED)
    assert.equal(await relay(t.client, "CONTROLLER"), Errors.LISTENER_NOT_FOUND)
    const withoutLogin = await connectAs(t, plain("admin"))
    const [code, served] = await Promise.all([relay(withoutLogin), isServed(withoutLogin)])
    assert.deepEqual([code, served], [0, false])
    assert.equal(await relay(t.client), 0)
    await logIn(t, t.client, scram("alice"))
    assert.equal(await relay(t.client), Errors.CLUSTER_AUTHORIZATION_FAILED)
    const { principal, address } = (await auditLines(t, "refusals")).at(-1)!
    assert.deepEqual([principal, address], ["User:alice", "192.0.2.7"])
  }))

test("repeated logins on one connection are slowed down", () =>
  inSecuredWorld(async (t) => {
    const beganMs = t.world.nowMs
    for (let count = 0; count < 5; count++) assert.equal((await logIn(t, t.client, plain("admin"))).errorCode, 0)
    assert.ok(t.world.nowMs - beganMs >= 4 * loginIntervalMsMin)
  }))

test("a first login waits for its turn without a time limit, and a repeated one does not wait", ({ mock }) =>
  inSecuredWorld(async (t) => {
    const { longWork } = t.node.env
    const pause = longWork.pause.bind(longWork)
    let waits = 0
    mock.method(longWork, "mustPause", () => true)
    longWork.pause = (kind) => {
      if (kind !== "logins") return pause(kind)
      waits++
      return t.world.sleep(2 * loginTimeoutMs)
    }
    const client = await t.connect()
    await logIn(t, client, plain("admin"))
    await logIn(t, client, plain("admin"))
    assert.deepEqual([waits, await isServed(client)], [1, true])
  }))
