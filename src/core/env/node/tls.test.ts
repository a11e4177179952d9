import assert from "node:assert/strict"
import { randomBytes } from "node:crypto"
import { once } from "node:events"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { type TestContext, test } from "node:test"
import { setImmediate as nextTurn } from "node:timers/promises"
import { type ConnectionOptions, connect } from "node:tls"
import { distinguishedName } from "../../security/tls/distinguished-name.js"
import { createAuthority, dayMs, issueCertificate } from "../../security/tls/issue-certificates.js"
import type { Connection, NetworkError } from "../env.js"
import { type ClientAuth, cipherSuites, type ServerCheck, type TlsMaterial } from "../tls.js"
import { createNodeEnv } from "./index.js"
import { nodeTls } from "./tls.js"
import { stepsPerTurnMax } from "./tls-bursts.js"

const { network, disk } = createNodeEnv()
const host = "127.0.0.1"
const request = { name: "node", hosts: ["localhost", host, "::1"], nowMs: Date.now(), days: 1 }
const authority = await createAuthority({ ...request, name: "ca" })
const ca = authority.cert
const good = await issueCertificate(authority, request)
const alice = await issueCertificate(authority, { ...request, name: "alice", hosts: [] })
const expired = await issueCertificate(authority, { ...request, nowMs: Date.now() - 2 * dayMs })
const foreign = await issueCertificate(await createAuthority({ ...request, name: "other" }), request)

/** Hides the class, so that the adapter is used. */
const hidden = (connection: Connection): Connection =>
  new Proxy({} as Connection, {
    get(_, name: keyof Connection) {
      const member = connection[name]
      return typeof member === "function" ? member.bind(connection) : member
    },
  })

/** Receives until the connection is closed. */
function collect(connection: Connection, received = (): void => {}) {
  const buffer = Buffer.alloc(10_000)
  const pieces: Buffer[] = []
  return new Promise<{ bytes: Buffer; error: NetworkError | undefined }>((resolve) =>
    connection.receive({
      buffer: () => buffer,
      received(count) {
        pieces.push(Buffer.from(buffer.subarray(0, count)))
        received()
      },
      ended() {},
      closed: (error) => resolve({ bytes: Buffer.concat(pieces), error }),
    }),
  )
}

const failure = (opening: Promise<Connection>): Promise<string> =>
  opening
    .then(
      async (connection) => (await collect(connection)).error,
      (error: NetworkError) => error,
    )
    .then((error) => `${error?.code} ${error?.message}`)

interface Sides {
  readonly server?: TlsMaterial
  readonly client?: TlsMaterial
  readonly auth?: ClientAuth
  readonly check?: ServerCheck
}

/** The cause, and the messages of the server and the client. */
const refusals: readonly (readonly [string, Sides, RegExp, RegExp])[] = [
  ["an expired server certificate", { server: expired }, /server has expired/, /\(CN=node\) has expired on/],
  ["an unknown CA of the server", { server: foreign }, /client does not trust/, /not trusted: CN=other/],
  ["a wrong host name", { check: { host: "b", verify: "host" } }, /host name/, /host name b, but for DNS:localhost/],
  ["a wrong address", { check: { host: "::2", verify: "host" } }, /host name/, /host name ::2/],
  ["a client certificate on a server", { server: alice }, /not meant for a server/, /serverAuth/],
  ["a missing client certificate", { auth: "required" }, /sent no certificate/, /requires a client certificate/],
  ["an expired client certificate", { auth: "required", client: expired }, /has expired on/, /client has expired/],
  ["an unknown CA of an optional certificate", { auth: "requested", client: foreign }, /CN=other/, /does not trust/],
  [
    "a server without authorities",
    { auth: "required", server: { ca: undefined }, client: alice },
    /not trusted/,
    /not trust/,
  ],
  [
    "different versions",
    { server: { minVersion: "TLSv1.3" }, client: { maxVersion: "TLSv1.2" } },
    /TLS version/,
    /TLS version/,
  ],
  [
    "a suite without AEAD",
    { client: { maxVersion: "TLSv1.2", ciphers: "ECDHE-ECDSA-AES128-SHA256" } },
    /cipher suite/,
    /cipher suite/,
  ],
  ...cipherSuites
    .slice(1, 4)
    .map(
      ({ openssl, version }) =>
        [
          `an unknown CA with ${openssl}`,
          { auth: "required", client: { ...foreign, ciphers: openssl, maxVersion: version } },
          /CN=other/,
          /does not trust/,
        ] as const,
    ),
]

