import assert from "node:assert/strict"
import { Buffer } from "node:buffer"
import { Writable } from "node:stream"
import { test } from "node:test"
import { json, string } from "../typed/codecs.js"
import { topic } from "../typed/topic.js"
import { inFollowWorld } from "./fixtures/follow-world.js"
import { serverSentEvents } from "./server-sent-events.js"

const orders = topic("t", { key: string, value: json() })

function eventsOf(response: Response) {
  const reader = response.body!.getReader()
  const next = async (): Promise<Record<string, string>> => {
    const text = Buffer.from((await reader.read()).value ?? []).toString()
    return Object.fromEntries([...text.matchAll(/^(\w*): (.*)$/gm)].map(([, name, value]) => [name, value]))
  }
  return { next, cancel: () => reader.cancel() }
}

test("a stream has its position, the values as JSON on one line, and new positions as heartbeats", () =>
  inFollowWorld(async (f) => {
    const response = await serverSentEvents(f.follow("a", await f.position()))
    assert.equal(response.headers.get("content-type"), "text/event-stream")
    const { next, cancel } = eventsOf(response)
    assert.deepEqual(await next(), { id: await f.position(), event: "position", data: "{}" })
    await f.send("a:x\r\n\nevent")
    assert.deepEqual(await next(), { id: await f.position(), data: '"x\\r\\n\\nevent"' })
    await f.send("b:other")
    assert.deepEqual(await next(), { id: await f.position(), event: "position", data: "{}" })
    await cancel()
    assert.equal(f.client.openCount, 0)
  }))

test("the option data chooses what the page gets", () =>
  inFollowWorld(async (f) => {
    const from = await f.position()
    await f.send("a:[1]")
    const follower = f.client.follow({ topic: orders, key: "a", from })
    const { next } = eventsOf(await serverSentEvents(follower, { data: ({ offset, value }) => ({ offset, value }) }))
    await next()
    assert.equal((await next()).data, '{"offset":0,"value":[1]}')
  }))

