import assert from "node:assert/strict"
import { Buffer } from "node:buffer"
import { test } from "node:test"
import { Errors } from "../../../core/protocol/errors.js"
import { createPartitions } from "../../../core/protocol/messages/create-partitions.js"
import { refusingStored } from "../../../core/sim/refused-answers.js"
import { Gateway } from "../gateway.js"
import { linesIdleMs } from "./produce-lines.js"
import { GatewayWorld, inGatewayWorld } from "../fixtures/gateway-world.js"

const base64 = (text: string) => Buffer.from(text).toString("base64")

test("a record is stored unchanged, and the response has its offset", () =>
  inGatewayWorld(async (g) => {
    await g.t.createTopic("t", 2)
    const answer = await g.post("/topics/t/messages", {
      key: "k",
      value: base64("v"),
      headers: [
        { name: "h", value: "x" },
        { name: "b", valueBase64: "/w==" },
      ],
      partition: 1,
      timestamp: 1234,
    })
    assert.equal(answer.status, 200, answer.text)
    assert.deepEqual(answer.json, { topic: "t", partition: 1, offset: 0, timestamp: 1234 })
    const { json } = await g.get("/v1/topics/t/partitions/1/records")
    assert.deepEqual(json.messages, [
      {
        topic: "t",
        partition: 1,
        offset: 0,
        timestamp: 1234,
        key: "k",
        value: base64("v"),
        headers: [
          { name: "h", value: "x" },
          { name: "b", valueBase64: "/w==" },
        ],
      },
    ])
  }))

test("records for new partitions are stored by every kind of request", () =>
  inGatewayWorld(async (g) => {
    await g.t.createTopic("t", 1)
    const grow = async (count: number) => {
      const more = { topics: [{ name: "t", count, assignments: null }], timeoutMs: 5_000, validateOnly: false }
      assert.equal((await g.t.client.send(createPartitions, 3, more)).results[0]!.errorCode, 0)
    }
    await g.post("/topics/t/messages", { valueText: "0" })
    await grow(2)
    assert.equal((await g.post("/topics/t/messages", { valueText: "1", partition: 1 })).json.partition, 1)
    await grow(3)
    const messages = [
      { valueText: "0", partition: 0 },
      { valueText: "2", partition: 2 },
    ]
    assert.deepEqual((await g.post("/topics/t/messages/batch", { messages })).json.partitions, [0, 2])
    await grow(4)
    const lines = '{"valueText":"3","partition":3}\n{"valueText":"0","partition":0}\n{"valueText":"9","partition":9}\n'
    const { text } = await g.post("/topics/t/messages", lines, { headers: { "content-type": "application/x-ndjson" } })
    const results = text
      .trim()
      .split("\n")
      .map((line) => JSON.parse(line) as { status: number; partition?: number })
    assert.deepEqual(
      results.map(({ status, partition }) => [status, partition]),
      [
        [200, 3],
        [200, 0],
        [404, undefined],
      ],
    )
  }))

test("every form of keys, values and headers returns the same bytes", () =>
  inGatewayWorld(async (g) => {
    await g.t.createTopic()
    for (const body of [
      { keyBase64: "/w==", valueText: "žluť" },
      { keyJson: { id: 1 }, valueJson: [1, { a: null }] },
      { key: null, value: null },
      { value: null, headers: { plain: "text", 1: "one" } },
      {
        value: null,
        headers: [
          { name: "b", value: "1" },
          { name: "a", value: null },
          { name: "b", valueJson: [2] },
        ],
      },
      { valueText: "not json" },
    ])
      assert.equal((await g.post("/topics/t/messages", body)).status, 200)
    const page = (await g.get("/topics/t/partitions/0/records?value=json")).json
    const messages = page.messages.map(({ topic: _t, partition: _p, offset: _o, timestamp: _s, ...rest }) => rest)
    assert.deepEqual(messages, [
      { keyBase64: "/w==", value: base64("žluť"), headers: [] },
      { key: '{"id":1}', valueJson: [1, { a: null }], headers: [] },
      { key: null, value: null, headers: [] },
      {
        key: null,
        value: null,
        headers: [
          { name: "1", value: "one" },
          { name: "plain", value: "text" },
        ],
      },
      {
        key: null,
        value: null,
        headers: [
          { name: "b", value: "1" },
          { name: "a", value: null },
          { name: "b", value: "[2]" },
        ],
      },
      { key: null, value: base64("not json"), headers: [] },
    ])
    const text = (await g.get("/topics/t/partitions/0/records?value=text&limit=1")).json
    assert.equal(text.messages[0]!.valueText, "žluť")
  }))