for (const kind of ["socket", "adapter"]) {
  const plainPair = async (t: TestContext): Promise<[Connection, Connection]> => {
    let accept!: (connection: Connection) => void
    const accepted = new Promise<Connection>((resolve) => {
      accept = resolve
    })
    const listener = await network.listen({ host, port: 0 }, accept)
    const pair = await Promise.all([accepted, network.connect(listener)])
    await listener.close()
    for (const connection of pair) t.after(() => connection.destroy())
    return kind === "socket" ? pair : [hidden(pair[0]), hidden(pair[1])]
  }
  const start = async (t: TestContext, { server, client, auth = "none", check = { host, verify: "host" } }: Sides) => {
    const [accepted, opened] = await plainPair(t)
    const serverContext = await nodeTls.context({ ca, ...good, ...server })
    const clientContext = await nodeTls.context({ ca, ...client })
    return [serverContext.accept(accepted, auth, () => nextTurn()), clientContext.connect(opened, check)] as const
  }

  for (const maxVersion of ["TLSv1.2", "TLSv1.3"] as const)
    test(`${kind}, ${maxVersion}: memory and files arrive in order before the end, and never during a pause`, async (t) => {
      const [server, client] = await Promise.all(await start(t, { auth: "required", client: { ...alice, maxVersion } }))
      assert.equal(distinguishedName(server.peerCertificate!), "CN=alice")
      assert.equal(server.remoteAddress, host)
      const folder = mkdtempSync(join(tmpdir(), "ottla-tls-"))
      const file = await disk.open(join(folder, "data"), { create: true })
      t.after(() => file.close().then(() => rmSync(folder, { recursive: true })))
      const data = randomBytes(1_500_000)
      await file.write([data], 0)
      void collect(server)
      server.send([data, Buffer.alloc(0), { file, position: 5, length: data.length - 5 }, Buffer.from("end")])
      server.end()
      let isPaused = false
      const { bytes } = await collect(client, () => {
        assert.ok(!isPaused)
        isPaused = true
        client.pause()
        setImmediate(() => {
          isPaused = false
          client.resume()
        })
      })
      assert.ok(bytes.equals(Buffer.concat([data, data.subarray(5), Buffer.from("end")])), `${bytes.length} bytes`)
    })

  test(`${kind}: a paused receiver stops the sender, and destroy releases the queued data`, async (t) => {
    const [server, client] = await Promise.all(await start(t, {}))
    server.pause()
    void collect(server, () => assert.fail("paused"))
    const closed = collect(client)
    const sent = new Promise<void>((resolve) => client.send(Array(64).fill(Buffer.alloc(1 << 20)), resolve))
    for (let turn = 0; turn < 2000; turn++) await nextTurn()
    assert.ok(client.queuedBytes > 32 << 20)
    client.destroy()
    await Promise.all([sent, closed])
  })

  test(`${kind}: optional checks can be left out`, async (t) => {
    const accepted: Sides[] = [
      { auth: "requested", check: { host: "::1", verify: "host" } },
      { client: { ca: good.cert }, check: { host: "LocalHost.", verify: "host" } },
      { check: { host: "b", verify: "chain" } },
      { server: foreign, client: alice, check: { host: "b", verify: "none" } },
    ]
    for (const sides of accepted) assert.equal((await Promise.all(await start(t, sides)))[0].peerCertificate, undefined)
  })

  for (const [cause, sides, ...expected] of refusals)
    test(`${kind}: both sides name ${cause}`, async (t) => {
      const messages = await Promise.all((await start(t, sides)).map(failure))
      for (const [index, message] of messages.entries()) {
        assert.match(message, expected[index]!)
        assert.match(message, /^ETLS/)
      }
    })

  test(`${kind}: a client without TLS gets an alert`, async (t) => {
    const [server, client] = await plainPair(t)
    const response = collect(client)
    client.send([Buffer.from("0000000a0012000000000001ffff", "hex")])
    assert.match(
      await failure((await nodeTls.context(good)).accept(server, "none")),
      /^ETLS the client does not use TLS/,
    )
    assert.equal((await response).bytes.toString("hex", 0, 2), "1503")
  })

  test(`${kind}: a server that closes the connection is not a final error`, async (t) => {
    const [server, client] = await plainPair(t)
    void collect(server, () => server.destroy())
    const opening = (await nodeTls.context({ ca })).connect(client, { host, verify: "host" })
    assert.match(await failure(opening), /^ECONNRESET .*does not use TLS/)
  })

  test(`${kind}: destroy rejects a handshake, also before it starts`, async (t) => {
    const [first, second] = await plainPair(t)
    const context = await nodeTls.context(good)
    const waiting = context.accept(first, "none")
    first.destroy()
    await assert.rejects(waiting, /closed during/)
    second.destroy()
    await assert.rejects(context.accept(second, "none"), /closed during/)
  })
}