test("a position that is too old, and a record that cannot be sent, give the event reload without an id", () =>
  inFollowWorld(async (f) => {
    const from = await f.position()
    await f.send("a:{", "a:2")
    const tooOld = await serverSentEvents(f.follow("a", from, { maxGap: 1 }))
    assert.equal(await tooOld.text(), 'event: reload\ndata: {"reason":"too-old"}\n\n')
    const invalid = await serverSentEvents(f.client.follow({ topic: orders, key: "a", from }))
    const failing = await serverSentEvents(f.follow("a", from), { data: () => assert.fail("of the program") })
    for (const response of [invalid, failing])
      assert.match(await response.text(), /^id: .*\nevent: position\n.*\n\nevent: reload\ndata: .*unreadable"}\n\n$/)
    assert.equal(f.warnings.filter((line) => /cannot be decoded|of the program/.test(line)).length, 2)
  }))

test("the position of another key gets status 400, and an error of the application 500 without its details", () =>
  inFollowWorld(async (f) => {
    assert.equal((await serverSentEvents(f.follow("b", await f.position("a")))).status, 400)
    const response = await serverSentEvents(f.client.follow({ topic: "no name", key: "a" }))
    assert.equal(response.status, 500)
    assert.doesNotMatch(await response.text(), /no name/)
    assert.match(f.warnings.join(), /event stream of the topic no name has failed/)
  }))

test("without a broker, and after the client is closed, a stream ends so that the page returns", () =>
  inFollowWorld(async (f) => {
    await f.t.broker.stop()
    const unreachable = await serverSentEvents(f.follow("a"))
    assert.deepEqual([unreachable.status, await unreachable.text()], [200, ": failed\n\n"])
    await f.client.close()
    const closed = await serverSentEvents(f.follow("a"))
    assert.deepEqual([closed.status, await closed.text()], [200, ""])
  }))

test("a response that is never read reads no records", () =>
  inFollowWorld(async (f) => {
    await serverSentEvents(f.follow("a"))
    await f.t.passTime(1000)
    assert.equal(f.client.openCount, 0)
  }))

test("a response of Node that is not read stops the writing, and is destroyed when the client closes", () =>
  inFollowWorld(async (f) => {
    const response = Object.assign(new Writable({ write() {} }), { writeHead() {} })
    const sent = serverSentEvents(f.follow("a", await f.position()), response)
    for (let count = 0; count < 20; count++) await f.send(`a:${"x".repeat(100_000)}`)
    assert.ok(response.writableLength > 100_000 && response.writableLength < 200_000)
    await f.client.close()
    await sent
    assert.ok(response.destroyed)
  }))

test("the client does not keep the follower of a response that is never read, and still ends it", () =>
  inFollowWorld(async (f) => {
    const follower = f.follow("a")
    const response = await serverSentEvents(follower)
    assert.equal(follower.followers.open.size, 0)
    await f.client.close()
    await response.text()
    assert.ok(follower.isClosed)
  }))

test("nothing is read for a request HEAD, or for a page that has left its stream of HTTP/2", () =>
  inFollowWorld(async (f) => {
    for (const [more, expected] of [
      [{ req: { method: "HEAD" } }, [200, "end"]],
      [{ stream: { destroyed: true } }, []],
    ] as const) {
      const calls: unknown[] = []
      const response = {
        ...more,
        writeHead: (status: number) => calls.push(status),
        write: () => assert.fail("it has a body"),
        end: () => calls.push("end"),
        destroy() {},
        on() {},
      }
      const follower = f.follow("a")
      await serverSentEvents(follower, response)
      assert.deepEqual([calls, follower.isClosed], [expected, true])
    }
  }))

test("a second argument that is no response of Node is refused, so the option data is never ignored", () =>
  inFollowWorld(async (f) => {
    class Reply {
      raw = {}
    }
    const call = serverSentEvents as (...given: unknown[]) => Promise<unknown>
    for (const rest of [[undefined, { data: () => "public" }], [{}, { writeHead() {} }], [new Reply()]])
      await assert.rejects(call(f.follow("a"), ...rest), /ConfigError: .* is no response of node:http/)
  }))

test("`from` takes a parameter of a query as Express types it, and refuses all but a position", () =>
  inFollowWorld(async (f) => {
    interface Query {
      [name: string]: undefined | string | Query | (string | Query)[]
    }
    for (const from of ["earliest", { a: "1" }, ["1", { a: "1" }]] as Query[string][])
      assert.equal((await serverSentEvents(f.client.follow({ topic: "t", key: "a", from }))).status, 400)
    // @ts-expect-error: `await` is missing.
    const follower = f.client.follow({ topic: "t", key: "a", from: Promise.resolve("") })
    await assert.rejects(follower.start(), /from is not a position that client.position or a follower has given/)
  }))

/** The pieces of a response up to the one with this text. */
async function piecesUntil(response: Response, text: string): Promise<Buffer[]> {
  const pieces: Buffer[] = []
  for await (const piece of response.body!) {
    pieces.push(piece as Buffer)
    if (pieces.at(-1)!.includes(text)) break
  }
  return pieces
}

test("the pages of a key share the decoding and the bytes of a record, and get waiting events in one piece", () =>
  inFollowWorld(async (f) => {
    let decoded = 0
    const counted = topic("t", { key: string, value: { ...string, decode: (bytes) => `${++decoded && bytes}` } })
    const from = await f.position()
    await f.send(...Array.from({ length: 50 }, (_, index) => `a:${index}`), `a:${"x".repeat(100_000)}end`)
    const pages = await Promise.all(
      [1, 2, 3].map(async () =>
        piecesUntil(await serverSentEvents(f.client.follow({ topic: counted, key: "a", from })), "xend"),
      ),
    )
    assert.equal(decoded, 51)
    for (const pieces of pages) {
      assert.ok(pieces.length <= 4, `${pieces.length} pieces`)
      assert.ok(pieces.slice(1).every((piece, at) => piece === pages[0]![at + 1]))
      assert.equal(
        new Set(
          Buffer.concat(pieces)
            .toString()
            .match(/^id: .*\ndata: .*\n\n/gm),
        ).size,
        51,
      )
    }
  }))

test("each page has its own record for its option data, and gets the events before one that fails", () =>
  inFollowWorld(async (f) => {
    const from = await f.position()
    await f.send("a:1", "a:2")
    const texts = await Promise.all(
      [1, 2].map(async () => {
        const response = await serverSentEvents(f.follow("a", from), {
          data: ({ offset, value }) => (Number(offset) === 0 ? ++value![0]! : assert.fail()),
        })
        return response.text()
      }),
    )
    for (const text of texts) assert.match(text, /\ndata: 50\n\nevent: reload\n/)
  }))