test("a JSON value is stored as it is written, with numbers of any size and the order of its names", () =>
  inGatewayWorld(async (g) => {
    await g.t.createTopic("t", 2)
    const value = '{"id":7210194211959421178,"b":1e400,"2":1.0,"1":0.30000000000000000004}'
    const spaced = value.replaceAll(",", " ,\n ")
    const record = `{"valueJson": ${spaced}, "keyJson": ${spaced}, "headers": [{"name": "h", "valueJson": ${spaced}}]}`
    const { partition } = (await g.post("/topics/t/messages", record)).json
    await g.post("/topics/t/messages/batch", `{"messages": [{"valueText": "a", "partition": 0}, ${record}]}`)
    const lines = { headers: { "content-type": "application/x-ndjson" } }
    await g.post("/topics/t/messages", record.replaceAll("\n", ""), lines)
    const read = (form: string) => g.get(`/topics/t/partitions/${partition}/records?value=${form}`)
    const stored = (await read("text")).json.messages.filter(({ key }) => key !== null)
    assert.equal(stored.length, 3, "equal keys are in one partition")
    for (const { key, valueText, headers } of stored)
      assert.deepEqual([key, valueText, headers], [value, value, [{ name: "h", value }]])
    const { text } = await read("json")
    assert.equal(text.split(`"valueJson":${value},`).length, 4, "reading as JSON changes nothing either")
  }))

test("an optional field may be null", () =>
  inGatewayWorld(async (g) => {
    await g.t.createTopic()
    const nothing = {
      key: null,
      keyBase64: null,
      value: null,
      valueText: null,
      headers: null,
      partition: null,
      timestamp: null,
    }
    const record = { ...nothing, keyJson: null, valueJson: null, keyBase64: "aw==", valueText: "v", id: null }
    assert.equal((await g.post("/topics/t/messages/batch", { messages: [nothing, record] })).status, 200)
    assert.equal((await g.post("/topics/t/messages", { ...nothing, headers: { h: null } })).status, 200)
    const { messages } = (await g.get("/topics/t/partitions/0/records?value=text")).json
    assert.deepEqual(
      messages.map(({ key, value, valueText, headers }) => ({ key, value, valueText, headers })),
      [
        { key: null, value: null, valueText: undefined, headers: [] },
        { key: "k", value: undefined, valueText: "v", headers: [] },
        { key: null, value: null, valueText: undefined, headers: [{ name: "h", value: null }] },
      ],
    )
    // Null as the only form is a JSON value.
    await g.post("/topics/t/messages", { valueJson: null })
    assert.equal(
      (await g.get("/topics/t/partitions/0/records?value=text&offset=3")).json.messages[0]!.valueText,
      "null",
    )
  }))

test("a batch returns one offset for each message, in their order", () =>
  inGatewayWorld(async (g) => {
    await g.t.createTopic("t", 2)
    const messages = Array.from({ length: 50 }, (_, index) => ({ value: base64(`v${index}`), partition: index % 2 }))
    const { status, json } = await g.post("/topics/t/messages/batch", { messages })
    assert.equal(status, 200)
    assert.deepEqual(json, {
      topic: "t",
      offsets: messages.map((_, index) => index >> 1),
      partitions: messages.map((_, index) => index % 2),
    })
    assert.equal(
      (await g.t.readAll("t", 1)).join(),
      messages
        .filter((_, index) => index % 2 === 1)
        .map((_, index) => `v${2 * index + 1}`)
        .join(),
    )
  }))