test("a server neither resumes nor renegotiates a session", async (t) => {
  const context = await nodeTls.context({ ca, ...good })
  const listener = await network.listen({ host, port: 0 }, (plain) => void failure(context.accept(plain, "required")))
  t.after(() => listener.close())
  const open = (options: ConnectionOptions) => {
    const socket = connect({ host, port: listener.port, ca, ...options }).resume()
    t.after(() => socket.destroy())
    return socket
  }
  for (const maxVersion of ["TLSv1.3", "TLSv1.2"] as const) {
    const [session] = await once(open({ ...alice, maxVersion }), "session")
    assert.match(String(await once(open({ session, maxVersion }), "error")), /certificate required|handshake failure/)
  }
  const socket = open({ ...alice, maxVersion: "TLSv1.2" })
  await once(socket, "secureConnect")
  await nextTurn()
  socket.renegotiate({}, () => {})
  assert.match(String(await once(socket, "error")), /no renegotiation/)
})

test("material that cannot work is refused with the cause", async () => {
  await assert.rejects(nodeTls.context({ cert: good.cert, key: alice.key }), /does not belong/)
  await assert.rejects(nodeTls.context({ cert: good.cert }), /together/)
  await assert.rejects(nodeTls.context({ ca: "ca.pem" }), /content of a PEM file/)
  await assert.rejects(nodeTls.context({ ...good, cert: good.cert.slice(0, 200) }), /cannot use/)
})

test("handshakes whose last steps arrive together wait for their turns, and then complete", async (t) => {
  const count = 4 * stepsPerTurnMax
  const context = await nodeTls.context(good)
  const turns: (() => void)[] = []
  const open: Connection[] = []
  const turn = () => new Promise<void>((resolve) => turns.push(resolve))
  const listener = await network.listen({ host, port: 0 }, async (plain) => {
    open.push(await context.accept(plain, "none", turn))
  })
  const clients = Array.from({ length: count }, () => connect({ host, port: listener.port, ca }).on("error", () => {}))
  t.after(() => {
    for (const each of [...clients, ...open]) each.destroy()
    return listener.close()
  })
  const secured = Promise.all(clients.map((client) => once(client, "secureConnect")))
  while (turns.length < count) await nextTurn()
  for (const proceed of turns.splice(0)) proceed()
  await secured
  while (open.length + turns.length < count) await nextTurn()
  assert.ok(open.length <= stepsPerTurnMax, `${open.length} have completed`)
  for (; open.length < count; await nextTurn()) turns.shift()?.()
})