test("a batch with some failed records returns one result for each", () =>
  inGatewayWorld(async (g) => {
    await g.t.createTopic()
    const { status, json } = await g.post("/topics/t/messages/batch", {
      messages: [
        { id: "a", valueText: "small" },
        { id: "b", valueText: "x".repeat(1 << 20) },
        { id: "c", valueText: "small too" },
      ],
    })
    assert.equal(status, 422)
    const results = json.results as unknown as {
      id: string
      status: number
      offset?: number
      error?: { kafka_error: { name: string }; remedy: string }
    }[]
    assert.deepEqual(
      results.map(({ id, status: each, offset }) => ({ id, each, offset })),
      [
        { id: "a", each: 200, offset: 0 },
        { id: "b", each: 413, offset: undefined },
        { id: "c", each: 200, offset: 1 },
      ],
    )
    assert.equal(results[1]!.error!.kafka_error.name, "MESSAGE_TOO_LARGE")
    assert.equal((await g.t.readAll()).length, 2)
  }))

test("a batch without a valid record is refused completely", () =>
  inGatewayWorld(async (g) => {
    await g.t.createTopic()
    const { status, json } = await g.post("/topics/t/messages/batch", {
      messages: [{ valueText: "x".repeat(1 << 20) }],
    })
    assert.equal(status, 413)
    assert.equal(json.kafka_error.name, "MESSAGE_TOO_LARGE")
  }))

test("lines are stored while they arrive, and results have the same order", () =>
  inGatewayWorld(async (g) => {
    await g.t.createTopic()
    const lines = [
      '{"valueText":"a","id":"1"}',
      "",
      "not json",
      '{"valueText":"b"}',
      '{"valeu":"c"}',
      '{"valueText":"d"}',
    ]
    const { status, text, headers } = await g.post("/topics/t/messages", lines.join("\n"), {
      headers: { "content-type": "application/x-ndjson" },
    })
    assert.equal(status, 200)
    assert.equal(headers.get("content-type"), "application/x-ndjson")
    const results = text
      .trim()
      .split("\n")
      .map((line) => JSON.parse(line) as { index: number; id?: string; status: number; offset?: number })
    assert.deepEqual(
      results.map(({ index, id, status: each, offset }) => [index, id, each, offset]),
      [
        [0, "1", 200, 0],
        [1, undefined, 400, undefined],
        [2, undefined, 200, 1],
        [3, undefined, 400, undefined],
        [4, undefined, 200, 2],
      ],
    )
    assert.deepEqual(await g.t.readAll(), ["a", "b", "d"])
  }))

test("a byte-order mark before a body or a line is ignored", () =>
  inGatewayWorld(async (g) => {
    await g.t.createTopic()
    const record = '\ufeff{"valueJson":{"id":1.0}}'
    for (const type of ["application/json", "application/x-ndjson"]) {
      const { status, text } = await g.post("/topics/t/messages", record, { headers: { "content-type": type } })
      assert.match(`${status} ${text}`, /^200 .*"offset"/)
    }
    assert.deepEqual(await g.t.readAll(), ['{"id":1.0}', '{"id":1.0}'])
  }))

test("lines are stored although the client reads no response before it has sent everything", () =>
  inGatewayWorld(async (g) => {
    await g.t.createTopic()
    const count = 60_000
    let sent = 0
    const body = new ReadableStream<Uint8Array>({
      pull(controller) {
        const lines = Array.from({ length: 1000 }, () => `{"valueText":"${sent++}"}\n`)
        controller.enqueue(Buffer.from(lines.join("")))
        if (sent === count) controller.close()
      },
    })
    const headers = { "content-type": "application/x-ndjson", host: "localhost" }
    const request = { method: "POST", body, headers, duplex: "half" } as RequestInit
    const answer = await g.gateway.fetch(new Request("http://localhost/topics/t/messages", request))
    for (let waited = 0; sent < count && waited < 1000; waited++) await g.t.passTime(10)
    assert.equal(sent, count)
    const results = (await answer.text()).trim().split("\n")
    assert.equal(results.length, count)
    assert.match(
      results.at(-1)!,
      new RegExp(`^{"index":${count - 1},"status":200,"partition":0,"offset":${count - 1},`),
    )
  }))

test("lines that are sent again with their key are stored once, also after a broken connection", () =>
  inGatewayWorld(async (g) => {
    await g.t.createTopic()
    const withKey = { headers: { "content-type": "application/x-ndjson", "idempotency-key": "file" } }
    const lines = ['{"valueText":"a"}', "no record", '{"valueText":"b","id":"x"}', '{"valueText":"c"}']
    const incomplete = await g.post("/topics/t/messages", lines.slice(0, 3).join("\n"), withKey)
    const whole = await g.post("/topics/t/messages", lines.join("\n"), withKey)
    assert.deepEqual(
      [incomplete.headers.get("idempotency-replayed"), whole.headers.get("idempotency-replayed")],
      [null, "true"],
    )
    assert.equal(whole.text.slice(0, incomplete.text.length), incomplete.text)
    assert.deepEqual(await g.t.readAll(), ["a", "b", "c"])
    const other = await g.post("/topics/t/messages", '{"valueText":"z"}', withKey)
    assert.match(other.text, /"status":422/)
    assert.deepEqual(await g.t.readAll(), ["a", "b", "c"])
  }))

test("a stream of lines ends with a reason after a long time without a line", () =>
  inGatewayWorld(async (g) => {
    await g.t.createTopic()
    let send: ReadableStreamDefaultController<Uint8Array> | undefined
    const body = new ReadableStream<Uint8Array>({
      start(controller) {
        send = controller
      },
    })
    const headers = { "content-type": "application/x-ndjson", host: "localhost" }
    const request = { method: "POST", body, headers, duplex: "half" } as RequestInit
    const answer = await g.gateway.fetch(new Request("http://localhost/topics/t/messages", request))
    const text = answer.text()
    for (let minutes = 0; minutes < 30; minutes += 10) {
      send!.enqueue(Buffer.from('{"valueText":"a"}\n'))
      await g.t.passTime(600_000)
    }
    await g.t.passTime(linesIdleMs)
    const results = (await text).trim().split("\n")
    assert.equal(results.length, 4)
    assert.match(results[3]!, /"status":408.*no line has arrived for 15 minutes/)
  }))

test("the response to a line does not wait for the next line", () =>
  inGatewayWorld(async (g) => {
    await g.t.createTopic()
    let send: ReadableStreamDefaultController<Uint8Array> | undefined
    const body = new ReadableStream<Uint8Array>({
      start(controller) {
        send = controller
      },
    })
    const answered = g.gateway.fetch(
      new Request("http://localhost/topics/t/messages", {
        method: "POST",
        body,
        headers: { "content-type": "application/x-ndjson", host: "localhost" },
        duplex: "half",
      } as RequestInit),
    )
    send!.enqueue(Buffer.from('{"valueText":"a"}\n'))
    const reader = (await answered).body!.getReader()
    assert.match(String(Buffer.from((await reader.read()).value!)), /"offset":0/)
    send!.enqueue(Buffer.from('{"valueText":"b"}\n'))
    assert.match(String(Buffer.from((await reader.read()).value!)), /"offset":1/)
    send!.close()
    assert.equal((await reader.read()).done, true)
  }))

test("an invalid request names the field and the remedy, and stores nothing", () =>
  inGatewayWorld(async (g) => {
    await g.t.createTopic("t", 2)
    const one = "/topics/t/messages"
    const many = "/topics/t/messages/batch"
    const cases: [string, unknown, number, string | RegExp][] = [
      [one, '{"valueText":"cut', 400, "body"],
      [one, "", 400, "body"],
      [one, "null", 400, "body"],
      [one, Buffer.from([0x22, 0xff, 0x22]), 400, "body"],
      [one, `${'{"keyJson":'.repeat(100)}1${"}".repeat(100)}`, 400, "body"],
      [one, '{"valueText":"a","valueText":"b"}', 400, "body"],
      [one, '{"__proto__":{"valueText":"a"}}', 400, /./],
      [one, "[]", 400, "body"],
      [one, '{"valueText":"\\ud83d"}', 400, "body"],
      [one, '{"headers":[{"name":"\\udc00"}]}', 400, "body"],
      [one, { headers: [[]] }, 400, "headers"],
      [many, { messages: [[]] }, 400, "messages.0"],
      [one, { value: "not base64!" }, 400, "value"],
      [one, { value: "YQ" }, 400, "value"],
      [one, { value: 1 }, 400, "value"],
      [one, { value: base64("a"), valueText: "a" }, 400, "value"],
      [one, { value: "", key: "a", keyBase64: "YQ==" }, 400, "key"],
      [one, { key: 7 }, 400, "key"],
      [one, { valeu: "YQ==" }, 400, "valeu"],
      [one, { headers: 1 }, 400, "headers"],
      [one, { headers: [{ name: "a" }, { value: "b" }] }, 400, "headers"],
      [one, { value: "", headers: [{ name: "a", value: "b", valueBase64: "YQ==" }] }, 400, "headers.0.value"],
      [one, { value: "", partition: 2 }, 404, "partition"],
      [one, { partition: -1 }, 400, "partition"],
      [one, { partition: 0.5 }, 400, "partition"],
      [one, { timestamp: -5 }, 400, "timestamp"],
      [many, { messages: [] }, 400, "messages"],
      [many, {}, 400, "messages"],
      [many, { messages: {} }, 400, "messages"],
      [many, { messages: [{ valueText: "good" }, { value: "%" }] }, 400, "messages.1.value"],
      [many, { messages: [{ valueText: "good" }, { partition: 9 }] }, 404, "messages.1.partition"],
      ["/topics/none/messages", { valueText: "a" }, 404, "topic"],
      ["/topics/none/messages/batch", { messages: [{ valueText: "a" }] }, 404, "topic"],
      [`/topics/${"n".repeat(250)}/messages`, { valueText: "a" }, 400, "topic"],
      ["/topics/a%20b/messages", { valueText: "a" }, 400, "topic"],
    ]
    for (const [path, body, status, field] of cases) await g.refused(g.post(path, body), status, field)
    for (const type of ["application/x-www-form-urlencoded", "constructor"])
      await g.refused(g.post(one, "a=b", { headers: { "content-type": type } }), 415, "header Content-Type")
    const encoded = { headers: { "content-encoding": "gzip" } }
    await g.refused(g.post(one, { valueText: "x" }, encoded), 415, "header Content-Encoding")
    await g.refused(g.post(one, { valueText: "x".repeat(5 << 20) }), 413, "body")
    await g.refused(g.post(one, { valueText: "x" }, { headers: { "content-length": "99999999999" } }), 413, "body")
    assert.deepEqual([await g.t.readAll("t", 0), await g.t.readAll("t", 1)], [[], []])
    // The request has not created the topic.
    assert.doesNotMatch((await g.get("/topics")).text, /none/)
  }))

test("names and texts with a special meaning in JavaScript or JSON are stored like others", () =>
  inGatewayWorld(async (g) => {
    await g.t.createTopic("constructor")
    const body = '{"headers":{"__proto__":"a","constructor":"b"},"valueText":"\\ud83d\\ude00 \\\\ud83d"}'
    assert.equal((await g.post("/topics/constructor/messages", body)).status, 200)
    const [record] = (await g.get("/topics/constructor/partitions/0/records?value=text")).json.messages
    assert.equal(record!.valueText, "\u{1f600} \\ud83d")
    assert.deepEqual(record!.headers, [
      { name: "__proto__", value: "a" },
      { name: "constructor", value: "b" },
    ])
  }))

test("a problem repeats only the start of the request's text", () =>
  inGatewayWorld(async (g) => {
    await g.t.createTopic()
    const long = "*".repeat(100_000)
    for (const body of [{ value: long }, { [long]: 1 }]) {
      const { text } = await g.refused(g.post("/topics/t/messages", body), 400, /./)
      assert.ok(text.length < 2000, `${text.length} characters`)
    }
  }))

test("a body without a length is read up to the limit", () =>
  inGatewayWorld(
    async (g) => {
      await g.t.createTopic()
      const streamed = (bytes: number) =>
        g.gateway.fetch(
          new Request("http://localhost/topics/t/messages", {
            method: "POST",
            headers: { "content-type": "application/json" },
            body: new ReadableStream<Uint8Array>({
              start(controller) {
                controller.enqueue(Buffer.from('{"valueText":"'))
                controller.enqueue(Buffer.alloc(bytes, "x"))
                controller.enqueue(Buffer.from('"}'))
                controller.close()
              },
            }),
            duplex: "half",
          } as RequestInit),
        )
      assert.equal((await streamed(10)).status, 200)
      assert.equal((await streamed(2000)).status, 413)
    },
    { gateway: { bodyBytesMax: 1000 } },
  ))

test("lines that are sent to the batch path are refused with the right path, whatever their number", () =>
  inGatewayWorld(async (g) => {
    await g.t.createTopic()
    const lines = { headers: { "content-type": "application/x-ndjson" } }
    for (const count of [1, 300_000]) {
      const body = '{"valueText":"some text"}\n'.repeat(count)
      const { text } = await g.refused(g.post("/topics/t/messages/batch", body, lines), 415, "header Content-Type")
      assert.match(text, /send lines to POST \/topics\/\{topic\}\/messages"/)
    }
  }))

test("a request with the same key is carried out once, and another body with that key is refused", () =>
  inGatewayWorld(async (g) => {
    await g.t.createTopic()
    const withKey = { headers: { "idempotency-key": "one" } }
    const both = await Promise.all([
      g.post("/topics/t/messages", { valueText: "a" }, withKey),
      g.post("/v1/topics/t/messages", { valueText: "a" }, withKey),
    ])
    assert.deepEqual(
      both.map(({ json }) => json.offset),
      [0, 0],
    )
    assert.deepEqual(both.map(({ headers }) => headers.get("idempotency-replayed")).sort(), [null, "true"])
    await g.refused(g.post("/topics/t/messages", { valueText: "b" }, withKey), 422, "header Idempotency-Key")
    // The key is valid for one path only.
    assert.equal((await g.post("/topics/t/messages/batch", { messages: [{ valueText: "c" }] }, withKey)).status, 200)
    await g.t.passTime(700_000)
    assert.equal((await g.post("/topics/t/messages", { valueText: "b" }, withKey)).json.offset, 2)
    // Nothing was stored, so the key can be used again.
    const later = { headers: { "idempotency-key": "two" } }
    assert.equal((await g.post("/topics/later/messages", { valueText: "a" }, later)).status, 404)
    assert.equal((await g.post("/topics", { topic: "later" })).status, 201)
    assert.equal((await g.post("/topics/later/messages", { valueText: "a" }, later)).status, 200)
  }))

test("a topic that another client has deleted is reported as missing", () =>
  inGatewayWorld(async (g) => {
    await g.t.createTopic()
    assert.equal((await g.post("/topics/t/messages", { valueText: "a" })).status, 200)
    await g.t.deleteTopic("t")
    await g.refused(g.post("/topics/t/messages", { valueText: "b" }), 404, "topic")
    await g.refused(g.post("/topics/t/messages/batch", { messages: [{ valueText: "b" }] }), 404, "topic")
  }))

test("a repeated request learns the offset of a record that may be stored", () =>
  inGatewayWorld(async (g) => {
    await g.t.createTopic()
    const bootstrap = `${g.t.node.address}:9092`
    let errorCode: number = Errors.NOT_LEADER_OR_FOLLOWER
    const env = refusingStored(g.t.clients.env, () => errorCode)
    const options = { bootstrap, version: "0.0.0", isOnLoopback: true }
    const doubtful = new GatewayWorld(g.t, new Gateway(env, options))
    const withKey = { headers: { "idempotency-key": "one" } }
    const first = await doubtful.post("/topics/t/messages", { valueText: "a" }, withKey)
    errorCode = Errors.NONE
    const second = await doubtful.post("/topics/t/messages", { valueText: "a" }, withKey)
    assert.deepEqual([first.status, second.status, second.headers.get("idempotency-replayed")], [504, 200, "true"])
    await doubtful.gateway.close()
    assert.deepEqual(await g.t.readAll(), ["a"])
  }))

test("if no broker responds, the response has the time of the next attempt", () =>
  inGatewayWorld(async (g) => {
    await g.t.createTopic()
    await g.post("/topics/t/messages", { valueText: "a" })
    await g.t.broker.stop()
    const withKey = { headers: { "idempotency-key": "one" } }
    const known = await g.post("/topics/t/messages", { valueText: "b" }, withKey)
    assert.equal(known.status, 504)
    const unknown = await g.post("/topics/other/messages", { valueText: "b" })
    assert.equal(unknown.status, 503, unknown.text)
    assert.equal(unknown.headers.get("retry-after"), "1")
    assert.equal(unknown.json.kafka_error.retriable, true)
    // Nothing was stored, so the same key stores the record when a broker is available.
    await g.t.start()
    const again = await g.post("/topics/t/messages", { valueText: "b" }, withKey)
    assert.deepEqual([again.status, again.headers.get("idempotency-replayed")], [200, null])
    assert.deepEqual(await g.t.readAll(), ["a", "b"])
  }))
